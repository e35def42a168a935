package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kstorage/features"
	"kstorage/internal/base/disk"
	"kstorage/internal/testing/nodetest"
	"kstorage/internal/testing/shipped"
	"kstorage/internal/tools/client"
)

const (
	makeDynamic = "upgrade --feature kraft.version=1"
	stepWarning = "WARNING: kraft.version=1 cannot be undone: it makes the static quorum dynamic"
	allAreLeft  = "the voters 1,2,3 advertise the same address, localhost:9093,"
)

var (
	threeMachines = []string{"kafka1:9093", "kafka2:9093", "kafka3:9093"}
	oneMachine    = []string{"kafka1:9093", "kafka1:9193", "kafka1:9293"}
	left          = []string{"localhost:9093", "localhost:9093", "localhost:9093"}
)

// withShippedVoters runs a test with static voters that are neither formatted nor started. Their files are Kafka's,
// with these entries and advertised addresses; "" removes the latter. Their bootstrap servers stay as shipped.
func withShippedVoters(t *testing.T, entries, advertised []string, test func(t *testing.T, q *realQuorum)) {
	synctest.Test(t, func(t *testing.T) {
		q := &realQuorum{t: t}
		var voters []string
		for i, entry := range entries {
			voters = append(voters, fmt.Sprintf("%d@%s", i+1, entry))
		}
		for i, entry := range entries {
			v := q.newShippedNode(i+1, entry)
			v.configure("controller.quorum.voters=" + strings.Join(voters, ","))
			v.advertise(advertised[i])
			q.voters = append(q.voters, v)
		}
		test(t, q)
	})
}

func (q *realQuorum) newShippedNode(id int, address string) *realVoter {
	machine, port, _ := strings.Cut(address, ":")
	v := &realVoter{quorum: q, id: id, dir: nodetest.Scratch(q.t), address: address, machine: machine}
	v.history = nodetest.NewLog(q.t, fmt.Sprint("node ", id))
	v.configure(shipped.Controller.With(fmt.Sprint("node.id=", id), "listeners=CONTROLLER://:"+port,
		"log.dirs="+v.path("metadata")+","+v.path("data"),
		"metadata.max.idle.interval.ms=0", // each fsync takes real time
	)...)
	return v
}

func (v *realVoter) advertise(address string) {
	if address != "" {
		address = "CONTROLLER://" + address
	}
	v.configure("advertised.listeners=" + address)
}

// advertiseInTurn restarts the first voters, one at a time, with these addresses.
func (q *realQuorum) advertiseInTurn(addresses []string) {
	for i, address := range addresses {
		q.voters[i].advertise(address)
		q.voters[i].restart(disk.OS)
		time.Sleep(10 * time.Second)
	}
}

// startAll starts the voters, and gives them the time to elect a leader and to register.
func (q *realQuorum) startAll() {
	for _, v := range q.voters {
		v.start(disk.OS)
	}
	time.Sleep(15 * time.Second)
}

func (q *realQuorum) stopAll() {
	for _, v := range q.voters {
		v.stop()
	}
}

// kfeatures runs a command on the voter's machine.
func (v *realVoter) kfeatures(addresses []string, command string) outcome {
	return callThrough(v.quorum.t, v.dial, program, "", "--bootstrap-controller "+strings.Join(addresses, ",")+" "+command)
}

// client returns a client on the voter's machine.
func (v *realVoter) client(addresses []string) *client.Cluster {
	return client.NewCluster(client.Options{
		Bootstrap: addresses, Controllers: true, Settings: client.DefaultSettings(),
		Program: "kstorage", Version: "test", Dial: v.dial, OnWait: func(string) {},
	})
}

// status returns the verdict of kstorage status on the voter's machine, and its warnings and its error.
func (v *realVoter) status(addresses []string) (healthy bool, messages string) {
	c := v.client(addresses)
	defer c.Close()
	verdict, err := client.HealthQuestion{}.Ask(v.quorum.t.Context(), c)
	if err != nil {
		verdict.Warnings = append(verdict.Warnings, err.Error())
	}
	if verdict.Status != nil && verdict.Status.Outage != nil {
		verdict.Warnings = append(verdict.Warnings, verdict.Status.Outage.Fix)
	}
	return verdict.Good, strings.Join(verdict.Warnings, "\n")
}

// requireStatus requires the same verdict on each machine. want is a part of the messages, or "" for none.
func (q *realQuorum) requireStatus(addresses []string, healthy bool, want string) {
	q.t.Helper()
	for _, v := range q.voters {
		good, messages := v.status(addresses)
		if good != healthy || !strings.Contains(messages, want) || (want == "") != (messages == "") {
			q.t.Fatalf("status on node %d is healthy: %v, with %q; want %v, with %q", v.id, good, messages, healthy, want)
		}
	}
}

