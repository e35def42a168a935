package main

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/base/disk"
	"kstorage/internal/cli"
	"kstorage/internal/testing/nodetest"
	"kstorage/internal/testing/tier"
	"kstorage/internal/tools/remote"
)

// register leaves the registration of a controller that has run a release of Kafka. Its address is that of a voter with
// this id.
func (q *realQuorum) register(id int32, release string) {
	request := kmsg.NewPtrControllerRegistrationRequest()
	request.ControllerID = id
	request.IncarnationID = uuid.UUID{byte(id)}
	request.Listeners = []kmsg.ControllerRegistrationRequestListener{
		{Name: "CONTROLLER", Host: "127.0.0.1", Port: uint16(9090 + id)},
	}
	version, err := features.ParseVersion(release, false)
	must(q.t, err)
	for _, l := range features.Mapping(version) {
		request.Features = append(request.Features,
			kmsg.ControllerRegistrationRequestFeature{Name: l.Name, MaxSupportedVersion: l.Level})
	}
	for _, v := range q.voters {
		client := remote.NewClient(v.address, remote.Options{Dial: q.network.Dial})
		_, err := remote.Query[*kmsg.ControllerRegistrationResponse](q.t.Context(), client, request)
		client.Close()
		if err == nil {
			return
		}
	}
	q.t.Fatalf("no voter has registered controller %d", id)
}

// The last voter of a roll has its old registration until it runs again.
func TestUpgradeWaitsForRestartingVoter(t *testing.T) {
	tier.Long(t)
	const (
		delay   = 25 * time.Second // of voter 3
		timeout = time.Minute
		latest  = "upgrade --latest"
		atLeast = "upgrade --latest --at-least "
		tooLow  = "the upgrade to 4.4-IV2 is blocked: metadata.version stays at "
		named   = "upgrade --release-version 4.4"
		blocked = "The upgrade is blocked: metadata.version stays at 4.1-IV1."
		refused = "Controller 3 "
	)
	raised := func(version features.MetadataVersion) string {
		return fmt.Sprintf("metadata.version was upgraded to %d.", version)
	}
	tests := []struct {
		level, command string
		returns        bool // voter 3, with the newest release
		exit           int
		want           string
		wait           time.Duration
	}{
		{"4.1", latest + " --wait", true, 0, raised(features.LatestKafka), delay},
		{"4.1", latest + " --timeout 1m", true, 0, raised(features.LatestKafka), delay},
		{"4.1", latest + " --wait", false, 0, blocked, timeout},
		{"4.1", latest, true, 0, blocked, 0},
		{"4.1", named + " --wait", true, 0, raised(33), delay},
		{"4.1", named + " --timeout 1m", true, 0, raised(33), delay},
		{"4.1", named + " --wait", false, 1, refused, timeout},
		{"4.1", named, true, 1, refused, 0},
		// The old registration allows 4.1, which is only the second choice.
		{"4.0", latest + " --wait", true, 0, raised(features.LatestKafka), delay},
		{"4.0", latest + " --timeout 1m", false, 0, raised(27), timeout / 2},
		{"4.0", atLeast + "4.4 --wait", true, 0, raised(features.LatestKafka), delay},
		{"4.0", atLeast + "4.4 --timeout 40s", true, 0, raised(features.LatestKafka), delay},
		{"4.0", atLeast + "4.4 --wait", false, 1, tooLow + "4.0-IV3", timeout},
		{"4.0", atLeast + "4.1 --timeout 1m", true, 0, raised(27), 0},
	}
	for _, tt := range tests {
		for _, kind := range []string{"static", "dynamic"} {
			t.Run(fmt.Sprintf("%s %s/%s/returns=%t", tt.level, tt.command, kind, tt.returns), func(t *testing.T) {
				withRealQuorum(t, 3, func(t *testing.T, q *realQuorum) {
					q.startTwoVoters(kind, tt.level)
					q.register(3, "4.1")
					if tt.returns {
						defer time.AfterFunc(delay, func() { q.voters[2].start(disk.OS) }).Stop()
					}
					got := q.withWaits(tt.command)
					got.require(t, tt.exit, tt.want)
					got.requireWait(t, tt.wait)
				})
			})
		}
	}
}

// requireWait checks the duration of a command. It allows for a look at the cluster, and for the last backoff.
func (o outcome) requireWait(t *testing.T, wait time.Duration) {
	t.Helper()
	if o.took < wait-2*time.Second || o.took > wait+8*time.Second {
		t.Errorf("want a wait of %v: %+v", wait, o)
	}
}

// newBrokerOfOldLeader returns broker 5 of Kafka 4.4, at 4.1-IV1. The only voter, node 1, runs Kafka 4.1.
func newBrokerOfOldLeader() *nodetest.Fake {
	broker := olderBroker(map[string][3]int16{"metadata.version": {7, 33, 27}})
	respond := broker.Respond
	broker.Respond = func(q kmsg.Request) kmsg.Response {
		switch q.(type) {
		case *kmsg.DescribeClusterRequest:
			return nodetest.ClusterResponse(5, map[int32]int32{5: broker.Port()})
		case *kmsg.UpdateFeaturesRequest:
			text := "Invalid update version 33 for feature metadata.version. Local controller 1 only supports versions 7-27"
			return &kmsg.UpdateFeaturesResponse{ErrorCode: kerr.InvalidUpdateVersion.Code, ErrorMessage: &text}
		}
		return respond(q)
	}
	return broker
}

