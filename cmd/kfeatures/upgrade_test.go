package main

import (
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/base/disk"
	"kstorage/internal/testing/nodetest"
)

const commitID = "upgrade --release-version 4.4-KIP1262"

func TestDryRunLeavesQuorumStatic(t *testing.T) {
	isStatic := regexp.MustCompile(`kraft\.version .* FinalizedVersionLevel: 0 `)
	for _, command := range []string{commitID, "upgrade --feature kraft.version=1"} {
		withRealQuorum(t, 3, func(t *testing.T, q *realQuorum) {
			q.format(features.Baseline)
			for _, v := range q.voters {
				v.start(disk.OS)
			}
			// The first dry run waits for the new voters, and the second does not.
			for _, option := range []string{" --dry-run", " --dry-run", ""} {
				q.kfeatures(command+option).require(t, 0, " upgraded to 1.")
				time.Sleep(time.Second)
				if got := q.kfeatures("describe"); isStatic.MatchString(got.stdout) != (option != "") {
					t.Fatalf("after %s%s: %+v", command, option, got)
				}
			}
		})
	}
}

func TestUpgradeWithLateVoter(t *testing.T) {
	tests := []struct {
		options      string
		delay, limit time.Duration // of voter 3, and of the command
		exit         int
	}{
		{"", 2 * time.Second, 10 * time.Second, 0},
		{"", 20 * time.Second, 8 * time.Second, 1},
		{" --wait", 20 * time.Second, 30 * time.Second, 0},
		{" --timeout 40s", 20 * time.Second, 30 * time.Second, 0},
		{" --timeout 15s", 20 * time.Second, 15 * time.Second, 1},
	}
	for _, tt := range tests {
		withRealQuorum(t, 3, func(t *testing.T, q *realQuorum) {
			q.format(features.Baseline)
			q.voters[0].start(disk.OS)
			q.voters[1].start(disk.OS)
			q.kfeatures("describe").require(t, 0)
			late := time.AfterFunc(tt.delay, func() { q.voters[2].start(disk.OS) })
			defer late.Stop()
			got := q.kfeatures(commitID + tt.options)
			got.require(t, tt.exit)
			if tt.exit != 0 {
				got.require(t, 1, "controller 3 has not registered", "kfeatures: voter 3 does not fetch")
			}
			warns := strings.Contains(got.stderr, "Kafka cannot join")
			if got.took > tt.limit || warns != (tt.exit == 0) {
				t.Errorf("%+v: %+v", tt, got)
			}
		})
	}
}

func TestLatestWithLateVoter(t *testing.T) {
	for options, want := range map[string]string{
		"":        "The upgrade is blocked",
		" --wait": "metadata.version was upgraded",
	} {
		withRealQuorum(t, 3, func(t *testing.T, q *realQuorum) {
			q.format(features.OldestRelease().DefaultVersion(false))
			q.voters[0].start(disk.OS)
			q.voters[1].start(disk.OS)
			q.kfeatures("describe").require(t, 0)
			late := time.AfterFunc(20*time.Second, func() { q.voters[2].start(disk.OS) })
			defer late.Stop()
			q.kfeatures("upgrade --latest"+options).require(t, 0, want)
		})
	}
}

// withoutSupport returns a broker of Kafka 4.4 at 4.0-IV3 whose leader always refuses kraft.version, although both
// voters fetch. blocker is the node that has registered with Kafka 4.0.
func withoutSupport(blocker string) *nodetest.Fake {
	broker := olderBroker(map[string][3]int16{"metadata.version": {7, 33, 25}, "kraft.version": {0, 1, 0}})
	respond := broker.Respond
	broker.Respond = func(q kmsg.Request) kmsg.Response {
		switch q := q.(type) {
		case *kmsg.DescribeQuorumRequest:
			r := onlyVoter(uuid.Nil)
			p := &r.Topics[0].Partitions[0]
			p.CurrentVoters[0].LastFetchTimestamp = time.Now().UnixMilli()
			p.CurrentVoters[0].LastCaughtUpTimestamp = time.Now().UnixMilli()
			p.CurrentVoters = append(p.CurrentVoters, p.CurrentVoters[0])
			p.CurrentVoters[1].ReplicaID = 2
			return r
		case *kmsg.UpdateFeaturesRequest:
			text := "Invalid upgrade of kraft.version to KRAFT_VERSION_1 because not all of the voters support it"
			if q.FeatureUpdates[0].Feature == "metadata.version" {
				text = "Invalid update version 27 for feature metadata.version. " + blocker + " only supports versions 7-25"
			}
			return &kmsg.UpdateFeaturesResponse{ErrorCode: kerr.InvalidUpdateVersion.Code, ErrorMessage: &text}
		}
		return respond(q)
	}
	return broker
}

