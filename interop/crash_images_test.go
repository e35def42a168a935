//go:build interop

package interop

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/base/disk"
	"kstorage/internal/storage/storedlog"
	"kstorage/interop/sweep"
	"kstorage/metaprops"
)

var keptImages = flag.String("crash-images", "",
	"a directory that keeps the images of TestCrashImages; if it has images, the test judges those again")

var sweptImages = flag.Int("swept-images", 300, "how many images of each release the sweep of TestCrashImages has")

// TestCrashImages gives `format --auto` the files that a crash of all nodes leaves while topics change. Each node must
// pass while no other node runs, and must wait once it has lost a replica. Both still hold after a failed start.
func TestCrashImages(t *testing.T) {
	t.Parallel()
	count, restarts := 20, 1
	if sweep.Enabled(t) {
		count, restarts = *sweptImages, 5
	}
	for name, r := range map[string]*release{"newest": lab.kafka, "3.9": kafka39(t)} {
		t.Run(name, func(t *testing.T) {
			if name == "3.9" {
				sweep.Only(t)
			}
			images := crashImages(t, r, count)
			t.Run("auto", func(t *testing.T) { judgeImages(t, images) })
			t.Run("failed start", func(t *testing.T) { images[0].failToStart(t, r) })
			t.Run("Kafka", func(t *testing.T) {
				images = slices.DeleteFunc(images, func(s crashImage) bool { return s.hasDuplicate(t) })
				// An image that lacks listed partitions is the closest to one that has lost them.
				slices.SortStableFunc(images, func(a, b crashImage) int { return b.absent - a.absent })
				for _, s := range images[:restarts] {
					t.Run(filepath.Base(s.dir), func(t *testing.T) { s.restart(t, r) })
				}
			})
		})
	}
}

// crashImage is a copy of the files of all nodes, which no test changes.
type crashImage struct {
	dir    string
	proofs proofs
	absent int // the partitions that a node's checkpoints list, and that it has no directory for
}

func crashImages(t *testing.T, r *release, count int) (images []crashImage) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), r.version)
	if *keptImages != "" {
		dir = filepath.Join(*keptImages, r.version)
	}
	if _, err := os.Stat(dir); err != nil {
		captureImages(t, r, dir, count)
	}
	for i := range count {
		s := crashImage{dir: filepath.Join(dir, fmt.Sprintf("%03d", i))}
		if err := json.Unmarshal([]byte(readFile(t, filepath.Join(s.dir, proofsName))), &s.proofs); err != nil {
			t.Fatal(err)
		}
		for _, nodeDir := range glob(t, s.dir, "node*") {
			disks := glob(t, nodeDir, "d?")
			for partition := range checkpointedOffsets(t, disks) {
				if diskWith(disks, partition) == "" {
					s.absent++
				}
			}
		}
		images = append(images, s)
	}
	return images
}

func judgeImages(t *testing.T, images []crashImage) {
	var absent, deleted, emptied, deletedLater int
	for _, s := range images {
		absent += s.absent
		t.Run(filepath.Base(s.dir), func(t *testing.T) {
			defer s.keepIfFailed(t)
			for _, n := range s.copyNodes(t) {
				if r := autoAlone(t, n); r.exit != 0 {
					t.Errorf("node %d has lost nothing, but does not pass: %v", n.id, r)
				}
				disks := map[string]bool{}
				for _, partition := range s.provenPartitions(t, n) {
					disks[diskWith(n.dirs, partition)] = true
					checkDeletedPartition(t, n, partition)
					deleted++
				}
				for dir := range disks {
					checkEmptiedDisk(t, n, dir)
					emptied++
				}
				imitateFailedStart(t, n)
				deletedLater += s.judgeAfterFailedStart(t, n)
			}
		})
	}
	t.Logf("%d images lack %d listed partitions; the test has deleted %d partitions and emptied %d disks",
		len(images), absent, deleted, emptied)
	t.Logf("after a failed start, it has deleted %d partitions", deletedLater)
	if deleted == 0 || deletedLater == 0 {
		t.Error("no checkpoint lists a partition under its current topic")
	}
}

// keepIfFailed saves the files of an image that has failed, because no later run freezes the nodes at the same moment.
func (s crashImage) keepIfFailed(t *testing.T) {
	t.Helper()
	if !t.Failed() {
		return
	}
	dir, err := os.MkdirTemp("", "crash-image-")
	if err != nil {
		t.Fatal(err)
	}
	copyInto(t, dir, s.dir)
	t.Logf("the files of the image are in %s", dir)
}

// copyNodes returns nodes with a copy of the image's files, and with new addresses.
func (s crashImage) copyNodes(t *testing.T, settings ...string) []*node {
	t.Helper()
	dir := t.TempDir()
	copyInto(t, dir, glob(t, s.dir, "node*")...)
	return crashImageNodes(t, dir, settings...)
}

// hasDuplicate reports whether a node was frozen between the two renames that end a move to its other disk. Both disks
// then have the partition under its name, and Kafka itself refuses to start.
func (s crashImage) hasDuplicate(t *testing.T) bool {
	t.Helper()
	for _, nodeDir := range glob(t, s.dir, "node*") {
		seen := map[string]bool{}
		for _, partition := range glob(t, nodeDir, "d?", "*-[0-9]*") {
			name := filepath.Base(partition)
			if seen[name] {
				return true
			}
			seen[name] = true
		}
	}
	return false
}

