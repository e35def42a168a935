package main

import (
	"strings"
	"testing"
	"time"

	"kstorage/features"
	"kstorage/internal/base/disk"
	"kstorage/internal/tools/client"
)

var ipAddresses = []string{"10.0.0.1:9093", "10.0.0.2:9093", "10.0.0.3:9093"}

// resolveNames lets the machine of each voter in ipAddresses resolve its own name, or with DNS all of threeMachines.
func (q *realQuorum) resolveNames(hasDNS bool) {
	for i, v := range q.voters {
		v.resolved = map[string]string{}
		for j, name := range threeMachines {
			if hasDNS || i == j {
				v.resolved[name] = ipAddresses[j]
			}
		}
	}
}

func TestStepThatReplacesAddresses(t *testing.T) {
	allNames := []string{"voter 1 at kafka1:9093", "instead of 10.0.0.1:9093", "voter 2 at kafka2:9093",
		"instead of 10.0.0.2:9093", "voter 3 at kafka3:9093", "instead of 10.0.0.3:9093"}
	for name, c := range map[string]struct {
		advertised []string
		hasDNS     bool
		named      []string
	}{
		"names without DNS": {threeMachines, false, allNames},
		"names with DNS":    {threeMachines, true, allNames},
		"one leaves advertised": {[]string{"localhost:9093", "", ""}, false,
			[]string{"voter 1 at localhost:9093 (a loopback address) instead of 10.0.0.1:9093."}},
	} {
		t.Run(name, func(t *testing.T) {
			withShippedVoters(t, ipAddresses, c.advertised, func(t *testing.T, q *realQuorum) {
				q.resolveNames(c.hasDNS)
				q.format(features.OldestRelease().DefaultVersion(false))
				q.startAll()
				run := func(command string) outcome { return q.voters[0].kfeatures(ipAddresses, command) }
				for _, command := range []string{"plan", "upgrade"} {
					got := run(command + " --release-version 4.1")
					got.require(t, 0, "kraft.version=1 is left out", "keeping its other listeners, as in CONTROLLER://")
					got.require(t, 0, c.named...)
				}
				q.requireKRaftVersion(ipAddresses, 0)

				if c.hasDNS {
					q.requireStatus(ipAddresses, true, "")
					run(makeDynamic).require(t, 0, c.named...)
				} else {
					run(makeDynamic).require(t, 1, c.named...)
					q.requireKRaftVersion(ipAddresses, 0)
					q.advertiseInTurn(ipAddresses)
					run("upgrade --release-version 4.1").require(t, 0, stepWarning+"\n")
				}
				q.stopAll()
				q.startAll()
				q.requireKRaftVersion(ipAddresses, 1)
				q.requireStatus(ipAddresses, true, "")
			})
		})
	}
}

func TestVotersThatBindTheIPv6Wildcard(t *testing.T) {
	const reason = "voter 3 at [::]:9093 (a wildcard address) instead of 10.0.0.3:9093."
	secondListeners := []string{"10.0.0.1:9094", "10.0.0.2:9094", "10.0.0.3:9094"}
	withShippedVoters(t, ipAddresses, []string{"", "", ""}, func(t *testing.T, q *realQuorum) {
		for i, v := range q.voters {
			v.configure("listeners=CONTROLLER://[::]:9093,ADMIN://"+secondListeners[i],
				"controller.listener.names=CONTROLLER,ADMIN")
		}
		q.format(features.Baseline)
		q.startAll()
		if healthy, messages := q.voters[0].status(ipAddresses); !healthy || strings.Contains(messages, "same address") {
			t.Errorf("status is healthy: %v, with %q", healthy, messages)
		}
		for _, addresses := range [][]string{ipAddresses, secondListeners} {
			q.voters[0].kfeatures(addresses, "upgrade --release-version 4.4").require(t, 0, "is left out", reason)
			q.voters[0].kfeatures(addresses, makeDynamic).require(t, 1, reason)
		}
		q.advertiseInTurn(ipAddresses)
		q.requireLastingStep(ipAddresses)
	})
}

// requireLastingStep requires that the step passes, and that the quorum then survives a full stop.
func (q *realQuorum) requireLastingStep(entries []string) {
	q.t.Helper()
	q.voters[0].kfeatures(entries, makeDynamic).require(q.t, 0, stepWarning)
	q.stopAll()
	q.startAll()
	q.requireKRaftVersion(entries, 1)
}

