//go:build interop

package interop

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/testing/shipped"
	"kstorage/interop/sweep"
)

// secondCluster is Kafka's file with other ports. It still has the shipped controller.quorum.bootstrap.servers.
var secondCluster = shipped.Server.With(
	"listeners=PLAINTEXT://:9192,CONTROLLER://:9193",
	"advertised.listeners=PLAINTEXT://localhost:9192,CONTROLLER://localhost:9193")

// nodeOfShippedFile writes an edited copy of one of Kafka's files for node 1.
func nodeOfShippedFile(t *testing.T, file shipped.File) *node {
	dir := t.TempDir()
	data := filepath.Join(dir, "data")
	n := &node{id: 1, controller: true, dirs: []string{data}, metadata: data}
	n.config = filepath.Join(dir, "server.properties")
	n.properties = file.With("log.dirs="+data, "log.cleaner.dedupe.buffer.size=10000000")
	return n.write(t, "")
}

// TestSecondClusterOnOneMachine requires that --config stays in the node's cluster, although the node's list leads to
// the first one.
func TestSecondClusterOnOneMachine(t *testing.T) {
	t.Parallel()
	sweep.Only(t)
	requireMachines(t)
	const (
		firstID  = "Zmlyc3QgY2x1c3RlciBpZA"
		secondID = "b3RoZXIgY2x1c3RlciBpZA"
		oldLevel = "3.9-IV0"
	)
	m := newMachine(t, "")
	features := func(n *node, args ...string) result {
		return runCommand(t, "nsenter", "", nil, slices.Concat(m.enter(lab.kfeatures, "--config", n.config), args)...)
	}
	start := func(n *node, id string) *server {
		if r := m.kstorage(t, n, "format", "--standalone", "-t", id, "--release-version", oldLevel); r.exit != 0 {
			t.Fatal(r)
		}
		return m.startKafka(t, n)
	}
	isOld := func(r result) bool { return strings.Contains(r.stdout, "FinalizedVersionLevel: "+oldLevel) }
	first := nodeOfShippedFile(t, shipped.Controller)
	second := nodeOfShippedFile(t, secondCluster)
	firstServer := start(first, firstID)
	secondServer := start(second, secondID)
	firstServer.wait(t, started)
	secondServer.wait(t, started)

	requireYes(t, m.kstorage(t, second, "status", "--wait", "--timeout", "2m"))
	if r := m.kstorage(t, second, "quorum", "describe", "--status"); !strings.Contains(r.stdout, secondID) {
		t.Errorf("want the second cluster: %s", r)
	}
	if r := features(second, "upgrade", "--latest", "--wait", "--timeout", "2m"); r.exit != 0 {
		t.Error(r)
	}
	if r := features(second, "describe"); r.exit != 0 || isOld(r) {
		t.Errorf("the second cluster is not upgraded: %s", r)
	}

	stopServers(t, secondServer)
	for _, r := range []result{
		features(second, "upgrade", "--latest"),
		m.kstorage(t, second, "status"),
		m.kstorage(t, second, "quorum", "describe", "--status"),
		m.kstorage(t, second, "unregister", "7"),
		m.kstorage(t, second, "backup", "--output", filepath.Join(t.TempDir(), "backup")),
		m.kstorage(t, second, "elect", "--timeout", "5s"),
	} {
		t.Log(r)
		if r.exit != 1 || !strings.Contains(r.stderr, "localhost:9093 belongs to the cluster "+firstID) {
			t.Errorf("want a refusal that names the first cluster: %s", r)
		}
	}
	if r := features(second, "describe", "--bootstrap-controller", "localhost:9093"); !isOld(r) {
		t.Errorf("want the first cluster, at its old level: %s", r)
	}
}

// TestAdviceForLoneController pastes the line that --auto prints for a controller with the shipped list and another
// port, and requires that Kafka then starts.
func TestAdviceForLoneController(t *testing.T) {
	t.Parallel()
	sweep.Only(t)
	requireMachines(t)
	m := newMachine(t, "")
	n := nodeOfShippedFile(t, secondCluster)
	auto := []string{"format", "--auto", "--kafka-version", lab.kafka.version}
	r := m.kstorage(t, n, append(auto, "--timeout", "3s")...)
	advice := regexp.MustCompile(`if this node is the only one, set (\S+)`).FindStringSubmatch(r.stderr)
	if r.exit != 1 || advice == nil {
		t.Fatalf("want advice about the list: %s", r)
	}
	t.Log(r)
	n.properties = shipped.File(n.properties).With(advice[1])
	requireYes(t, m.kstorage(t, n.write(t, ""), auto...))
	m.startKafka(t, n).wait(t, started)
	requireYes(t, m.kstorage(t, n, "status", "--wait", "--timeout", "2m"))
}
