package election

import (
	"fmt"

	"kstorage/internal/base/problem"
)

// This file has the sentences that say what a step costs. Each begins with a blank, and is "" if it does not apply.

// shownNames is how many partitions or topics a sentence names.
const shownNames = 10

func abbreviate(keys []Key) string { return problem.Abbreviate(namesOf(keys), shownNames) }

func namesOf(keys []Key) (names []string) {
	for _, key := range keys {
		names = append(names, key.String())
	}
	return names
}

// divergenceWarning is for a step that leads to the election of the best logs.
func (p Plan) divergenceWarning() string {
	atRisk := p.where(func(d Decision) bool { return len(d.diverged()) > 0 })
	if len(atRisk) == 0 {
		return ""
	}
	files := "files of " + abbreviate(atRisk.keys())
	if len(atRisk) > shownNames {
		files = "log directories"
	}
	brokers := atRisk.collect(Decision.diverged)
	return fmt.Sprintf(" A log of an older epoch may have records that the best log lacks. "+
		"The election can delete records of %s, so first copy %s %s.",
		problem.Named("broker", brokers), problem.ForCount(brokers, "its", "their"), files)
}

// roomWarning is for a stop whose command cannot carry all readings.
func (l Lost) roomWarning() string {
	_, omitted := l.readingsEntry()
	if omitted == 0 {
		return ""
	}
	return fmt.Sprintf(" The command line has no room for the end offsets of %s, "+
		"so the next run cannot compare them while their brokers are stopped.",
		problem.Counted(omitted, "log"))
}

// lastLeaderWarning is for a start after which the next run may come too late.
func (p Plan) lastLeaderWarning(started []int32) string {
	leaders := p.waiting().collect(func(d Decision) []int32 { return d.uncomparedLeaders(started) })
	if len(leaders) == 0 {
		return ""
	}
	return fmt.Sprintf(" For partitions that %s led last, Kafka may elect %s at once, "+
		"before this command can compare the logs.",
		problem.Named("broker", leaders), problem.ForCount(leaders, "it", "them"))
}

// lostWinnerWarning is for a start that harms a partition, because the start of each other broker would do so too.
func (p Plan) lostWinnerWarning(started []int32) string {
	harmed := p.harmedBy(started...)
	if len(harmed) == 0 {
		return ""
	}
	return fmt.Sprintf(" Kafka may then elect a replica in --lost-disks for %s. "+
		"To prevent that, first replace that replica with a copy of the best log: see docs/offline-partitions.md.",
		abbreviate(harmed.keys()))
}

// controllerWarning is for an election that gives up a broker of which the client cannot see whether it is starting.
// A broker that stops while it loads its logs leaves each ELR, so it stops only if its start can do harm.
func (p Plan) controllerWarning() string {
	nodes := p.With(Elect, Reorder).brokersWhere(func(r Replica) bool { return r.Fetches })
	if len(nodes) == 0 {
		return ""
	}
	remedy := "If one is starting, wait until it is in service, and run this command again. If it stays fenced, stop it."
	affected := p.where(func(d Decision) bool { return len(common(d.assignment(), nodes)) > 0 })
	if affected.ifStarting().IsUrgent() {
		remedy = "If one is starting, stop it, and check its disks."
	}
	return fmt.Sprintf(" A controller runs on %s: do not elect while a broker is starting there. %s",
		problem.Named("node", nodes), remedy)
}

// stopWarning is for a step that stops these brokers.
func (o *Outage) stopWarning(stopped []int32) string {
	return o.offlineWarning(stopped) + o.quorumWarning(stopped)
}

// takenOffline returns the partitions that lose their last in-sync replica when these brokers stop.
func (o *Outage) takenOffline(stopped []int32) (keys []Key) {
	if o.Online == nil || len(stopped) == 0 {
		return nil
	}
	for key, isr := range o.Online {
		if len(without(isr.IDs(), stopped)) == 0 {
			keys = append(keys, key)
		}
	}
	return keys
}

func (o *Outage) offlineWarning(stopped []int32) string {
	keys := o.takenOffline(stopped)
	if keys == nil {
		return ""
	}
	return fmt.Sprintf(" The stop takes %s offline.", abbreviate(keys))
}

func (o *Outage) quorumWarning(stopped []int32) string {
	voters := common(stopped, o.VotersUp)
	if len(voters) == 0 || len(o.VotersUp)-len(voters) > o.Voters/2 {
		return ""
	}
	return fmt.Sprintf(" The quorum would lose its majority without %s, so stop only the broker role there: "+
		"see docs/offline-partitions.md.", problem.Named("node", voters))
}
