package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/cli"
	"kstorage/internal/testing/nodetest"
)

// standbyCluster is a static quorum as broker 5 shows it. Voter 1 leads, and voter 3 has registered an older release.
type standbyCluster struct {
	known   map[string][3]int16 // the features of the broker and of the leader
	level   int16               // the newest metadata.version of voter 3
	network nodetest.Network
	start   time.Time

	// These are the times after start at which something happens. 0 is never.
	renews time.Duration // voter 3 registers with the leader's release
	denies time.Duration // the user loses the permission for updates
}

// standbyOf41 has a leader of Kafka 4.4, at 4.1-IV1.
func standbyOf41() *standbyCluster {
	return &standbyCluster{known: map[string][3]int16{"metadata.version": {7, 33, 27}}, level: 27, start: time.Now()}
}

func (c *standbyCluster) isPast(delay time.Duration) bool {
	return delay != 0 && time.Since(c.start) >= delay
}

// startBroker returns the address of a broker, which belongs to another cluster after leaves.
func (c *standbyCluster) startBroker(t *testing.T, leaves time.Duration) string {
	broker := olderBroker(c.known)
	respond := broker.Respond
	broker.Respond = func(q kmsg.Request) kmsg.Response {
		switch q := q.(type) {
		case *kmsg.DescribeClusterRequest:
			r := nodetest.ClusterResponse(5, map[int32]int32{5: broker.Port()})
			r.ClusterID = "first"
			if c.isPast(leaves) {
				r.ClusterID = "second"
			}
			return r
		case *kmsg.DescribeQuorumRequest:
			r := onlyVoter(uuid.Nil)
			p := &r.Topics[0].Partitions[0]
			standby := kmsg.DescribeQuorumResponseTopicPartitionReplicaState{ReplicaID: 3}
			p.CurrentVoters = append(p.CurrentVoters, standby)
			for i := range p.CurrentVoters {
				p.CurrentVoters[i].LastFetchTimestamp = time.Now().UnixMilli()
				p.CurrentVoters[i].LastCaughtUpTimestamp = time.Now().UnixMilli()
			}
			return r
		case *kmsg.UpdateFeaturesRequest:
			if refusal := c.refuse(q); refusal != nil {
				return refusal
			}
		}
		return respond(q)
	}
	return c.network.StartFake(t, broker).Address()
}

// refuse returns nil for an update that only the leader's own release decides.
func (c *standbyCluster) refuse(q *kmsg.UpdateFeaturesRequest) *kmsg.UpdateFeaturesResponse {
	if c.isPast(c.denies) {
		return &kmsg.UpdateFeaturesResponse{ErrorCode: kerr.ClusterAuthorizationFailed.Code}
	}
	for _, update := range q.FeatureUpdates {
		level := update.MaxVersionLevel
		onlyLeaderHasIt := level > c.level && level <= c.known[update.Feature][1]
		if onlyLeaderHasIt && !c.isPast(c.renews) {
			text := fmt.Sprintf("Invalid update version %d for feature %s. Controller 3 only supports versions 7-%d",
				level, update.Feature, c.level)
			return &kmsg.UpdateFeaturesResponse{ErrorCode: kerr.InvalidUpdateVersion.Code, ErrorMessage: &text}
		}
	}
	return nil
}

// run runs a command, and keeps the lines that say what it waits for.
func (c *standbyCluster) run(addresses, command string) outcome {
	var stdout, stderr strings.Builder
	w := cli.Machine()
	w.CalledAs = program
	w.Dial = c.network.Dial
	w.Stdout = &stdout
	w.Stderr = &stderr
	exit := run(strings.Fields("--bootstrap-server "+addresses+" "+command), w)
	return outcome{exit, stdout.String(), stderr.String(), time.Since(c.start)}
}

