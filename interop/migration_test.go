//go:build interop

package interop

import (
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/record"
	"kstorage/internal/storage/storedlog"
)

// TestUnfinishedMigration puts the states of a migration from ZooKeeper into a log. Kafka 4 ignores them, so it can be
// the leader that serves them.
func TestUnfinishedMigration(t *testing.T) {
	t.Parallel()
	const preMigration, dualWrite, finished = 2, 1, 3
	dir := t.TempDir()
	voter := newNode(t, dir, 1, "controller", []string{"d1"})
	byKstorage.format(t, voter.write(t, bootstrapServers(voter)), "-s", "-r", "3.9")
	s := startKstorage(t, voter)
	s.wait(t, started)
	stopServers(t, s)
	refuses := func(n *node) {
		t.Helper()
		s := startKstorage(t, n)
		s.mayEnd.Store(true)
		if line := s.wait(t, "migration from ZooKeeper|"+started); !strings.Contains(line, "ZooKeeper") {
			t.Fatalf("node %d: %s", n.id, line)
		}
		s.waitEnd(t)
	}
	observer := func(id int, settings ...string) *node {
		n := newNode(t, dir, id, "controller", []string{"d1"}, settings...)
		byKstorage.format(t, n.write(t, bootstrapServers(voter)), "-N")
		return n
	}

	for _, state := range []byte{preMigration, dualWrite} {
		appendMigrationState(t, voter, state)
		before := fileContents(t, voter.metadata)
		if refuses(voter); !maps.Equal(fileContents(t, voter.metadata), before) {
			t.Errorf("state %d: the files have changed", state)
		}
	}
	s = startServer(t, voter)
	s.wait(t, started)
	refuses(observer(2))
	stopServers(t, s)

	appendMigrationState(t, voter, finished)
	startKstorage(t, voter).wait(t, started)
	late := observer(3, append([]string{"controller.quorum.fetch.max.bytes=1"}, manySnapshots...)...)
	startKstorage(t, late).wait(t, started)
	waitSnapshotOfAll(t, late, voter)
	scan := storedlog.Scan{Skip: storedlog.SkipAll, Types: []*record.Message{record.ZkMigrationStateMessage}}
	if len(maps.Collect(scan.Files(disk.OS, slices.Max(snapshots(t, late))))) == 0 {
		t.Error("the snapshot has no ZkMigrationStateRecord")
	}
}

func appendMigrationState(t *testing.T, n *node, state byte) {
	path := filepath.Join(n.metadataDir(), "00000000000000000000.log")
	log := []byte(readFile(t, path))
	var last record.Batch
	for at := 0; at < len(log); at += last.Size {
		var err error
		if last, err = record.DecodeBatch(log[at:]); err != nil {
			t.Fatal(err)
		}
	}
	header := record.BatchHeader{
		BaseOffset: last.LastOffset() + 1, LeaderEpoch: last.LeaderEpoch, Timestamp: last.Timestamp,
	}
	value := []byte{record.FrameVersion, byte(record.ZkMigrationStateMessage.Key), 0, state, 0}
	writeFile(t, path, string(record.AppendBatch(log, header, record.Entry{Value: value})))
}

func fileContents(t *testing.T, dir string) map[string]string {
	files := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			files[path] = readFile(t, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}
