//go:build interop

package interop

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kstorage/interop/kafkajars"
	"kstorage/interop/sweep"
)

// TestEndOfRoll restarts three combined nodes of Kafka 4.1 with 4.4. It upgrades the levels without a wait for the last
// node, which still has its old registrations as a controller and as a broker.
func TestEndOfRoll(t *testing.T) {
	t.Parallel()
	t.Run("dynamic", func(t *testing.T) { rollAndUpgrade(t, true) })
	t.Run("static", func(t *testing.T) {
		sweep.Only(t)
		rollAndUpgrade(t, false)
	})
}

func rollAndUpgrade(t *testing.T, isDynamic bool) {
	c := &brokerCluster{servers: map[int]*server{}}
	oldKafka := engineOf(t, kafkajars.Patch("4.1"))
	newKafka := engineOf(t, kafkajars.Patch("4.4"))
	dir := t.TempDir()
	for id := 1; id <= 3; id++ {
		c.brokers = append(c.brokers, newNode(t, dir, id, "broker,controller", []string{"d1"}, noElections))
	}
	for _, n := range c.brokers {
		if isDynamic {
			oldKafka.format(t, n.write(t, bootstrapServers(c.brokers...)), "-I", initialControllers(c.brokers...))
		} else {
			oldKafka.format(t, n.write(t, staticVoters(c.brokers...)))
		}
	}
	c.start(t, oldKafka, c.brokers...)
	for _, n := range c.brokers[:2] {
		stopServers(t, c.servers[n.id])
		c.start(t, newKafka, n)
	}
	controllers := controllerAdmin(c.brokers...)
	brokers := []string{"--bootstrap-server", c.brokers[0].brokerAddress()}
	for _, way := range [][]string{controllers, brokers} { // a voter that is seen to run 4.1 is not worth a wait
		blocked := runThrough(t, way, "kfeatures upgrade --latest --wait --timeout 30m")
		blocked.require(t, 0, `(?s)upgrade is blocked.*WARNING: node 3 does not support`)
		runThrough(t, way, "kfeatures upgrade --release-version 4.4 --wait --timeout 30m").require(t, 1, "Could not")
	}

	stopServers(t, c.servers[3])
	// The real upgrade may come before a dry run has ended.
	const possible = `metadata.version can be upgraded to 33|nothing to upgrade: metadata.version stays at 4\.4-IV2`
	expected := map[*process]string{
		startWaiting(t, controllers, "upgrade --latest --wait"):                 `(?s)version was upgraded to 33.*, 3 at `,
		startWaiting(t, brokers, "upgrade --latest --dry-run"):                  possible,
		startWaiting(t, controllers, "upgrade --release-version 4.4 --dry-run"): possible,
		startWaiting(t, brokers, "upgrade --release-version 4.4 --dry-run"):     possible,
	}
	newKafka.start(t, c.brokers[2])
	for p, pattern := range expected {
		output := p.endsByItself(t)
		t.Logf("%v\n%s", p.cmd, output)
		if p.cmd.ProcessState.ExitCode() != 0 || !regexp.MustCompile(pattern).MatchString(output) {
			t.Errorf("want exit code 0 and %q", pattern)
		}
	}
	runThrough(t, controllers, "kfeatures describe --node-id 3").require(t, 0, `FinalizedVersionLevel: 4\.4-IV2`)
}

// startWaiting starts kfeatures, and returns when it says that it waits.
func startWaiting(t *testing.T, way []string, command string) *process {
	t.Helper()
	cmd := exec.Command(lab.kfeatures, slices.Concat(way, strings.Fields(command), []string{"--timeout", "5m"})...)
	p, err := startProcess(cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.kill)
	waits := func(line string) bool { return strings.HasPrefix(line, "waiting up to ") }
	err = p.AwaitFunc("what it waits for", func(lines []string) bool { return slices.ContainsFunc(lines, waits) })
	if err != nil {
		t.Fatalf("%v: %v", cmd, err)
	}
	return p
}