func TestUpgradeDoesNotWaitInVain(t *testing.T) {
	for command, exit := range map[string]int{
		"upgrade --latest": 0, "upgrade --latest --at-least 4.4": 1, "upgrade --release-version 4.4": 1,
	} {
		t.Run(command+"/the leader runs its old release", func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var network nodetest.Network
				broker := network.StartFake(t, newBrokerOfOldLeader())
				got := callThrough(t, network.Dial, program, "", "--bootstrap-server "+broker.Address()+" "+command+" --wait")
				got.require(t, exit)
				got.requireWait(t, 0)
			})
		})
		t.Run(command+"/another node blocks too", func(t *testing.T) {
			withRealQuorum(t, 3, func(t *testing.T, q *realQuorum) {
				q.startTwoVoters("dynamic", "4.1")
				q.register(3, "4.1")
				q.register(7, "4.1")
				got := q.withWaits(command + " --wait")
				got.require(t, exit)
				got.requireWait(t, 0)
			})
		})
	}
	t.Run("no node has the level", func(t *testing.T) {
		withRealQuorum(t, 3, func(t *testing.T, q *realQuorum) {
			q.startTwoVoters("dynamic", "4.1")
			got := q.withWaits("upgrade --feature metadata.version=33 --feature group.version=9 --wait")
			got.require(t, 1, "Local controller")
			got.requireWait(t, 0)
		})
	})
}

// firstWrite notes when a command begins to print.
type firstWrite struct {
	io.Writer
	at time.Time
}

func (w *firstWrite) Write(b []byte) (int, error) {
	if w.at.IsZero() {
		w.at = time.Now()
	}
	return w.Writer.Write(b)
}

func TestNothingToRaiseWithVoterDown(t *testing.T) {
	const warning = "cannot confirm the levels on every controller within 10s: last error: voter 3 does not fetch"
	for _, kind := range []string{"static", "dynamic"} {
		withRealQuorum(t, 3, func(t *testing.T, q *realQuorum) {
			q.startTwoVoters(kind, features.LatestKafka.String())
			var stdout, stderr strings.Builder
			result := &firstWrite{Writer: &stdout}
			w := cli.Machine()
			w.CalledAs = program
			w.Dial = q.network.Dial
			w.Stdout = result
			w.Stderr = &stderr
			start := time.Now()
			exit := run(strings.Fields("--bootstrap-controller 127.0.0.1:9091 upgrade --latest --wait --timeout 30m"), w)
			got := outcome{exit, stdout.String(), stderr.String(), time.Since(start)}
			got.require(t, 0, "There is nothing to upgrade", "WARNING: "+warning)
			got.requireWait(t, 10*time.Second)
			if printed := result.at.Sub(start); printed > 4*time.Second {
				t.Errorf("the result came after %v", printed)
			}
			q.kfeatures("upgrade --latest --wait --json").require(t, 0, `"`+warning)

			defer time.AfterFunc(6*time.Second, func() { q.voters[2].start(disk.OS) }).Stop()
			q.kfeatures("upgrade --latest --wait").require(t, 0, "There is nothing", "Reported by every controller: ")
		})
	}
}

// Controller 7 is down, and is not a voter. Voter 3 returns too late for the command to find that out.
func TestWaitBlamesNoStoppedObserver(t *testing.T) {
	for _, timeout := range []time.Duration{4 * time.Second, 20 * time.Second} {
		for _, delay := range []time.Duration{timeout - 3*time.Second, time.Hour} {
			withRealQuorum(t, 3, func(t *testing.T, q *realQuorum) {
				q.startTwoVoters("dynamic", "4.4")
				q.register(7, "4.4")
				defer time.AfterFunc(delay, func() { q.voters[2].start(disk.OS) }).Stop()
				got := q.kfeatures(fmt.Sprint("upgrade --feature group.version=1 --wait --timeout ", timeout))
				got.require(t, 1, "last error: voter 3 ")
				if strings.Contains(got.stderr, "node 7") {
					t.Errorf("voter 3 returns after %v of %v: %+v", delay, timeout, got)
				}
			})
		}
	}
	withRealQuorum(t, 3, func(t *testing.T, q *realQuorum) {
		q.startTwoVoters("dynamic", "4.4")
		q.register(7, "4.4")
		defer time.AfterFunc(15*time.Second, func() { q.voters[2].start(disk.OS) }).Stop()
		q.kfeatures("upgrade --feature group.version=1 --wait --timeout 20s").
			require(t, 0, "WARNING: node 7 at 127.0.0.1:9097 is down and is not a voter", ", 3 at 127.0.0.1:9093.\n")
	})
}
