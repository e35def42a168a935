package main

import (
	"strings"
	"testing"
	"time"

	"kstorage/features"
	"kstorage/format"
	"kstorage/internal/base/disk"
	"kstorage/internal/testing/cluster"
)

const stepIsLeftOut = "kraft.version was left out"

// startBroker starts node 2 on a machine. It lists the only voter as kafka1, and advertises host.
func (q *realQuorum) startBroker(machine, host string) *realVoter {
	b := q.newShippedNode(2, machine+":9092")
	b.configure("process.roles=broker", "listeners=PLAINTEXT://:9092", "advertised.listeners=PLAINTEXT://"+host+":9092",
		"controller.quorum.bootstrap.servers=", "controller.quorum.voters=1@kafka1:9093")
	plan, err := format.New(format.Options{
		NodeID: 2, StaticVoters: true, ClusterID: new(cluster.ID), LogDirs: []string{b.path("metadata"), b.path("data")},
		Release: features.Baseline,
	})
	must(q.t, err)
	must(q.t, plan.Apply())
	b.start(disk.OS)
	time.Sleep(15 * time.Second)
	return b
}

func TestLoneVoterThatAdvertisesAnotherName(t *testing.T) {
	entries := threeMachines[:1]
	withShippedVoters(t, entries, []string{"4f2a9c:9093"}, func(t *testing.T, q *realQuorum) {
		voter := q.voters[0]
		voter.resolved = map[string]string{"4f2a9c:9093": entries[0]} // as only a container knows its own name
		q.format(features.Baseline)
		q.startAll()
		voter.kfeatures(entries, guideLine).require(t, 0, stepIsLeftOut, "voter 1 at 4f2a9c:9093 instead of kafka1:9093")
		q.requireKRaftVersion(entries, 0)
		voter.kfeatures(entries, makeDynamic+" --dry-run").require(t, 0, "kraft.version can be upgraded to 1")

		q.advertiseInTurn(entries)
		voter.kfeatures(entries, guideLine).require(t, 0, "kraft.version was upgraded to 1")
	})
}

// withVoterOnLocalhost runs a test with the only voter on the machine kafka1. It lists and advertises localhost.
func withVoterOnLocalhost(t *testing.T, test func(t *testing.T, q *realQuorum)) {
	withShippedVoters(t, threeMachines[:1], left, func(t *testing.T, q *realQuorum) {
		q.voters[0].configure("controller.quorum.voters=1@localhost:9093")
		q.format(features.Baseline)
		q.startAll()
		test(t, q)
	})
}

func TestLoopbackListBesideBrokerOnAnotherMachine(t *testing.T) {
	withVoterOnLocalhost(t, func(t *testing.T, q *realQuorum) {
		broker := q.startBroker("kafka2", "kafka2")
		run := func(route, command string) outcome {
			return callThrough(t, broker.dial, program, "", route+" "+command)
		}
		const throughVoter = "--bootstrap-controller kafka1:9093"
		for _, route := range []string{throughVoter, "--bootstrap-server kafka2:9092"} {
			run(route, "plan --release-version 4.4").require(t, 0, "kraft.version would be left out")
			run(route, guideLine).require(t, 0, stepIsLeftOut, "node 2 may run on another machine")
		}
		run(throughVoter, makeDynamic+" --dry-run").require(t, 0, "kraft.version can be upgraded to 1")

		broker.stop()
		q.voters[0].restart(disk.OS) // the new leader has never seen a Fetch of the broker
		time.Sleep(15 * time.Second)
		run(throughVoter, guideLine).require(t, 0, stepIsLeftOut, "node 2 may run on another machine")

		q.advertiseInTurn([]string{"4f2a9c:9093"}) // the voter's list does not show that the broker reaches that name
		q.voters[0].resolved = map[string]string{"4f2a9c:9093": "kafka1:9093"}
		q.voters[0].kfeatures(left[:1], guideLine).
			require(t, 0, stepIsLeftOut, "write that address into the controller.quorum.voters of the voters too")

		q.voters[0].configure("controller.quorum.voters=1@kafka1:9093")
		q.advertiseInTurn(threeMachines[:1])
		run(throughVoter, guideLine).require(t, 0, "kraft.version was upgraded to 1")
	})
}

func TestLoopbackListOnOneMachine(t *testing.T) {
	for _, route := range []string{"--bootstrap-controller localhost:9093", "--bootstrap-server localhost:9092"} {
		withVoterOnLocalhost(t, func(t *testing.T, q *realQuorum) {
			broker := q.startBroker("kafka1", "localhost")
			got := callThrough(t, broker.dial, program, "", route+" "+guideLine)
			got.require(t, 0, "kraft.version was upgraded to 1")
			if strings.Count(got.stderr, "WARNING") != 1 {
				t.Errorf("%s: want only the warning of the step: %+v", route, got)
			}
		})
	}
}
