package election

import (
	"fmt"
	"slices"

	"kstorage/internal/base/problem"
)

// This file has the sentences that say what a step costs. Each begins with a blank, and is "" if the step is free.

// shownNames is how many partitions a sentence names.
const shownNames = 10

// loss has the replicas whose records a step may delete.
type loss struct {
	brokers    []int32
	partitions []string
}

func (l *loss) add(d Decision, brokers []int32) {
	if len(brokers) > 0 {
		l.brokers = sorted(append(l.brokers, brokers...))
		l.partitions = append(l.partitions, d.seen.Key().String())
	}
}

// warning completes a sentence that begins with the cause of the loss.
func (l *loss) warning(cause string) string {
	if l.brokers == nil {
		return ""
	}
	files := "files of " + problem.Abbreviate(l.partitions, shownNames)
	if len(l.partitions) > shownNames {
		files = "log directories"
	}
	return fmt.Sprintf(" %s can delete records of %s, so first copy %s %s.",
		cause, problem.Named("broker", l.brokers), problem.ForCount(l.brokers, "its", "their"), files)
}

// divergenceWarning is for a step that leads to the election of the best logs.
func (p Plan) divergenceWarning() string {
	var l loss
	for _, d := range p {
		l.add(d, d.diverged())
	}
	return l.warning("A log of an older epoch may have records that the best log lacks. The election")
}

// startWarning is for a step after which these brokers run, and those that are starting.
func (p Plan) startWarning(started []int32) string {
	var l loss
	var winners []int32
	condition := "Only after an earlier unclean election" // a member of the ELR wins only after a clean shutdown
	for _, d := range p {
		var losers []int32
		for _, winner := range d.selfElected(started) {
			toWinner := d.losersTo(winner)
			if len(toWinner) == 0 {
				continue
			}
			losers = append(losers, toWinner...)
			winners = append(winners, winner.Broker)
			isOnlyEligible := d.seen.ELR.Contains(winner.Broker) && !d.seen.LastKnownELR.Contains(winner.Broker)
			if !isOnlyEligible || slices.Contains(d.declared, winner.Broker) {
				condition = "After a crash, a lost disk or an unclean election"
			}
		}
		l.add(d, losers)
	}
	return l.warning(fmt.Sprintf("Kafka may elect %s by itself, without comparing the logs. %s, that",
		problem.Named("broker", sorted(winners)), condition))
}

// controllerWarning is for an election that gives up a broker of which the client cannot see whether it is starting.
func (p Plan) controllerWarning() string {
	nodes := p.brokersWhere(func(r Replica) bool { return r.Fetches })
	if len(nodes) == 0 {
		return ""
	}
	return fmt.Sprintf(" A controller runs on %s: do not elect while a broker is starting there.",
		problem.Named("node", nodes))
}

// stopWarning is for a step that stops these brokers.
func (o *Outage) stopWarning(stopped []int32) string {
	return o.offlineWarning(stopped) + o.quorumWarning(stopped)
}

func (o *Outage) offlineWarning(stopped []int32) string {
	if o.Online == nil {
		return ""
	}
	var names []string
	for key, isr := range o.Online {
		if len(without(isr.IDs(), stopped)) == 0 {
			names = append(names, key.String())
		}
	}
	if names == nil {
		return ""
	}
	return fmt.Sprintf(" The stop takes %s offline.", problem.Abbreviate(names, shownNames))
}

func (o *Outage) quorumWarning(stopped []int32) string {
	voters := common(stopped, o.VotersUp)
	if len(voters) == 0 || len(o.VotersUp)-len(voters) > o.Voters/2 {
		return ""
	}
	return fmt.Sprintf(" The quorum cannot spare %s, so stop only the broker role there: "+
		"see docs/offline-partitions.md.", problem.Named("node", voters))
}
