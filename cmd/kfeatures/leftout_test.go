package main

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"kstorage/features"
	"kstorage/internal/base/disk"
	"kstorage/internal/tools/health"
)

const throughFirstBroker = "--bootstrap-server kafka1:9092"

func TestScriptsSeeWhatWasLeftOut(t *testing.T) {
	c := healthyCluster{voters: 1, release: "4.3", secured: true}
	withShippedVoters(t, threeMachines[:1], threeMachines, func(t *testing.T, q *realQuorum) {
		c.start(t, q)
		leftOut := func(route, command string) []health.LeftOut {
			got := c.run(q, route, command+" --release-version 4.4 --json")
			got.require(t, 0, `"leftOut": [`)
			var document struct{ LeftOut []health.LeftOut }
			must(t, json.Unmarshal([]byte(got.stdout), &document))
			return document.LeftOut
		}
		step := features.Level{Name: features.KRaftVersionName, Level: 1}
		for _, command := range []string{"plan", "upgrade --dry-run", "upgrade", "plan", "upgrade --wait"} {
			got := leftOut(throughFirstBroker, command)
			if len(got) != 1 || got[0].Level != step || !strings.Contains(got[0].Reason, "cannot see the addresses") {
				t.Errorf("%s: %+v", command, got)
			}
		}
		plan := c.run(q, throughFirstBroker, "plan --release-version 4.4")
		if !strings.HasSuffix(plan.stdout, "\nkraft.version would be left out.\n") {
			t.Errorf("%+v", plan)
		}
		if got := leftOut("--bootstrap-controller kafka1:9093", "upgrade"); len(got) > 0 {
			t.Errorf("the way out leaves out %+v", got)
		}
	})
}

func TestUpgradeBelowRegistration(t *testing.T) {
	const reached = "has first gone to metadata.version=15 (3.7-IV0)"
	for _, levels := range []string{"--release-version 4.4", "--metadata 4.4", "--latest --at-least 4.4"} {
		for _, dynamic := range []bool{false, true} {
			c := healthyCluster{voters: 3, release: "3.6", dynamic: dynamic}
			withShippedVoters(t, threeMachines, threeMachines, func(t *testing.T, q *realQuorum) {
				c.start(t, q)
				run := func(command string) outcome { return c.run(q, throughFirstBroker, command) }
				run("upgrade --dry-run "+levels).require(t, 0, "can be upgraded to 33", "the voters are not checked yet")
				run("upgrade --metadata 4.4 --feature group.version=9").require(t, 1, "2 out of 2")
				run("describe").require(t, 0, "FinalizedVersionLevel: 3.6-IV2")

				q.voters[2].stop()
				time.Sleep(15 * time.Second)
				if dynamic { // the leader would not wait for that voter
					run("upgrade "+levels).require(t, 1, "voter 3 does not fetch")
					run("describe").require(t, 0, "FinalizedVersionLevel: 3.6-IV2")
				} else {
					run("upgrade "+levels+" --json").require(t, 1, "3 has not registered", reached)
					run("describe").require(t, 0, "FinalizedVersionLevel: 3.7-IV0")
				}
				q.voters[2].restart(disk.OS)
				run("upgrade "+levels).require(t, 0, "metadata.version was upgraded to 33")
			})
		}
	}
}

// The secured voters still advertise Kafka's example, which the client of a broker cannot see.
func TestReleaseKeepsTheQuorumOfUnseenVoters(t *testing.T) {
	c := healthyCluster{voters: 3, release: "4.3", secured: true}
	withShippedVoters(t, threeMachines, threeMachines, func(t *testing.T, q *realQuorum) {
		c.start(t, q)
		for _, v := range q.voters {
			v.configure("advertised.listeners=CONTROLLER://localhost:9093,BROKER://" + v.machine + ":9092")
			v.restart(disk.OS)
			time.Sleep(10 * time.Second)
		}
		c.run(q, throughFirstBroker, "upgrade --release-version 4.4").
			require(t, 0, "metadata.version was upgraded to 33", "kraft.version was left out")
		q.stopAll()
		q.startAll()
		c.run(q, throughFirstBroker, "plan").require(t, 0, "\nkraft.version                     0 ")
	})
}

func TestFixNamesTheReleaseThatHasTheLevel(t *testing.T) {
	kafka40 := startOlderBroker(t, map[string][3]int16{"metadata.version": {7, 25, 25}})
	kafka42 := startOlderBroker(t, map[string][3]int16{"metadata.version": {7, 29, 29}, "share.version": {0, 1, 1}})
	for command, release := range map[string]string{
		kafka40 + " upgrade --feature share.version=1":   "4.1",
		kafka40 + " upgrade --feature streams.version=1": "4.2",
		kafka42 + " upgrade --feature share.version=2":   "4.4",
		kafka42 + " upgrade --metadata 4.3":              "4.3",
	} {
		line("--bootstrap-server %s", command).require(t, 1, "first run every node with Kafka "+release+" or newer")
	}
}

func TestRepeatedRunNamesWhatIsStillOff(t *testing.T) {
	const stillOff = "Still off: kraft.version. For details, run: kfeatures " + throughFirstBroker
	c := healthyCluster{voters: 1, release: "4.3", secured: true}
	withShippedVoters(t, threeMachines[:1], threeMachines, func(t *testing.T, q *realQuorum) {
		c.start(t, q)
		c.run(q, throughFirstBroker, guideLine).require(t, 0, "kraft.version was left out")
		for _, command := range []string{"plan", "upgrade --latest"} {
			c.run(q, throughFirstBroker, command).require(t, 0, stillOff, " plan --release-version 4.4\n")
		}
		c.run(q, "--bootstrap-controller kafka1:9093", guideLine).require(t, 0, "kraft.version was upgraded")
		if plan := c.run(q, throughFirstBroker, "plan"); strings.Contains(plan.stdout, "Still off") {
			t.Errorf("%+v", plan)
		}
	})
}

func TestEachLevelHasItsOwnReasonBelowRegistration(t *testing.T) {
	withBrokersAt(t, "3.6", "2", "3", func(q *frontedQuorum) {
		q.run(enableELR+" --feature metadata.version=33").require(q.t, 1,
			"Could not upgrade eligible.leader.replicas.version to 1. The feature stays disabled: ",
			"Could not upgrade metadata.version to 33. It was not sent, because eligible.leader.replicas.version=1 is")
		q.run("describe").require(q.t, 0, "FinalizedVersionLevel: 3.6-IV2")
	})
}
