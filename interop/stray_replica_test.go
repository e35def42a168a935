//go:build interop

package interop

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestReplicaOnKstorageNode lets a combined Kafka node assign a replica to a combined kstorage node, at a level without
// cordoning. The operator follows the warning, and then tries kstorage on the directories of the Kafka node.
func TestReplicaOnKstorageNode(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	old := newNode(t, dir, 1, "broker,controller", []string{"d1"})
	quorum := bootstrapServers(old)
	added := newNode(t, dir, 2, "broker,controller", []string{"d1"}).write(t, quorum)
	byKstorage.format(t, old.write(t, quorum), "--standalone", "--release-version", "4.2")
	byKstorage.format(t, added, "--no-initial-controllers", "--release-version", "4.2")
	kafka := startAll(t, ofKafka, old)
	ours := startAll(t, ofKstorage, added)[0]

	c := &brokerCluster{admin: []string{"--bootstrap-server", old.brokerAddress()}}
	c.tool(t, topicTool, "--create --topic orders --partitions 1 --replication-factor 2")
	const warning = "broker 2 has replicas of 1 partition, .* stays fenced"
	ours.wait(t, warning)
	stopServers(t, ours)
	dryRun := runThrough(t, nil, "kstorage start --dry-run --config "+added.config)
	dryRun.require(t, 0, warning)
	ours = startKstorage(t, added)
	ours.wait(t, warning)
	ours.wait(t, started)

	moves := filepath.Join(dir, "moves.json")
	writeFile(t, moves, `{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[1]}]}`)
	c.tool(t, partitionsTool, "--execute --reassignment-json-file "+moves)
	c.waitPartitions(t, "no replica on node 2", func(p partition) bool { return !slices.Contains(p.replicas, "2") })
	stopServers(t, ours)
	startAll(t, ofKstorage, added.withoutBrokerRole().write(t, quorum))
	unregister := regexp.MustCompile(`then run: (.*)`).FindStringSubmatch(dryRun.stderr)[1]
	runThrough(t, nil, unregister).require(t, 0, "^Unregistered broker 2\n")
	runThrough(t, controllerAdmin(old), "kstorage status --partitions --wait").require(t, 0, "Healthy")

	const refusal = "a log directory has a partition of a topic"
	runThrough(t, nil, "kstorage start --dry-run --config "+old.config).require(t, 1, refusal)
	stopServers(t, kafka...)
	if log := startKstorage(t, old).endsByItself(t); !strings.Contains(log, refusal) {
		t.Errorf("want %q:\n%s", refusal, log)
	}
}
