//go:build interop

package interop

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"kstorage/internal/kraft/metadata"
	"kstorage/metaprops"
)

const (
	recoveryPointsName = "recovery-point-offset-checkpoint"
	noRecoveryPoints   = "0\n0\n"
)

// imitateFailedStart spares each node of each image a JVM. failToStart checks that Kafka does the same.
func imitateFailedStart(t *testing.T, n *node) {
	t.Helper()
	for _, dir := range n.dirs {
		writeFile(t, filepath.Join(dir, recoveryPointsName), noRecoveryPoints)
	}
}

// failToStart starts one node without its quorum, until Kafka gives up.
func (s crashImage) failToStart(t *testing.T, r *release) {
	n := s.copyNodes(t, "initial.broker.registration.timeout.ms=1000")[0]
	before := map[string]time.Time{}
	for _, dir := range n.dirs {
		before[dir] = highWatermarksTime(t, dir)
	}
	kafka := r.start(t, n)
	kafka.mayEnd.Store(true)
	kafka.waitEnd(t)
	for _, dir := range n.dirs {
		if text := readFile(t, filepath.Join(dir, recoveryPointsName)); text != noRecoveryPoints {
			t.Errorf("%s has the recovery points %q", dir, text)
		}
		if !highWatermarksTime(t, dir).Equal(before[dir]) {
			t.Errorf("Kafka has rewritten the high watermarks of %s", dir)
		}
	}
	s.judgeAfterFailedStart(t, n)
}

func highWatermarksTime(t *testing.T, dir string) time.Time {
	t.Helper()
	info, err := os.Stat(filepath.Join(dir, "replication-offset-checkpoint"))
	if err != nil {
		t.Fatal(err)
	}
	return info.ModTime()
}

// judgeAfterFailedStart returns the number of partitions whose loss it has tried.
func (s crashImage) judgeAfterFailedStart(t *testing.T, n *node) (deleted int) {
	t.Helper()
	if r := autoAlone(t, n); r.exit != 0 {
		t.Errorf("node %d has only failed to start, but does not pass: %v", n.id, r)
	}
	reported := replicatedPartitions(t, n)
	for _, partition := range s.provenPartitions(t, n) {
		// Until the report, only the recovery points distinguish a replica from its predecessor of a moment ago.
		if reported[partition] != metaprops.DirectoryID(metadata.UnassignedDirectory) {
			checkDeletedPartition(t, n, partition)
			deleted++
		}
	}
	return deleted
}
