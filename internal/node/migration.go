package node

import (
	"bytes"
	"errors"
	"iter"
	"strings"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/internal/disk"
	"kstorage/internal/metadata"
	"kstorage/internal/record"
	"kstorage/internal/snapshot"
	"kstorage/internal/storedlog"
)

// withoutZooKeeper is 4.0-IV0. No release that migrates from ZooKeeper has it as a stable level.
const withoutZooKeeper features.MetadataVersion = 22

// checkMigration refuses a metadata directory that only Kafka 3.x can run: its log ends in an unfinished migration from
// ZooKeeper, or has no metadata.version. It writes nothing, and builds the whole image only for a log without feature
// levels. It skips what it cannot read: the recovery of the log reports that.
func checkMigration(fsys disk.FS, metadataDir string) error {
	dir := disk.Join(metadataDir, checkpoint.MetadataDir)
	newest, segments := listLog(fsys, dir)
	image := metadata.NewImage()
	hasRecords, hasLevels := false, false
	if newest.EndOffset > 0 { // the zero checkpoint is only a proposal
		for b := range metadataBatches(fsys, disk.Join(dir, newest.String())) {
			hasRecords, hasLevels = true, replayOnly(image, b, record.FeatureLevel)
			replayOnly(image, b, record.ZkMigrationState)
			break // a snapshot begins with these records
		}
	}
	if image.MetadataVersion().Includes(withoutZooKeeper) {
		return image.CheckMigration()
	}
	for _, name := range segments {
		for b := range metadataBatches(fsys, disk.Join(dir, name)) {
			if b.BaseOffset >= newest.EndOffset {
				hasRecords, hasLevels = true, hasLevels || replayOnly(image, b, record.FeatureLevel)
				replayOnly(image, b, record.ZkMigrationState)
			}
		}
	}
	if hasRecords && !hasLevels {
		if c, err := storedlog.Read(fsys, metadataDir); err == nil && !c.Corrupt && c.ReplayErr == nil {
			return errors.Join(c.Image.CheckVersion(), c.Image.CheckMigration())
		}
	}
	return image.CheckMigration()
}

// listLog returns the newest snapshot and the segments that may have later records.
func listLog(fsys disk.FS, dir string) (newest snapshot.ID, segments []string) {
	entries, _ := fsys.ReadDir(dir) // sorted, and names begin with offsets
	for _, e := range entries {
		if id, ok := snapshot.ParseName(e.Name()); ok {
			newest, segments = id, segments[max(len(segments)-1, 0):]
		} else if strings.HasSuffix(e.Name(), ".log") {
			segments = append(segments, e.Name())
		}
	}
	return newest, segments
}

// metadataBatches yields the batches of a file up to the first error, without control batches.
func metadataBatches(fsys disk.FS, path string) iter.Seq[*record.Batch] {
	return func(yield func(*record.Batch) bool) {
		f, err := fsys.Open(path)
		if err != nil {
			return
		}
		defer f.Close()
		for in := record.NewBatchReader(f); ; {
			if b, err := in.Next(); err != nil || !b.Control && !yield(b) {
				return
			}
		}
	}
}

// replayOnly replays the records of one type, whose key is below 128, without decoding the others. It reports whether
// the batch has one.
func replayOnly(image *metadata.Image, b *record.Batch, m *record.Message) (found bool) {
	prefix := []byte{record.FrameVersion, byte(m.Key)}
	for e, err := range b.Entries() {
		if err != nil || !bytes.HasPrefix(e.Value, prefix) {
			continue
		}
		found = true
		if r, err := record.Decode(e.Value); err != nil || image.Replay(r, 0) != nil {
			break
		}
	}
	return found
}
