package guards

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// excuse is a bad outcome that no guard can see. The manual must say so.
type excuse struct {
	name     string
	page     string
	sentence string // a part of it
}

var (
	unheardCluster = excuse{"no node of the old cluster calls", "format-auto.md", "from which no request arrives"}
	loneStatic     = excuse{"a lone static voter does not listen", "format-auto.md",
		"A lone static voter does not listen"}
	notInFstab = excuse{"a volume that /etc/fstab does not list", "format-auto.md",
		"that `/etc/fstab` does not list"}
	unseenTwin = excuse{"a user may not see a live twin", "format-auto.md",
		"lacks DESCRIBE, `--auto` cannot see a running one"}
	deletedLog    = excuse{"a deleted log before Kafka 4.4", "format-auto.md", "`__cluster_metadata-0` was deleted"}
	untriedVoters = excuse{"the command reaches no voter", "monitoring.md", "if the command reaches no voter"}
	staticTwin    = excuse{"two machines with the id of a static voter", "monitoring.md",
		"with the id of a static voter"}
	untriedBrokers   = excuse{"the command reaches no broker", "monitoring.md", "if the command reaches no broker"}
	brokerOutOfReach = excuse{"another machine fetches for a broker without a route", "upgrade.md",
		"or to which there is no route, only causes a warning"}
	brokerTwin = excuse{"another machine fetches for a stale broker out of reach", "monitoring.md",
		"a second machine fetches with its id"}
	voterOutOfReach = excuse{"a deaf voter whose name the command cannot resolve", "upgrade.md",
		"whose name does not resolve, or to which"}
	unresolvedBroker = excuse{"a restarting broker whose name the command cannot resolve", "upgrade.md",
		"a broker or voter whose name does not resolve"}
	outdatedISR  = excuse{"no disk has the newest metadata", "disaster-recovery.md", "an outdated replica may lead"}
	splitNetwork = excuse{"a majority behind a network split", "disaster-recovery.md",
		"cannot see a majority behind a network split"}
	uncopiedVoter = excuse{"a stopped controller's copy that recover did not get", "disaster-recovery.md",
		"cannot see the log of another controller"}
	strayFollower = excuse{"another broker leads a partition that has lost partition.metadata", "format-auto.md",
		"A leader that fails before this broker has fetched"}

	excuses = []excuse{
		unheardCluster, loneStatic, notInFstab, unseenTwin, deletedLog, untriedVoters, staticTwin, splitNetwork,
		uncopiedVoter, untriedBrokers, brokerOutOfReach, voterOutOfReach, unresolvedBroker, outdatedISR, brokerTwin,
		strayFollower,
	}
)

func TestExcusesStandInTheManual(t *testing.T) {
	for _, e := range excuses {
		page, err := os.ReadFile(filepath.Join("../../../docs", e.page))
		if err != nil {
			t.Fatal(err)
		}
		if text := strings.Join(strings.Fields(string(page)), " "); !strings.Contains(text, e.sentence) {
			t.Errorf("%s: docs/%s does not say %q", e.name, e.page, e.sentence)
		}
	}
}

func (w *world) excuse(e excuse) {
	w.logf("excused: %s", e.name)
	w.count("excused: " + e.name)
}

// endWith ends a case that cannot go on after its excuse.
func (w *world) endWith(e excuse) {
	w.excuse(e)
	w.ended = true
}

// metadataLost judges a new leader that lacks an acknowledged batch, which the disks of the holders have.
func (w *world) metadataLost(leader *node, holders []*node, b *batch) {
	for _, holder := range holders {
		if leader != w.recoveredBy || holder.broker || holder == leader {
			w.fail("%v leads without the acknowledged metadata before offset %d, which %v has", leader, b.end, holder)
		}
	}
	w.excuse(uncopiedVoter)
}

// recordsLost judges the leader of a partition that lacks acknowledged records, which the disk of a holder has.
// The newest record comes first.
func (w *world) recordsLost(p partition, holder *node, lacking []*message) {
	count := len(lacking)
	leader := w.node(p.Leader).replica(p)
	isAdvised := w.advice != nil
	switch {
	case isAdvised && w.advice.hasRead(p, p.Leader, holder.id) && compareLogs(leader.last, lacking[0]) < 0:
		w.fail("node %d leads %s, although the plan has read a better log on %v", p.Leader, p.name, holder)
	case leader.cut && !w.elected[p.name] && w.isCopied(p, lacking[0]):
		w.count("a step has warned of a loss")
	case w.elected[p.name]:
		w.fail("printed advice makes node %d lead %s without %d acknowledged records that %v has",
			p.Leader, p.name, count, holder)
	case w.lossAccepted[p.name]:
		w.count("an accepted loss")
	case leader.cut && !isAdvised: // no disk has changed, and no message has had a say
		w.count("Kafka by itself elects a replica that has lost its page cache")
	case w.outdated[p.name] && !leader.refills:
		w.excuse(outdatedISR)
	default:
		w.fail("node %d leads %s without %d acknowledged records that %v has", p.Leader, p.name, count, holder)
	}
}
