package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/format"
	"kstorage/internal/base/disk"
	"kstorage/internal/cli"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/tier"
)

// formatDynamic is format for a dynamic quorum.
func (q *realQuorum) formatDynamic(release features.MetadataVersion) {
	var voters []string
	for _, v := range q.voters {
		voters = append(voters, fmt.Sprintf("%d@%s:%s", v.id, v.address, cluster.DirectoryIDs[v.id]))
	}
	for _, v := range q.voters {
		v.configure("controller.quorum.voters=", "controller.quorum.bootstrap.servers="+q.voters[0].address)
		plan, err := format.New(format.Options{
			NodeID: int32(v.id), Controller: true, ClusterID: new(cluster.ID), Release: release,
			LogDirs: []string{v.path("metadata"), v.path("data")}, InitialControllers: new(strings.Join(voters, ",")),
			ControllerListener: checkpoint.Endpoint{Name: "CONTROLLER", Host: "127.0.0.1", Port: uint16(9090 + v.id)},
		})
		must(q.t, err)
		must(q.t, plan.Apply())
	}
}

// withWaits runs a command, and keeps the lines that say what it waits for.
func (q *realQuorum) withWaits(command string) outcome {
	var stdout, stderr strings.Builder
	w := cli.Machine()
	w.CalledAs = program
	w.Dial = q.network.Dial
	w.Stdout, w.Stderr = &stdout, &stderr
	start := time.Now()
	exit := run(strings.Fields("--bootstrap-controller "+q.voters[0].address+" "+command), w)
	return outcome{exit, stdout.String(), stderr.String(), time.Since(start)}
}

func TestWaitsCoverAllVoters(t *testing.T) {
	tier.Long(t)
	const (
		delay       = 12 * time.Second // of the late voter; more than a command waits without being asked to
		timeout     = 20 * time.Second
		allReport   = "Reported by every controller: 1 at 127.0.0.1:9091, 2 at 127.0.0.1:9092, 3 at 127.0.0.1:9093.\n"
		down        = "voter 3 does not fetch"
		blocks      = "WARNING: voter 3 has not registered"
		lowerOne    = "downgrade --feature transaction.version=1"
		dropID      = "downgrade --release-version 4.4"
		raised      = "metadata.version was upgraded"
		namesVoter3 = `(?i)waiting up to .*(voter|controller) 3 `
	)
	tests := []struct {
		release, command string
		late             string // the output with a late voter, where each command succeeds
		absent           string
		absentExit       int
		onlyStaticWaits  bool // a dynamic quorum accepts the change without the voter
	}{
		{"4.1", "upgrade --release-version 4.4 --wait", allReport, down, 1, false},
		{"4.1", "upgrade --release-version 4.4", raised, down, 1, true},
		{"4.1", "upgrade --latest --wait", allReport, blocks, 0, false},
		{"4.1", "upgrade --latest", raised, blocks, 0, false},
		{"4.4", lowerOne + " --wait", allReport, down, 1, false},
		{"4.4", lowerOne, "was downgraded to 1", down, 1, true},
		{"4.4-KIP1262", dropID + " --wait", allReport, down, 1, false},
		{"4.4-KIP1262", dropID, "was downgraded to 33", down, 1, false},
	}
	for _, tt := range tests {
		for _, kind := range []string{"static", "dynamic"} {
			for _, voter := range []string{"late", "absent"} {
				t.Run(tt.release+" "+tt.command+"/"+kind+"/"+voter, func(t *testing.T) {
					withRealQuorum(t, 3, func(t *testing.T, q *realQuorum) {
						q.startTwoVoters(kind, tt.release)
						exit, want, wait := tt.absentExit, tt.absent, timeout-2*time.Second // less the last backoff
						if voter == "late" {
							defer time.AfterFunc(delay, func() { q.voters[2].start(disk.OS) }).Stop()
							exit, want, wait = 0, tt.late, delay
						}
						if kind == "dynamic" && tt.onlyStaticWaits {
							exit, want, wait = 0, tt.late, 0
						}
						got := q.withWaits(fmt.Sprint(tt.command, " --timeout ", timeout))
						got.require(t, exit, want)
						showsWait := regexp.MustCompile(namesVoter3).MatchString(got.stderr)
						if got.took < wait || got.took > timeout || showsWait != (wait > 0) {
							t.Errorf("want a wait of %v: %+v", wait, got)
						}
					})
				})
			}
		}
	}
}