func (s crashImage) restart(t *testing.T, r *release) {
	// A broker can register only when its former session has expired.
	nodes := s.copyNodes(t, noElections, "broker.session.timeout.ms=4000", "broker.heartbeat.interval.ms=500")
	startAll(t, autoKafka(r), nodes...)
}

// provenPartitions returns the replicated partitions of a node that a checkpoint lists under their current topic.
func (s crashImage) provenPartitions(t *testing.T, n *node) (proven []string) {
	t.Helper()
	listed := checkpointedOffsets(t, n.dirs)
	for partition, reported := range replicatedPartitions(t, n) {
		isProof := func(offset int64) bool { return slices.Contains(s.proofs[replicaKey(n.id, partition)], offset) }
		dir := diskWith(n.dirs, partition)
		if dir == "" || !slices.ContainsFunc(listed[partition], isProof) {
			continue
		}
		// Without the replica, the disks look as if the broker had deleted it, so --auto must pass.
		isReported := metaprops.Load([]string{dir}, dir, nil).Dirs[0].Properties.DirectoryID == reported
		if !isReported && len(glob(t, n.dir(), "d?", partition+".*-delete")) > 0 {
			continue
		}
		proven = append(proven, partition)
	}
	slices.Sort(proven)
	return proven
}

// replicatedPartitions returns the partitions that have several replicas at the end of a node's metadata log, each with
// the directory that the node has reported for it.
func replicatedPartitions(t *testing.T, n *node) map[string]metaprops.DirectoryID {
	t.Helper()
	log, err := storedlog.Read(disk.OS, n.metadata)
	if err != nil || log.Image == nil {
		t.Fatalf("the metadata log of node %d: %v, %+v", n.id, err, log)
	}
	directories := map[string]metaprops.DirectoryID{}
	for topic := range log.Image.AllTopics() {
		for p := range log.Image.Partitions(topic.ID) {
			if p.Replicas.Len() > 1 {
				directories[fmt.Sprintf("%s-%d", topic.Name, p.ID)] = metaprops.DirectoryID(p.Directory(int32(n.id)))
			}
		}
	}
	return directories
}

// checkpointedOffsets returns the high watermarks by partition. Both disks list a partition that is being moved.
func checkpointedOffsets(t *testing.T, disks []string) map[string][]int64 {
	t.Helper()
	offsets := map[string][]int64{}
	for _, dir := range disks {
		for line := range strings.Lines(readFile(t, filepath.Join(dir, "replication-offset-checkpoint"))) {
			if words := strings.Fields(line); len(words) == 3 {
				partition := words[0] + "-" + words[1]
				offsets[partition] = append(offsets[partition], number(t, words[2]))
			}
		}
	}
	return offsets
}

// diskWith returns the disk that has the directory of a partition, or "".
func diskWith(disks []string, partition string) string {
	for _, dir := range disks {
		if _, err := os.Stat(filepath.Join(dir, partition)); err == nil {
			return dir
		}
	}
	return ""
}

// autoAlone runs `format --auto` on a node whose peers do not run. A node that needs no network needs no time to wait.
func autoAlone(t *testing.T, n *node) result {
	t.Helper()
	return byKstorage.run(t, n, "format", "--auto", "--timeout", "1ms")
}

// checkDeletedPartition also deletes an unfinished copy on the other disk. It leaves the -delete directories.
func checkDeletedPartition(t *testing.T, n *node, partition string) {
	t.Helper()
	for _, path := range append(glob(t, n.dir(), "d?", partition), glob(t, n.dir(), "d?", partition+".*-future")...) {
		defer hide(t, path)()
	}
	if r := autoAlone(t, n); r.exit != 1 || !strings.Contains(r.stderr, "lost replicas") {
		t.Errorf("node %d has lost %s, but does not wait: %v", n.id, partition, r)
	}
}

func checkEmptiedDisk(t *testing.T, n *node, dir string) {
	t.Helper()
	defer emptyDisk(t, dir)()
	if r := autoAlone(t, n); r.exit != 1 || !strings.Contains(r.stderr, "it waits for a leader") {
		t.Errorf("node %d has an empty %s, but does not wait: %v", n.id, filepath.Base(dir), r)
	}
}

func emptyDisk(t *testing.T, dir string) (restore func()) {
	t.Helper()
	restore = hide(t, dir)
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	return restore
}

// hide moves a directory away. restore puts it back, in place of whatever is there by then.
func hide(t *testing.T, path string) (restore func()) {
	t.Helper()
	hidden := filepath.Join(t.TempDir(), "hidden")
	if err := os.Rename(path, hidden); err != nil {
		t.Fatal(err)
	}
	return func() {
		if err := errors.Join(os.RemoveAll(path), os.Rename(hidden, path)); err != nil {
			t.Fatal(err)
		}
	}
}

func glob(t *testing.T, pattern ...string) []string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(pattern...))
	if err != nil {
		t.Fatal(err)
	}
	return paths
}