func (q *realQuorum) requireKRaftVersion(addresses []string, level int) {
	q.t.Helper()
	q.voters[0].kfeatures(addresses, "plan").require(q.t, 0, fmt.Sprintf("\nkraft.version                     %d ", level))
}

func TestVotersThatShareAnAddressStayStatic(t *testing.T) {
	for name, c := range map[string]struct {
		entries, advertised []string
		conflict            string
	}{
		"advertised left": {threeMachines, left, allAreLeft},
		"one machine":     {oneMachine, left, allAreLeft},
		"all advertise voter 1": {threeMachines, slices.Repeat(threeMachines[:1], 3),
			"the voters 1,2,3 advertise the same address, kafka1:9093,"},
		"two leave advertised": {threeMachines, []string{"kafka1:9093", "localhost:9093", "localhost:9093"},
			"the voters 2,3 advertise the same address, localhost:9093,"},
	} {
		t.Run(name, func(t *testing.T) {
			withShippedVoters(t, c.entries, c.advertised, func(t *testing.T, q *realQuorum) {
				q.format(features.OldestRelease().DefaultVersion(false))
				q.startAll()
				q.requireStatus(c.entries, true, c.conflict+" so a broker of Kafka 4.2 or newer can lose the leader")
				run := func(command string) outcome { return q.voters[1].kfeatures(c.entries, command) }
				for _, option := range []string{"", " --dry-run", " --wait", " --json"} {
					got := run(makeDynamic + option)
					got.require(t, 1, "The quorum stays static: "+c.conflict)
					if strings.Contains(got.stderr, stepWarning) {
						t.Errorf("a warning of a step that is refused: %+v", got)
					}
				}
				callThrough(t, q.voters[1].dial, kafkaName, "", "--bootstrap-controller "+strings.Join(c.entries, ",")+
					" "+makeDynamic).require(t, 1, c.conflict)
				run("downgrade --feature kraft.version=1").require(t, 1)
				run("plan --release-version 4.1").require(t, 0, "kraft.version=1 is left out: "+c.conflict)
				run("upgrade --release-version 4.1").require(t, 0, "metadata.version was upgraded",
					"kraft.version=1 is left out: "+c.conflict)
				run("upgrade --latest --at-least 4.4").require(t, 0, "metadata.version was upgraded")
				q.requireKRaftVersion(c.entries, 0)

				q.advertiseInTurn(c.entries) // the way out
				run(makeDynamic).require(t, 0, stepWarning+"\n")
				q.stopAll()
				q.startAll()
				q.requireStatus(c.entries, true, "")
			})
		})
	}
}

func TestVotersWithTheirOwnAddressesBecomeDynamic(t *testing.T) {
	const changes = ". The nodes then reach the voters at their advertised addresses: "
	for name, c := range map[string]struct {
		entries, advertised []string
		warning             string
	}{
		"list left":          {threeMachines, threeMachines, ""},
		"advertised removed": {threeMachines, []string{"", "", ""}, ""},
		"one machine, listed by its name": {oneMachine, []string{"localhost:9093", "localhost:9193", "localhost:9293"},
			changes + "voter 1 at localhost:9093 instead of kafka1:9093, " +
				"voter 2 at localhost:9193 instead of kafka1:9193, voter 3 at localhost:9293 instead of kafka1:9293"},
	} {
		t.Run(name, func(t *testing.T) {
			withShippedVoters(t, c.entries, c.advertised, func(t *testing.T, q *realQuorum) {
				q.format(features.Baseline)
				q.startAll()
				q.requireStatus(c.entries, true, "")
				run := func(command string) outcome { return q.voters[0].kfeatures(c.entries, command) }
				ofRelease := stepWarning + "\n"
				if c.warning != "" { // a broker on another machine would lose the voters
					ofRelease = "kraft.version would be left out"
				}
				run("plan --release-version 4.4").require(t, 0, ofRelease)
				run(makeDynamic).require(t, 0, stepWarning+c.warning+"\n")
				q.requireKRaftVersion(c.entries, 1)
				q.requireStatus(c.entries, true, "")
			})
		})
	}
}

func TestLoneVoterThatHasMovedItsListener(t *testing.T) {
	entries := []string{"kafka1:9193"}
	withShippedVoters(t, entries, left, func(t *testing.T, q *realQuorum) {
		q.format(features.Baseline)
		q.startAll()
		q.requireStatus(entries, true, "")
		q.voters[0].kfeatures(entries, makeDynamic+" --dry-run").
			require(t, 0, ": voter 1 at localhost:9093 instead of kafka1:9193\n")
	})
}