func TestLeaderThatListsItselfAsLocalhost(t *testing.T) {
	withShippedVoters(t, ipAddresses, []string{"localhost:9093", "", ""}, func(t *testing.T, q *realQuorum) {
		leader := q.voters[0]
		leader.configure("controller.quorum.voters=1@localhost:9093,2@10.0.0.2:9093,3@10.0.0.3:9093")
		for _, v := range q.voters[1:] { // so that voter 1 wins the election
			v.configure("controller.quorum.election.timeout.ms=60000", "controller.quorum.fetch.timeout.ms=60000")
		}
		q.format(features.Baseline)
		q.startAll()
		const reason = "voter 1 at localhost:9093 (a loopback address). "
		leader.kfeatures(ipAddresses, "upgrade --release-version 4.4").require(t, 0, "is left out", reason)
		leader.kfeatures(ipAddresses, makeDynamic).require(t, 1, reason)
		for _, v := range q.voters[1:] {
			v.configure("controller.quorum.election.timeout.ms=1000", "controller.quorum.fetch.timeout.ms=2000")
		}
		q.advertiseInTurn(ipAddresses)
		q.requireLastingStep(ipAddresses)
	})
}

// The first view of the command lacks the address of voter 3.
func TestLateVoterWhoseAddressIsReplaced(t *testing.T) {
	for level, command := range []string{"upgrade --release-version 4.4", makeDynamic} {
		withShippedVoters(t, ipAddresses, []string{"", "", "kafka3:9093"}, func(t *testing.T, q *realQuorum) {
			q.resolveNames(true)
			q.format(features.Baseline)
			q.voters[0].start(disk.OS)
			q.voters[1].start(disk.OS)
			defer time.AfterFunc(30*time.Second, func() { q.voters[2].start(disk.OS) }).Stop()
			q.voters[0].kfeatures(ipAddresses, command+" --timeout 2m").
				require(t, 0, "voter 3 at kafka3:9093 instead of 10.0.0.3:9093")
			q.requireKRaftVersion(ipAddresses, level)
		})
	}
}

// canStop asks on the voter's own machine, as docs/dynamic-quorum.md does.
func (v *realVoter) canStop() (allowed bool, reason string) {
	c := v.client(ipAddresses)
	defer c.Close()
	verdict, err := client.StopQuestion{NodeID: int32(v.id)}.Ask(v.quorum.t.Context(), c)
	must(v.quorum.t, err)
	return verdict.Good, verdict.Stop.Reason
}

func TestRollStopsAfterVoterWithUnstoredAddress(t *testing.T) {
	for _, address := range []string{"kafka1:9093", "localhost:9093"} {
		withShippedVoters(t, ipAddresses, ipAddresses, func(t *testing.T, q *realQuorum) {
			q.resolveNames(false)
			q.formatDynamic(features.Baseline)
			q.startAll()
			q.voters[0].stop()
			time.Sleep(10 * time.Second) // another voter leads
			q.advertiseInTurn([]string{address})
			for _, v := range q.voters[1:] {
				allowed, reason := v.canStop()
				if allowed || !strings.Contains(reason, "10.0.0.1:9093, into its advertised.listeners") {
					t.Errorf("%s: voter %d can stop: %v, because %s", address, v.id, allowed, reason)
				}
			}
			if allowed, reason := q.voters[0].canStop(); !allowed {
				t.Errorf("%s: the repair is refused, because %s", address, reason)
			}
			q.advertiseInTurn(ipAddresses[:1])
			q.requireStatus(ipAddresses, true, "")
		})
	}
}

func TestFollowerIsNotBlamedForTheLeadersAddress(t *testing.T) {
	withShippedVoters(t, ipAddresses, threeMachines, func(t *testing.T, q *realQuorum) {
		q.format(features.Baseline)
		q.startAll()
		q.requireStatus(ipAddresses, true, "names the leader, but this command cannot use the leader's address: node ")
	})
}

// A service for each voter forwards the entries' port to a second listener.
func TestSecondListenerOnTheSamePortReplacesNothing(t *testing.T) {
	services := []string{"admin1:9093", "admin2:9093", "admin3:9093"}
	withShippedVoters(t, ipAddresses, ipAddresses, func(t *testing.T, q *realQuorum) {
		forwarded := map[string]string{}
		for i, v := range q.voters {
			v.configure("listeners=CONTROLLER://:9093,ADMIN://:9094", "controller.listener.names=CONTROLLER,ADMIN",
				"advertised.listeners=CONTROLLER://"+v.address+",ADMIN://"+services[i])
			forwarded[services[i]] = v.machine + ":9094"
		}
		q.voters[0].resolved = forwarded // the other machines do not reach the services
		q.format(features.Baseline)
		q.startAll()
		q.voters[0].kfeatures(services, "upgrade --release-version 4.4").require(t, 0, stepWarning+"\n")
		q.requireKRaftVersion(ipAddresses, 1)
		q.requireStatus(ipAddresses, true, "")
	})
}
