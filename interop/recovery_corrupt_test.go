//go:build interop

package interop

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"kstorage/internal/kraft/record"
	"kstorage/interop/sweep"
)

// TestRecoveryAfterSnapshot corrupts a batch that the newest snapshot of a lone Kafka node covers. The node's only
// segment also has a topic that is newer than the snapshot, and the recovery must keep that topic.
func TestRecoveryAfterSnapshot(t *testing.T) {
	sweep.Only(t)
	t.Parallel()
	n := newNode(t, t.TempDir(), 1, "broker,controller", []string{"d1"},
		"metadata.log.max.record.bytes.between.snapshots=100", "broker.session.timeout.ms=3000",
		"broker.heartbeat.interval.ms=500")
	byKstorage.format(t, n.write(t, bootstrapServers(n)), "--standalone")
	c := &brokerCluster{servers: map[int]*server{}, admin: []string{"--bootstrap-server", n.brokerAddress()}}
	c.start(t, ofKafka, n)
	c.create(t, "older", "--partitions 2 --replication-factor 1")
	produce(t, n, "older")
	eventually(t, "a snapshot after the zero checkpoint", func() error {
		if len(snapshotsOf(t, n)) < 2 {
			return errors.New("there is none")
		}
		return nil
	})
	stopServers(t, c.servers[1])

	n.properties = append(n.properties, "metadata.log.max.record.bytes.between.snapshots=20000000")
	c.start(t, ofKafka, n.write(t, bootstrapServers(n)))
	snapshots := snapshotsOf(t, n)
	c.create(t, "newer", "--partitions 2 --replication-factor 1")
	produce(t, n, "newer")
	stopServers(t, c.servers[1])
	if now := snapshotsOf(t, n); !slices.Equal(now, snapshots) {
		t.Fatalf("a snapshot may have the newer topic: %q", now)
	}

	segment := filepath.Join(n.metadataDir(), "00000000000000000000.log")
	data := []byte(readFile(t, segment))
	data[record.PeekBatch(data).Size+record.HeaderBytes]++ // in the second batch
	if err := os.WriteFile(segment, data, 0o600); err != nil {
		t.Fatal(err)
	}
	byKstorage.run(t, n, "format", "--auto").require(t, 1, "corrupt")
	recoverOn(t, n, 1, "the metadata log of this node is corrupt")

	corrupt := t.TempDir()
	shellIn(t, n.metadata, fmt.Sprintf("mv __cluster_metadata-0 '%s' && cp meta.properties '%[1]s'", corrupt))
	recoverOn(t, n, 0, "Topics: 2, partitions: 4.", "--from", corrupt, "--cluster-id", clusterID)
	c.start(t, ofKafka, n)
	checkRecords(t, n, "older", 2)
	checkRecords(t, n, "newer", 2)
}
