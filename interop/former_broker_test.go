//go:build interop

package interop

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestFormerBroker takes the broker role from a combined node of Kafka 4.0, and upgrades the node. The operator then
// runs the command that status and plan print.
func TestFormerBroker(t *testing.T) {
	t.Parallel()
	n := newNode(t, t.TempDir(), 1, "broker,controller", []string{"d1"})
	n.write(t, bootstrapServers(n))
	run := func(command string) result {
		t.Helper()
		r := runThrough(t, controllerAdmin(n), command+" --timeout 2m")
		t.Log(r)
		return r
	}
	byKstorage.format(t, n, "--standalone", "--kafka-version", "4.0", "--release-version", "4.0")
	combined := startAll(t, engineOf(t, "4.0.0"), n)
	run("kstorage unregister --broker-only 1").require(t, 1, "it runs with the broker role")
	stopServers(t, combined...)

	n.broker = false
	n.properties = slices.DeleteFunc(n.properties, func(line string) bool {
		return strings.HasPrefix(line, "inter.broker.listener.name=") || strings.HasPrefix(line, "advertised.listeners=")
	})
	n.properties = append(n.properties, "process.roles=controller", "listeners=CONTROLLER://"+n.controllerAddress())
	startAll(t, ofKafka, n.write(t, bootstrapServers(n)))

	command := "kstorage unregister " + strings.Join(controllerAdmin(n), " ") + " --broker-only 1"
	printed := regexp.QuoteMeta(command) + "\n"
	run("kstorage status --partitions").require(t, 1, "given up the broker role, run: "+printed)
	run("kfeatures plan").require(t, 0, "node 1 has given up the broker role.*\n  fix: "+printed)
	run("kstorage unregister 1").require(t, 1, "pass --broker-only")

	runThrough(t, nil, command).require(t, 0, "^Unregistered broker 1\n")
	run("kstorage status --partitions").require(t, 0, "there is no broker")
	run("kfeatures upgrade --latest --wait").require(t, 0, "metadata.version was upgraded to 33")
}
