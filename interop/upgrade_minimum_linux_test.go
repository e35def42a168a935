//go:build interop

package interop

import (
	"regexp"
	"slices"
	"testing"

	"kstorage/internal/testing/shipped"
	"kstorage/interop/sweep"
)

// TestUpgradeWithHiddenController has an operator's machine that can use only the broker, whose file alone has
// min.insync.replicas. The first command leaves only kraft.version to a second one, on the controller's machine.
func TestUpgradeWithHiddenController(t *testing.T) {
	t.Parallel()
	sweep.Only(t)
	requireMachines(t)
	t.Run("two logins", func(t *testing.T) {
		upgradeWithHiddenController(t, "true",
			"listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT,PLAINTEXT:PLAINTEXT",
			"sasl.mechanism.controller.protocol=PLAIN", "listener.name.controller.sasl.enabled.mechanisms=PLAIN",
			"listener.name.controller.plain.sasl.jaas.config=org.apache.kafka.common.security.plain."+
				`PlainLoginModule required username="admin" password="secret" user_admin="secret";`)
	})
	t.Run("a firewall", func(t *testing.T) {
		upgradeWithHiddenController(t, "ip neigh replace "+networkIP(1)+" lladdr 02:00:00:00:00:01 dev eth0")
	})
}

// upgradeWithHiddenController first runs a script on the operator's machine. Both nodes get the lines.
func upgradeWithHiddenController(t *testing.T, script string, lines ...string) {
	machines := newNetwork(t, 3)
	operator := machines[2]
	operator.shell(t, script)
	lines = append(lines, "controller.quorum.voters=1@"+networkIP(1)+":9093")
	files := []shipped.File{
		shipped.Controller.With("advertised.listeners=CONTROLLER://" + networkIP(1) + ":9093"),
		shipped.Broker.With("listeners=PLAINTEXT://:9092", "advertised.listeners=PLAINTEXT://"+networkIP(2)+":9092",
			"log.cleaner.dedupe.buffer.size=10000000", "initial.broker.registration.timeout.ms=240000",
			"min.insync.replicas=2"),
	}
	var nodes []*node
	var servers []*server
	for i, f := range files {
		n := editedNode(t, i+1, f.Without(serversKey).With(lines...))
		machines[i].kstorage(t, n, "format", "--cluster-id", clusterID, "--release-version", "3.9").require(t, 0, "")
		nodes = append(nodes, n)
		servers = append(servers, machines[i].startKafka(t, n))
	}
	for _, s := range servers {
		s.wait(t, started)
	}
	run := func(m machine, args ...string) result {
		r := runCommand(t, "nsenter", "", nil, slices.Concat(m.enter(lab.kfeatures), args)...)
		t.Log(r)
		return r
	}
	guide := func(m machine, through string) result {
		return run(m, through, "upgrade", "--release-version=4.4", "--wait", "--timeout=3m")
	}
	throughBroker := "--bootstrap-server=" + networkIP(2) + ":9092"

	first := guide(operator, throughBroker)
	first.require(t, 0, `(?s)eligible.leader.replicas.version was upgraded to 1.*min.insync.replicas=2 is now stored`)
	leftOut := regexp.MustCompile(`\S+ was left out`).FindAllString(first.stdout, -1)
	if !slices.Equal(leftOut, []string{"kraft.version was left out"}) {
		t.Errorf("left out: %q", leftOut)
	}
	run(operator, throughBroker, "plan").require(t, 0, `Still off: kraft.version\. `)
	guide(machines[0], "--config="+nodes[0].config).require(t, 0, "kraft.version was upgraded to 1")
	run(operator, throughBroker, "plan").require(t, 0, `nothing to upgrade\.\n$`)
}