func TestUpgradeWithoutSupportOfAVoter(t *testing.T) {
	tests := []struct {
		blocker, options string
		wait             time.Duration
		namesVoter       bool
	}{
		{"Broker 5", "", 10 * time.Second, false},
		{"Broker 5", " --wait", time.Minute, false},
		// A broker does not show which release a controller runs, so voter 2 may be about to register again.
		{"Controller 2", "", 10 * time.Second, true},
		{"Controller 2", " --wait", time.Minute, true},
	}
	for _, tt := range tests {
		synctest.Test(t, func(t *testing.T) {
			var network nodetest.Network
			broker := network.StartFake(t, withoutSupport(tt.blocker))
			got := callThrough(t, network.Dial, program, "",
				"--bootstrap-server "+broker.Address()+" upgrade --feature kraft.version=1"+tt.options)
			got.require(t, 1, "not all of the voters support it\n")
			namesVoter := strings.Contains(got.stderr, "voter 2 has registered with Kafka 4.0")
			if (got.took-tt.wait).Abs() > time.Second || namesVoter != tt.namesVoter {
				t.Errorf("%+v: %+v", tt, got)
			}
			for _, q := range broker.Requests(kmsg.UpdateFeatures) {
				if !q.(*kmsg.UpdateFeaturesRequest).ValidateOnly {
					t.Errorf("%+v: a change follows a refused validation", tt)
				}
			}
		})
	}
}

func TestUnknownOutcomeWarnsThatKafkaCannotJoin(t *testing.T) {
	onFakeTime(t, func(t *testing.T, q *quorum) {
		q.refuse.Store(1000) // a leader that resigns may have appended the records
		for option, warns := range map[string]bool{"": true, "--dry-run": false} {
			got := q.line("--bootstrap-controller %s upgrade --feature metadata.version=1262 %s", q.addresses(2), option)
			if got.exit != 1 || strings.Contains(got.stderr, "Apache Kafka cannot join") != warns {
				t.Errorf("%+v", got)
			}
		}
	})
}

func TestUpgradeOfClusterThatHasItsID(t *testing.T) {
	withRealQuorum(t, 1, func(t *testing.T, q *realQuorum) {
		q.format(features.Baseline)
		q.voters[0].start(disk.OS)
		q.kfeatures(commitID).require(t, 0, "; to let Kafka 4.4 or newer join, run ")
		if got := q.kfeatures(commitID); got.exit != 0 || got.stderr != "" {
			t.Errorf("a repeated upgrade: %+v", got)
		}
		q.kfeatures("upgrade --release-version 4.4").require(t, 1,
			"fix:   the cluster is at 4.4-KIP1262", " downgrade --release-version 4.4 --wait\n")
	})
}

// The node that lists the controllers learns of voter 3 only together with the new level.
func TestWaitIncludesVoterThatHasJustRegistered(t *testing.T) {
	onFakeTime(t, func(t *testing.T, q *quorum) {
		var hasCaughtUp atomic.Bool
		q.nodes[1].Respond = func(r kmsg.Request) kmsg.Response {
			if r.Key() == kmsg.ApiVersions.Int16() && q.level[1].Load() == 2 {
				hasCaughtUp.Store(true)
			}
			if r.Key() == kmsg.DescribeCluster.Int16() && !hasCaughtUp.Load() {
				return nodetest.ClusterResponse(2, map[int32]int32{1: q.nodes[1].Port(), 2: q.nodes[2].Port()})
			}
			return q.respond(1, r)
		}
		q.line("--bootstrap-controller %s upgrade --feature group.version=2 --wait", q.addresses(1)).require(t, 0, ", 3 at ")
	})
}
