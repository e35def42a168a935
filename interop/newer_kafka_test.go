//go:build interop

package interop

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"kstorage/interop/sweep"
)

// newerLog is what the metadata log of a newer Kafka has, in addition to an unknown level and an unknown feature.
type newerLog struct {
	widerRecord string // the type of record that has one more plain field
	newVersion  bool   // of that record
	newType     bool   // another record has an unknown type
}

// kafka returns the newest Kafka with two replaced classes, so that it writes such a log, and refuses tag 0.
func (f newerLog) kafka(t *testing.T) *release {
	t.Helper()
	classes := t.TempDir()
	const serde = "java/org/apache/kafka/metadata/MetadataRecordSerde.java"
	if err := lab.kafka.jvm.Compile(classes, serde, refusesTagZero); err != nil {
		t.Fatal(err)
	}
	writeFile(t, filepath.Join(classes, "future.properties"),
		fmt.Sprintf("wider.record=%s\nnew.version=%t\nnew.type=%t\n", f.widerRecord, f.newVersion, f.newType))
	return &release{version: "of the future", jvm: lab.kafka.jvm.WithOverrides(classes)}
}

// TestNewerKafka leaves `format --auto` in the start line of a cluster whose Kafka is newer than kstorage.
func TestNewerKafka(t *testing.T) {
	t.Parallel()
	t.Run("type and field", newerLog{widerRecord: "PARTITION_CHANGE_RECORD", newVersion: true, newType: true}.test)
	// Without the unknown type, the field alone must make a broker with an empty disk wait.
	for name, f := range map[string]newerLog{
		"field of a change":       {widerRecord: "PARTITION_CHANGE_RECORD", newVersion: true},
		"field in an old version": {widerRecord: "PARTITION_CHANGE_RECORD"},
		"field of a partition":    {widerRecord: "PARTITION_RECORD", newVersion: true},
	} {
		t.Run(name, func(t *testing.T) {
			sweep.Only(t)
			f.test(t)
		})
	}
}

func (f newerLog) test(t *testing.T) {
	newer := f.kafka(t)
	dir := t.TempDir()
	line := autoKafka(newer)
	controller := quorumOf(t, dir, 1)[0]
	last := newNode(t, dir, 2, "broker", []string{"d1", "d2"}).write(t, bootstrapServers(controller))
	other := newNode(t, dir, 3, "broker", []string{"d1"}).write(t, bootstrapServers(controller))
	byKafka.format(t, controller, "--standalone")
	byKafka.format(t, last)
	byKafka.format(t, other)
	servers := startAll(t, engine{start: newer.start}, controller, last, other)
	c := &brokerCluster{admin: []string{"--bootstrap-server", other.brokerAddress()}}
	c.create(t, "orders", "--replica-assignment 3:2,3:2") // one partition on each disk
	produce(t, other, "orders")
	// Only PartitionChangeRecords show that broker 2 is then the last replica in sync.
	for _, s := range []*server{servers[2], servers[1], servers[0]} {
		stopServers(t, s)
	}
	f.checkDump(t, last)

	autoAlone(t, controller).require(t, 0, "already formatted")
	for _, n := range []*node{last, other} {
		autoAlone(t, n).require(t, 0, "WARNING: .*kstorage")
	}
	startAll(t, line, controller, other)
	added := newNode(t, dir, 4, "broker", []string{"d1"}).write(t, bootstrapServers(controller))
	startAll(t, line, added)

	t.Run("empty data disk", func(t *testing.T) { checkWaitsForUpgrade(t, last, last.dirs[1]) })
	t.Run("empty metadata disk", func(t *testing.T) { checkWaitsForUpgrade(t, last, last.metadata) })
	t.Run("both disks empty", func(t *testing.T) { checkWaitsForUpgrade(t, last, last.dirs...) })

	startAll(t, line, last)
	c.waitPartitions(t, "all replicas in sync", partition.inSync)
	checkRecords(t, added, "orders", 2)
}

// checkDump checks that the log of a node is also unknown to the present Kafka.
func (f newerLog) checkDump(t *testing.T, n *node) {
	t.Helper()
	dump := kafkaTool(t, dumpTool, "--cluster-metadata-decoder", "--files", firstSegment(n))
	dump.require(t, 0, `"featureLevel":99`)
	dump.require(t, 0, `"future.version"`)
	dump.require(t, 0, `skipping\. (Found \d+ byte|Failed to deserialize)`) // the field
	if f.newType {
		dump.require(t, 0, "Unknown metadata id 99")
	}
}

// checkWaitsForUpgrade runs `format --auto` with empty disks under a running leader. Then it puts the disks back.
func checkWaitsForUpgrade(t *testing.T, n *node, disks ...string) {
	for _, dir := range disks {
		defer emptyDisk(t, dir)()
	}
	eventually(t, "a refusal that is based on the leader's log", func() error {
		r := byKstorage.run(t, n, "format", "--auto", "--timeout", "3s")
		if r.exit == 0 {
			t.Fatalf("the broker would start: %v", r)
		}
		if !strings.Contains(r.stderr, "where: the log of the leader") {
			return errors.New(r.String())
		}
		if strings.Contains(r.stderr, "disaster-recovery") {
			t.Errorf("the cluster is healthy: %v", r)
		}
		r.require(t, 1, "upgrade kstorage")
		return nil
	})
}
