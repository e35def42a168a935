//go:build interop

package interop

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestAdviceKeepsTopics follows the fixes for lost and corrupt metadata in a static quorum with default settings.
// Before each fault, a Kafka broker gets a new topic. In the end it has all of them.
func TestAdviceKeepsTopics(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	voters := quorumOf(t, root, 3)
	first, broker := voters[0], newNode(t, root, 4, "broker", []string{"d1"})
	c := &brokerCluster{servers: map[int]*server{}, admin: []string{"--bootstrap-server", broker.brokerAddress()}}
	byKstorage.format(t, first.write(t, staticVoters(first)))
	c.start(t, ofKstorage, first)
	broker.write(t, staticVoters(voters...))
	if r := byKstorage.run(t, broker, "format", "--cluster-id-from-quorum"); r.exit != 0 {
		t.Fatal(r)
	}
	c.start(t, ofKafka, broker)
	var topics []string
	addTopic := func() {
		topic := fmt.Sprint("t", len(topics))
		c.create(t, topic, "--partitions 2 --replication-factor 1")
		produce(t, broker, topic)
		topics = append(topics, topic)
	}
	recoverFirst := func(args ...string) {
		recoverOn(t, first, 1, "there is no metadata to recover the cluster from")
		// The broker's quorum-state names two voters that have never run, so no copy has their addresses.
		args = slices.Concat(args, from(broker), []string{"--cluster-id", clusterID})
		recoverOn(t, first, 1, "--stopped 2,3", args...)
		recoverOn(t, first, 0, "Recovered.", append(args, "--stopped", "2,3")...)
		c.start(t, ofKstorage, first)
	}

	// The only voter loses its disk, and creates a new cluster. The broker keeps its topics and its metadata log.
	addTopic()
	data, log := topicData(t, broker), readFile(t, firstSegment(broker))
	c.servers[1].kill()
	moveMetadataAside(t, first)
	stray := startKstorage(t, first)
	stray.wait(t, "WARN.*Creating a new cluster")
	stray.wait(t, started)
	c.servers[4].wait(t, "(INCONSISTENT_CLUSTER_ID|UNSUPPORTED_VERSION) in FETCH")
	if clusterIDOf(t, first) == clusterID {
		t.Fatal("the new cluster has the old id")
	}
	if !slices.Equal(topicData(t, broker), data) || !strings.HasPrefix(readFile(t, firstSegment(broker)), log) {
		t.Fatal("the broker has lost data")
	}
	stray.kill()
	recoverOn(t, first, 1, "the nodes that fetch from this address belong to the cluster "+clusterID)
	recoverOn(t, first, 1, "has created a new cluster on an empty disk", from(broker)...)
	moveMetadataAside(t, first)
	recoverFirst()

	// The log of the only voter is corrupt.
	addTopic()
	c.servers[1].kill()
	corruptLog(t, first, "start", "only voter, use kstorage recover")
	aside := moveMetadataAside(t, first)
	byKstorage.format(t, first, "--no-initial-controllers", "--ignore-formatted") // by hand, this time
	recoverFirst("--from", aside)

	// The recovered voter gets the two others. It restarts while they are no majority.
	bringBack := func(n *node) {
		byKstorage.format(t, n.write(t, staticVoters(voters...)))
		c.start(t, ofKstorage, n)
	}
	bringBack(voters[1])
	stopServers(t, c.servers[1])
	c.start(t, ofKstorage, first.write(t, staticVoters(voters...)))
	bringBack(voters[2])

	// The log of one of three is corrupt.
	addTopic()
	stopServers(t, c.servers[3])
	corruptLog(t, voters[2], "start", "docs/replace-a-disk.md")
	waitFollowing(t, voters[:2], voters[:2]...)
	moveMetadataAside(t, voters[2])
	byKstorage.format(t, voters[2])
	c.start(t, ofKstorage, voters[2])
	waitQuorum(t, "three voters", voters, func(q quorumState) bool { return len(q.voters) == 3 })

	// The broker's log is corrupt.
	stopServers(t, c.servers[4])
	corruptLog(t, broker, "check", "docs/replace-a-disk.md")
	moveMetadataAside(t, broker)
	c.start(t, ofKafka, broker)
	for _, topic := range topics {
		checkRecords(t, broker, topic, 2)
	}
}

// corruptLog changes the first batch in the newest segment of a stopped node. The command, start or check, must then
// print fix.
func corruptLog(t *testing.T, n *node, command, fix string) {
	t.Helper()
	segments, err := filepath.Glob(filepath.Join(n.metadataDir(), "*.log"))
	if err != nil {
		t.Fatal(err)
	}
	content := []byte(readFile(t, slices.Max(segments)))
	content[70]++
	writeFile(t, slices.Max(segments), string(content))
	target := "--config=" + n.config
	if command == "check" {
		target = n.metadata
	}
	if r := kstorage(t, n.dir(), nil, command, target); r.exit != 1 || !strings.Contains(r.stderr, fix) {
		t.Fatalf("want %q: %s", fix, r)
	}
}

// moveMetadataAside does what docs/replace-a-disk.md says about a corrupt log, and returns where the files are.
func moveMetadataAside(t *testing.T, n *node) string {
	t.Helper()
	aside, names := t.TempDir(), []string{"__cluster_metadata-0"}
	if n.controller {
		names = append(names, "meta.properties")
	}
	for _, name := range names {
		if err := os.Rename(filepath.Join(n.metadata, name), filepath.Join(aside, name)); err != nil {
			t.Fatal(err)
		}
	}
	return aside
}
