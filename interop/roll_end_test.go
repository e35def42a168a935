//go:build interop

package interop

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kstorage/interop/kafkajars"
	"kstorage/interop/sweep"
)

// TestEndOfRoll restarts Kafka's nodes with 4.4, and raises the levels.
func TestEndOfRoll(t *testing.T) {
	t.Parallel()
	t.Run("minimum", rollAndKeepMinimum)
	t.Run("missed standbys", func(t *testing.T) {
		sweep.Only(t)
		for _, levels := range []string{"--release-version 4.4", "--metadata 4.4"} {
			t.Run(levels, func(t *testing.T) { upgradeWithOldStandbys(t, levels) })
		}
	})
	t.Run("dynamic", func(t *testing.T) {
		sweep.Only(t)
		rollAndUpgrade(t, true)
	})
	t.Run("static", func(t *testing.T) {
		sweep.Only(t)
		rollAndUpgrade(t, false)
	})
}

// runReadmeLine runs the command of the README that matches a pattern, beside the server.properties of a node.
func runReadmeLine(t *testing.T, n *node, pattern string) result {
	t.Helper()
	readme, err := os.ReadFile("../README.md")
	if err != nil {
		t.Fatal(err)
	}
	words := strings.Fields(regexp.MustCompile(pattern).FindString(string(readme)))
	if len(words) == 0 {
		t.Fatalf("the README has no line %q", pattern)
	}
	programs := map[string]string{"kstorage": lab.kstorage, "kfeatures": lab.kfeatures}
	r := runCommand(t, programs[words[0]], n.dir(), nil, words[1:]...)
	t.Log(r)
	return r
}

// rollAndKeepMinimum rolls a static quorum from Kafka 4.0. Only the broker's file has min.insync.replicas=2.
func rollAndKeepMinimum(t *testing.T) {
	const (
		statusLine  = `kstorage status .*--partitions --wait[^&\n]*`
		upgradeLine = `kfeatures .*--at-least.*`
		ofBroker    = "--describe --all --entity-type brokers --entity-name 2"
	)
	oldKafka := engineOf(t, kafkajars.Patch("4.0"))
	newKafka := engineOf(t, kafkajars.Patch("4.4"))
	dir := t.TempDir()
	controller := newNode(t, dir, 1, "controller", []string{"d1"}, noElections)
	broker := newNode(t, dir, 2, "broker", []string{"d1"}, "min.insync.replicas=2")
	c := &brokerCluster{servers: map[int]*server{}, admin: []string{"--bootstrap-server", broker.brokerAddress()}}
	oldKafka.format(t, controller.write(t, staticVoters(controller)))
	oldKafka.format(t, broker.write(t, staticVoters(controller)))
	c.start(t, oldKafka, controller, broker)

	stopServers(t, c.servers[1])
	newKafka.start(t, controller) // the line asks a node that does not listen yet
	runReadmeLine(t, broker, upgradeLine).require(t, 1, `(?s)stays at 4\.0-IV3.*node 2 does not support`)

	stopServers(t, c.servers[2])
	newKafka.start(t, broker)
	runReadmeLine(t, broker, statusLine).require(t, 0, "Healthy")
	runReadmeLine(t, broker, upgradeLine).require(t, 0, `(?s)upgraded to 33.*min.insync.replicas=2 is now stored`)
	runReadmeLine(t, controller, upgradeLine).require(t, 0, `(?s)nothing to upgrade.*Reported by every controller`)
	runThrough(t, c.admin, "kfeatures upgrade --latest --at-least 4.4 --wait").require(t, 0, "Reported by every broker")
	runThrough(t, c.admin, "kfeatures describe").require(t, 0, `kraft.version .*FinalizedVersionLevel: 0 `)
	c.shows(t, " min.insync.replicas=2 ", true, configTool, ofBroker)
}

// upgradeWithOldStandbys has a cluster at the level 3.6, where controllers do not register. The roll has missed the
// two standby controllers, which would exit at the level 4.4.
func upgradeWithOldStandbys(t *testing.T, levels string) {
	oldKafka := engineOf(t, kafkajars.Patch("4.1"))
	newKafka := engineOf(t, kafkajars.Patch("4.4"))
	dir := t.TempDir()
	const neverCampaigns = "controller.quorum.election.timeout.ms=3600000"
	voters := []*node{
		newNode(t, dir, 1, "broker,controller", []string{"d1"}, noElections),
		newNode(t, dir, 2, "controller", []string{"d1"}, noElections, neverCampaigns),
		newNode(t, dir, 3, "controller", []string{"d1"}, noElections, neverCampaigns),
	}
	for _, n := range voters {
		oldKafka.format(t, n.write(t, staticVoters(voters...)), "-r", "3.6")
	}
	standbys := []*server{oldKafka.start(t, voters[1]), oldKafka.start(t, voters[2])}
	startAll(t, newKafka, voters[0])
	broker := []string{"--bootstrap-server", voters[0].brokerAddress()}
	check := func(way []string, command string, exit int, pattern string) {
		t.Helper()
		r := runThrough(t, way, command)
		t.Log(r)
		r.require(t, exit, pattern)
	}
	const atLeast = "kfeatures upgrade --latest --at-least 4.4 --wait --timeout "
	check(broker, "kstorage status --partitions --wait --timeout 5m", 0, "Healthy")
	check([]string{"--config", voters[0].config}, atLeast+"10s", 1, "ask a broker with --bootstrap-server")
	check(broker, "kfeatures upgrade --release-version 4.4 --dry-run --timeout 2m", 0, "the voters are not checked yet")
	check(broker, "kfeatures describe", 0, `FinalizedVersionLevel: 3\.6-IV2`)
	check(broker, "kfeatures upgrade "+levels, 1, `first gone to metadata.version=15 \(3\.7-IV0\)`)
	check(broker, "kfeatures upgrade "+levels, 1, `(?s)Controller [23] (only|does not) support.*run: kfeatures .* plan`)
	check(controllerAdmin(voters...), atLeast+"30m", 1, `(?s)stays at 3\.7-IV0.*node [23] does not support`)
	check(broker, "kfeatures upgrade --latest", 0, "metadata.version was upgraded to 27")
	check(controllerAdmin(voters...), "kstorage status --voters 3 --wait", 0, "Healthy")

	stopServers(t, standbys...)
	startAll(t, newKafka, voters[1:]...)
	upgraded := runThrough(t, broker, guideLine)
	if upgraded.exit != 0 || strings.Contains(upgraded.stdout, "left out") {
		t.Errorf("after the roll: %v", upgraded)
	}
}

// rollAndUpgrade restarts three combined nodes of Kafka 4.1. It upgrades the levels without a wait for the last node,
// which still has its old registrations as a controller and as a broker.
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
		runThrough(t, way, "kfeatures upgrade --latest --at-least 4.4 --wait --timeout 30m").require(t, 1, "node 3 does not")
	}

	stopServers(t, c.servers[3])
	// The real upgrade may come before a dry run has ended.
	const possible = `metadata.version can be upgraded to 33|nothing to upgrade: metadata.version stays at 4\.4-IV2`
	const reported = `(?s)version was upgraded to 33.*, 3 at `
	expected := map[*process]string{
		startWaiting(t, controllers, "upgrade --latest --at-least 4.4 --wait"):  reported,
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
