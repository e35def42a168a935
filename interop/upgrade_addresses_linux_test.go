//go:build interop

package interop

import (
	"fmt"
	"strings"
	"testing"

	"kstorage/interop/sweep"
)

// TestUpgradeKeepsTheQuorum has voters that still advertise Kafka's example. A dynamic quorum would store it.
func TestUpgradeKeepsTheQuorum(t *testing.T) {
	t.Parallel()
	sweep.Only(t)
	requireMachines(t)
	const (
		leftOut  = `(?s)metadata.version was upgraded to 33.*\nkraft.version was left out.*`
		guide    = "--release-version=4.4"
		example  = "advertised.listeners=CONTROLLER://localhost:9093"
		ofBroker = 3
	)
	throughBroker := "--bootstrap-server=" + networkIP(4) + ":9092"
	requireBroker := func(t *testing.T, s *siteWithoutDNS) {
		t.Helper()
		s.machines[0].kstorage(t, s.nodes[0], "status", "--brokers=1", "--wait", "--timeout=3m").require(t, 0, "Healthy")
	}

	t.Run("three voters with SASL", func(t *testing.T) {
		s := newSiteWithoutDNS(t, "4.4")
		// If the broker asks a follower first, it learns the leader's address localhost. Without bootstrap servers, it
		// would then keep trying that address, and never start.
		s.addLine(t, ofBroker, serversKey+"="+strings.Join(s.entries, ","))
		for i := range s.nodes {
			s.addLine(t, i, "listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT,PLAINTEXT:PLAINTEXT\n"+
				"sasl.mechanism.controller.protocol=PLAIN\nlistener.name.controller.sasl.enabled.mechanisms=PLAIN\n"+
				"listener.name.controller.plain.sasl.jaas.config=org.apache.kafka.common.security.plain."+
				`PlainLoginModule required username="admin" password="secret" user_admin="secret";`)
			if i != ofBroker {
				s.addLine(t, i, example)
			}
			s.format(t, i, "--release-version", "4.3")
		}
		s.startDespiteLocalhost(t)
		requireBroker(t, s)
		s.upgrade(t, throughBroker, guide).require(t, 0, leftOut+`repeat the upgrade with --config NODE\d.properties`)
		killServers(s.servers[:]...)
		s.startDespiteLocalhost(t)
		requireBroker(t, s)

		withFile := "--config=" + s.nodes[0].config
		s.upgrade(t, withFile, guide).require(t, 0, leftOut+"advertise the same address")
		killServers(s.servers[:]...)
		for i := range s.entries {
			s.advertiseEntry(t, i)
		}
		s.startAll(t)
		requireBroker(t, s)
		s.upgrade(t, withFile, guide).require(t, 0, "kraft.version was upgraded to 1")
	})

	const localhost = `localhost:9093 \(a loopback address\)`
	listed := networkIP(1) + ":9093"
	for name, c := range map[string]struct{ advertised, ownEntry, reason string }{
		"one voter":                   {example, listed, localhost + " instead of " + listed},
		"one voter with another name": {"advertised.listeners=CONTROLLER://kafka1:9093", listed, "kafka1:9093 instead of"},
		"one voter that lists localhost": {
			example, "localhost:9093", localhost + ".*node 4 may run on another machine"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSiteWithoutDNS(t, "4.4")
			s.addLine(t, 0, c.advertised)
			s.addLine(t, 0, "controller.quorum.voters=1@"+c.ownEntry)
			s.addLine(t, ofBroker, "controller.quorum.voters=1@"+listed)
			for _, i := range []int{0, ofBroker} {
				s.format(t, i, "--release-version", "4.3")
			}
			startBoth := func() {
				s.start(t, 0)
				s.start(t, ofBroker).wait(t, started)
				requireBroker(t, s)
			}
			startBoth()
			for _, route := range []string{throughBroker, "--bootstrap-controller=" + listed} {
				s.upgrade(t, route, guide).require(t, 0, leftOut+c.reason+".*first put .* into each broker's "+serversKey)
			}
			killServers(s.servers[0], s.servers[ofBroker])
			startBoth()

			s.addLine(t, ofBroker, serversKey+"="+listed) // without it, the broker never finds the restarted voter
			s.restart(t, ofBroker)
			s.advertiseEntry(t, 0)
			s.addLine(t, 0, "controller.quorum.voters=1@"+listed)
			s.restart(t, 0)
			requireBroker(t, s)
			if again := s.upgrade(t, throughBroker, guide); again.exit != 0 || strings.Contains(again.stdout, "left out") {
				t.Error(again)
			}
			s.restart(t, ofBroker)
		})
	}
}

// startDespiteLocalhost starts a static quorum whose voters advertise localhost, and a broker.
//
// A follower fetches from the leader only if it has connected to the leader's entry in controller.quorum.voters before
// it learns the advertised address. Otherwise it keeps fetching from itself. A restart ends that, because a voter
// remembers the leader's id, and looks up its entry.
func (s *siteWithoutDNS) startDespiteLocalhost(t *testing.T) {
	s.startAll(t)
	r := s.machines[0].kstorage(t, s.nodes[0], "status", "--wait", "--timeout=20s")
	for i := range s.entries {
		if strings.Contains(r.stdout, fmt.Sprintf("voter %d is down", i+1)) {
			t.Logf("restarting voter %d, which does not reach the leader", i+1)
			s.restart(t, i)
		}
	}
}
