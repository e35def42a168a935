package node

import (
	"bytes"
	"iter"
	"strings"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/internal/disk"
	"kstorage/internal/metadata"
	"kstorage/internal/record"
	"kstorage/internal/snapshot"
)

// withoutZooKeeper is 4.0-IV0. No release that migrates from ZooKeeper has it as a stable level.
const withoutZooKeeper features.MetadataVersion = 22

// checkMigration refuses a metadata directory whose log ends in an unfinished migration from ZooKeeper. It writes
// nothing, and does not build the whole image. It skips what it cannot read: the recovery of the log reports that.
func checkMigration(fsys disk.FS, metadataDir string) error {
	dir := disk.Join(metadataDir, checkpoint.MetadataDir)
	newest, segments := listLog(fsys, dir)
	image := metadata.NewImage()
	for b := range metadataBatches(fsys, disk.Join(dir, newest.String())) {
		replayOnly(image, b, record.FeatureLevel)
		replayOnly(image, b, record.ZkMigrationState)
		break // a snapshot begins with these records
	}
	if newest.EndOffset > 0 && image.MetadataVersion().Includes(withoutZooKeeper) {
		return image.CheckMigration()
	}
	for _, name := range segments {
		for b := range metadataBatches(fsys, disk.Join(dir, name)) {
			if b.BaseOffset >= newest.EndOffset {
				replayOnly(image, b, record.ZkMigrationState)
			}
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

// replayOnly replays the records of one type, whose key is below 128, without decoding the others.
func replayOnly(image *metadata.Image, b *record.Batch, m *record.Message) {
	prefix := []byte{record.FrameVersion, byte(m.Key)}
	for e, err := range b.Entries() {
		if err != nil || !bytes.HasPrefix(e.Value, prefix) {
			continue
		}
		if r, err := record.Decode(e.Value); err != nil || image.Replay(r, 0) != nil {
			return
		}
	}
}
