package node

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/internal/kraft/record"
)

// The log is from a combined node of Kafka 3.9.1, after kafka-topics --create --topic small with segment.bytes=1000 and
// with settings that are no obstacle: segment.index.bytes, cleanup.policy, and two that Kafka 4 has removed.
func TestCheckReportsAllObstaclesInTheMetadata(t *testing.T) {
	log, err := os.ReadFile("testdata/kafka-3.9.1.log")
	if err != nil {
		t.Fatal(err)
	}
	const endOffset, dualWrite = 18, 1
	log = record.AppendBatch(log, record.BatchHeader{BaseOffset: endOffset, LeaderEpoch: 1},
		record.Entry{Value: []byte{record.FrameVersion, byte(record.ZkMigrationStateMessage.Key), 0, dualWrite, 0}})
	dir := t.TempDir()
	if err := os.CopyFS(dir, fstest.MapFS{
		"meta.properties": {Data: []byte("version=1\nnode.id=1\ncluster.id=Wq9rPWnzQ4uv0sRyMKXc1w\n")},
		"__cluster_metadata-0/00000000000000000000.log": {Data: log},
		"small-0/00000000000000000000.log":              {},
	}); err != nil {
		t.Fatal(err)
	}
	c, err := config.Load("../../../examples/standalone.properties", nil, "log.dirs="+dir)
	if err != nil {
		t.Fatal(err)
	}
	_, err = Check(c, func() string { return "localhost" })
	want := []string{
		"has a partition", "controller.quorum.voters is missing", "ZooKeeper", "replicas of 1 partition,", "segment.bytes",
	}
	got := problem.All(err)
	if len(got) != len(want) {
		t.Fatalf("got %v, want %q", err, want)
	}
	for i := range want {
		if !strings.Contains(got[i].Error(), want[i]) {
			t.Errorf("got %v, want %s", got[i], want[i])
		}
	}
}
