package autoformat

import (
	"fmt"
	"testing"

	"kstorage/format"
	"kstorage/internal/kraft/raft"
)

// obstacleOfVoters is a reason why a voter without its log waits, and which --accept-lost-replicas overrules.
type obstacleOfVoters struct {
	leader func(*fakeLeader)
	what   string
	fix    string // all lines, as a pattern in which %s stands for those on the lost replicas
}

var obstaclesOfVoters = map[string]obstacleOfVoters{
	"a recovered leader lists only itself": {
		func(l *fakeLeader) {
			l.describes = func(r *raft.DescribeQuorumResponse) { r.Voters = r.Voters[1:2] }
		},
		"a leader with the same voters", `the voters of a static quorum cannot change(?:[^\n]*\n){4}%s`,
	},
	"another voter is down": {
		func(l *fakeLeader) { l.fetching = []raft.NodeID{2} },
		"voter 3 to catch up", `start this voter\n%sonly if voter 3 has lost its disk too[^\n]*\n`,
	},
}

// eachObstacleOfVoters runs a test on a static voter whose lost metadata disk was formatted again without --auto. It
// has the only replicas of a-0, and of the tiered b-0.
func eachObstacleOfVoters(t *testing.T, name string, test func(*usedBroker, obstacleOfVoters)) {
	for cause, obstacle := range obstaclesOfVoters {
		eachTieredStop(t, name+"/"+cause, func(b *usedBroker) {
			b.set(combinedRoles, staticVoters, "controller.quorum.bootstrap.servers=")
			leader := b.startLeader()
			leader.image = b.image
			leader.voters = nil
			obstacle.leader(leader)
			test(b, obstacle)
		})
	}
}

// formatMetadataAgain is the step of a recovery for a lost metadata disk.
func (b *usedBroker) formatMetadataAgain() {
	b.remove("m")
	o := b.options().Format
	o.ClusterID = new(testCluster)
	o.IgnoreFormatted = true
	plan, err := format.New(o)
	must(b.t, err)
	must(b.t, plan.Apply())
}

func TestVoterNamesItsReplicasBeforeTheVoters(t *testing.T) {
	const (
		waits    = `error.*it waits for the replicas of broker 1, which could lead them with empty logs`
		mount    = `check that all disks are mounted and in log.dirs[^\n]*\n`
		timedOut = `to wait longer[^\n]*$`
	)
	both := func(o obstacleOfVoters, where, replicas string) string {
		return waits + ", and for " + o.what + ": " + where + `; [^\n]*\n` + mount + fmt.Sprintf(o.fix, replicas) + timedOut
	}
	eachObstacleOfVoters(t, "a tiered partition", func(b *usedBroker, o obstacleOfVoters) {
		b.remove("d2/b-0")
		b.formatMetadataAgain()
		b.expect(b.online(), both(o, "Kafka would delete all remote segments of b-0", segmentsOfB))
	})
	eachObstacleOfVoters(t, "beside a replica that needs an election", func(b *usedBroker, o obstacleOfVoters) {
		b.assign("c", b.ids[1], 1, 2)
		b.remove("d2/b-0")
		b.formatMetadataAgain()
		const elect = `before this broker starts, give c-0 another leader[^\n]*\n`
		b.expect(b.online(), both(o, "Kafka would delete all remote segments of b-0", elect+segmentsOfB))
	})
	eachObstacleOfVoters(t, "a disk with only replicas", func(b *usedBroker, o obstacleOfVoters) {
		b.setTiered("false")
		b.formatMetadataAgain()
		b.remove("d2")
		b.expect(b.online(), both(o, `[^\n]*a missing disk has the only replica of b-0`, ""))
	})
	eachObstacleOfVoters(t, "that disk also has a tiered partition", func(b *usedBroker, o obstacleOfVoters) {
		b.assign("c", b.ids[1], 1)
		b.formatMetadataAgain()
		b.remove("d2")
		b.expect(b.online(), both(o, `[^\n]*remote segments of b-0, and [^\n]*the only replica of c-0`, segmentsOfB))
	})
	eachObstacleOfVoters(t, "partition.metadata", func(b *usedBroker, o obstacleOfVoters) {
		b.remove(idFileOfB)
		b.formatMetadataAgain()
		b.expectIDs(b.online(), waits+", and for "+o.what+`: [^\n]* lack partition.metadata: b-0; [^\n]*\n`+
			`if an interrupted copy [^\n]*\n[^\n]*--write-topic-ids\n[^\n]*\n`+fmt.Sprintf(o.fix, "")+timedOut, nil)
		b.expectIDs(writing(b.online()), "error.*it waits for "+o.what, withIDOfB)
	})
	eachObstacleOfVoters(t, "it has all its replicas", func(b *usedBroker, o obstacleOfVoters) {
		b.formatMetadataAgain()
		b.expect(b.online(), "error[^:]*: it waits for "+o.what+`: [^\n]*\n`+fmt.Sprintf(o.fix, "")+timedOut)
	})
}

// The lost disk had the last replica in sync, so no salvage names the partition.
func TestFixForTheVotersNamesRemoteSegments(t *testing.T) {
	eachObstacleOfVoters(t, "with another replica", func(b *usedBroker, o obstacleOfVoters) {
		b.assign("b", b.ids[1], 1, 2)
		b.remove("d2/b-0")
		b.formatMetadataAgain()
		const elect = `before this broker starts, give b-0 another leader[^\n]*\n`
		b.expect(b.online(), "error[^:]*: it waits for "+o.what+`: [^\n]*\n`+fmt.Sprintf(o.fix, elect+segmentsOfB))
	})
}