// The leader refuses these upgrades only because a voter has not started yet, so a script may try again.
func TestWaitForAbsentVoterIsTimeout(t *testing.T) {
	for _, command := range []string{
		"upgrade --release-version 4.4", "upgrade --release-version 4.4 --timeout 20s",
		"upgrade --latest --at-least 4.4 --timeout 20s",
	} {
		withRealQuorum(t, 3, func(t *testing.T, q *realQuorum) {
			q.startTwoVoters("static", "4.1")
			got := q.withWaits(command + " --json")
			got.require(t, 1, `"kind": "timeout"`)
			if strings.Contains(got.stderr, `"kind": "failure"`) {
				t.Errorf("%s: want only timeouts: %s", command, got.stderr)
			}
		})
	}
}

// startTwoVoters formats a static or dynamic quorum, and returns when voters 1 and 2 have a leader.
func (q *realQuorum) startTwoVoters(kind, release string) {
	version, err := features.ParseVersion(release, false)
	must(q.t, err)
	if kind == "static" {
		q.format(version)
	} else {
		q.formatDynamic(version)
	}
	for _, v := range q.voters {
		v.configure("metadata.max.idle.interval.ms=0") // each fsync takes real time
	}
	q.voters[0].start(disk.OS)
	q.voters[1].start(disk.OS)
	q.kfeatures("describe --timeout 1m").require(q.t, 0)
}

func TestWaitWarnsOfVoterWithoutTheListener(t *testing.T) {
	withRealQuorum(t, 3, func(t *testing.T, q *realQuorum) {
		for _, v := range q.voters[:2] {
			v.configure(fmt.Sprintf("listeners=CONTROLLER://%s,ADMIN://127.0.0.1:%d", v.address, 9190+v.id),
				"controller.listener.names=CONTROLLER,ADMIN")
		}
		q.startTwoVoters("dynamic", "4.4")
		q.voters[2].restart(disk.OS)
		for timeout, wait := range map[string]time.Duration{"1m": 10 * time.Second, "8s": 4 * time.Second} {
			got := callThrough(t, q.network.Dial, program, "",
				"--bootstrap-controller 127.0.0.1:9191 upgrade --feature group.version=1 --wait --timeout "+timeout)
			got.require(t, 0, "WARNING: voter 3 has caught up, but is not listed", "Reported by every listed controller: ")
			if (got.took - wait).Abs() > 2*time.Second {
				t.Errorf("--timeout %s: %+v", timeout, got)
			}
		}
	})
}

// Only a missing permission excuses the command from seeing the voters.
func TestWaitThatCannotSeeTheVoters(t *testing.T) {
	tests := []struct {
		code *kerr.Error
		exit int
		want string
	}{
		{kerr.ClusterAuthorizationFailed, 0, "WARNING: cannot check that each voter is listed"},
		{kerr.NotLeaderForPartition, 1, "cannot confirm the levels on every controller within "},
	}
	for _, tt := range tests {
		onFakeTime(t, func(t *testing.T, q *quorum) {
			q.nodes[2].Respond = func(r kmsg.Request) kmsg.Response {
				if r.Key() == kmsg.DescribeQuorum.Int16() {
					return errorcode.Refuse(r, tt.code.Code)
				}
				response := q.respond(2, r)
				if versions, ok := response.(*kmsg.ApiVersionsResponse); ok {
					versions.ApiKeys = append(versions.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: kmsg.DescribeQuorum.Int16()})
				}
				return response
			}
			got := q.line("--bootstrap-controller %s upgrade --feature group.version=2 --wait", q.addresses(2))
			got.require(t, tt.exit, tt.want)
		})
	}
}