// The leader runs Kafka 4.0, so the upgrade leaves out kraft.version, which no voter supports.
func TestLevelThatIsLeftOutDoesNotEndTheWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &standbyCluster{level: 21, start: time.Now(), renews: 25 * time.Second, known: map[string][3]int16{
			"metadata.version": {7, 25, 21}, "kraft.version": {0, 1, 0},
			"group.version": {0, 1, 0}, "transaction.version": {0, 2, 0},
		}}
		got := c.run(c.startBroker(t, 0), "upgrade --release-version 4.0 --timeout 1m")
		got.require(t, 0, "kraft.version=1 is left out", "metadata.version was upgraded to 25.")
		got.requireWait(t, c.renews)
	})
}

func TestWaitThroughBrokerNamesTheStandby(t *testing.T) {
	progress := regexp.MustCompile(`waiting up to .*(voter|Controller) 3 .*; with --bootstrap-controller, `)
	for command, exit := range map[string]int{"upgrade --latest": 0, "upgrade --feature metadata.version=33": 1} {
		synctest.Test(t, func(t *testing.T) {
			c := standbyOf41()
			got := c.run(c.startBroker(t, 0), command+" --wait --timeout 1m")
			got.require(t, exit)
			got.requireWait(t, time.Minute)
			if !progress.MatchString(got.stderr) {
				t.Errorf("%s: %+v", command, got)
			}
		})
	}
}

func TestLastPlanStandsIfALaterOneFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := standbyOf41()
		c.denies = 20 * time.Second
		got := c.run(c.startBroker(t, 0), "upgrade --latest --wait --timeout 1m")
		got.require(t, 0, "The upgrade is blocked", "WARNING: the wait for the voters has ended early: ")
		got.requireWait(t, c.denies)
	})
}

func TestSplitDuringTheWaitIsAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const leaves = 20 * time.Second
		c := standbyOf41()
		got := c.run(c.startBroker(t, 0)+","+c.startBroker(t, leaves), "upgrade --latest --wait --timeout 1m")
		got.require(t, 1, "the addresses are not one cluster")
		got.requireWait(t, leaves)
	})
}

func TestEachCommandNoticesTwoClusters(t *testing.T) {
	for command, exit := range map[string]int{
		"plan": 0, "plan --release-version 4.1": 0, "upgrade --latest": 1, "upgrade --release-version 4.1": 1,
		"downgrade --release-version 4.0": 1, "disable --feature group.version": 1,
	} {
		t.Run(command, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := standbyOf41()
				addresses := c.startBroker(t, 0) + "," + c.startBroker(t, time.Second)
				time.Sleep(time.Second)
				got := c.run(addresses, command)
				if got.exit != exit || !strings.Contains(got.stdout+got.stderr, "not one cluster") {
					t.Errorf("%s: %+v, want exit code %d, and a report of the second cluster", command, got, exit)
				}
			})
		})
	}
}

func TestPlanOffersNoUpgradeThatTheClusterRefuses(t *testing.T) {
	for _, command := range []string{"plan --json", "plan --json --release-version 4.0"} {
		synctest.Test(t, func(t *testing.T) {
			c := standbyOf41()
			c.known["metadata.version"] = [3]int16{7, 25, 21} // the leader refuses the other features of 4.0
			c.run(c.startBroker(t, 0), command).require(t, 0, "has not accepted", `"command": ""`)
		})
	}
}

func TestNamedUpgradeWarnsOfItsRisks(t *testing.T) {
	for level, want := range map[string]struct {
		exit int
		text string
	}{
		"eligible.leader.replicas.version=1": {1, "may weaken acks=all"},
		"metadata.version=27":                {0, "the voters are not checked yet"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := standbyOf41()
			c.known = map[string][3]int16{"metadata.version": {7, 27, 14}, "eligible.leader.replicas.version": {0, 1, 0}}
			c.run(c.startBroker(t, 0), "upgrade --dry-run --feature "+level).require(t, want.exit, want.text)
		})
	}
}