// The command waits for voter 3, whose address its first view lacks.
func TestLateVoterThatSharesAnAddress(t *testing.T) {
	advertised := []string{"kafka1:9093", "kafka2:9093", "kafka2:9093"}
	for command, exit := range map[string]int{makeDynamic: 1, "upgrade --release-version 4.4": 0} {
		withShippedVoters(t, threeMachines, advertised, func(t *testing.T, q *realQuorum) {
			q.format(features.Baseline)
			q.voters[0].start(disk.OS)
			q.voters[1].start(disk.OS)
			defer time.AfterFunc(30*time.Second, func() { q.voters[2].start(disk.OS) }).Stop()
			q.voters[0].kfeatures(threeMachines, command+" --timeout 2m").
				require(t, exit, "the voters 2,3 advertise the same address, kafka2:9093,")
			q.requireKRaftVersion(threeMachines, 0)
		})
	}
}

// Only the first listener counts, whichever the client uses. The second one is behind a load balancer.
func TestStepThroughSecondListener(t *testing.T) {
	balancer := []string{"kafka1:9094"}
	for exit, advertised := range [][]string{threeMachines, slices.Repeat(threeMachines[:1], 3)} {
		withShippedVoters(t, threeMachines, advertised, func(t *testing.T, q *realQuorum) {
			for i, v := range q.voters {
				v.configure("listeners=CONTROLLER://:9093,ADMIN://:9094", "controller.listener.names=CONTROLLER,ADMIN",
					"advertised.listeners=CONTROLLER://"+advertised[i]+",ADMIN://"+balancer[0])
			}
			q.format(features.Baseline)
			q.startAll()
			all := []string{"kafka1:9094", "kafka2:9094", "kafka3:9094"}
			if exit == 1 {
				q.voters[0].kfeatures(all, makeDynamic).require(t, 1, "advertise the same address, kafka1:9093,")
				return
			}
			q.requireStatus(all, true, "")
			q.voters[0].kfeatures(all, makeDynamic).require(t, 0, stepWarning+"\n")
			q.requireStatus(threeMachines, true, "")
		})
	}
}

func TestLocalhostInTheLog(t *testing.T) {
	const page = `"If all controllers have new addresses" in docs/disaster-recovery.md`
	withShippedVoters(t, threeMachines, left, func(t *testing.T, q *realQuorum) {
		q.format(features.Baseline)
		q.startAll()
		c := q.voters[0].client(threeMachines)
		defer c.Close()
		// As Kafka's tool does, this sends the level without a check. The followers lose the leader when they append the
		// new voters, so the outcome is open.
		dynamic := []features.Level{{Name: features.KRaftVersionName, Level: 1}}
		c.Features().Update(t.Context(), dynamic, client.Upgrade, false)

		q.stopAll()
		q.startAll()
		q.requireStatus(threeMachines, false, page)
		q.stopAll()
		for i, v := range q.voters {
			v.advertise(threeMachines[i])
		}
		q.startAll()
		q.requireStatus(threeMachines, false, page)
	})
}

func TestJoiningControllerThatLeavesTheList(t *testing.T) {
	withShippedVoters(t, threeMachines, threeMachines, func(t *testing.T, q *realQuorum) {
		q.formatDynamic(features.Baseline)
		q.startAll()
		joining := q.newShippedNode(4, "kafka4:9093")
		joining.advertise(joining.address)
		(&realQuorum{t: t, voters: []*realVoter{joining}}).format(features.Baseline)
		joining.restart(disk.OS)
		if healthy, messages := joining.status(left[:1]); healthy || !strings.Contains(messages, "not elected a leader") {
			t.Errorf("status at the list is healthy: %v, with %q", healthy, messages)
		}
	})
}

// Without a leader, the command cannot see that the quorum is dynamic already.
func TestDynamicQuorumIsNotCalledStatic(t *testing.T) {
	const upgrade = makeDynamic + " --timeout 10s"
	withShippedVoters(t, threeMachines, threeMachines, func(t *testing.T, q *realQuorum) {
		q.format(features.Baseline)
		q.startAll()
		run := func() outcome { return q.voters[0].kfeatures(threeMachines, upgrade) }
		run().require(t, 0, stepWarning+"\n")
		if got := run(); strings.Contains(got.stderr, "WARNING") {
			t.Errorf("a dynamic quorum with a leader gets a warning: %+v", got)
		}
		q.voters[1].stop()
		q.voters[2].stop()
		time.Sleep(10 * time.Second)
		run().require(t, 1, "kraft.version=1 cannot be undone: if the quorum is still static, it becomes dynamic")
	})
}
