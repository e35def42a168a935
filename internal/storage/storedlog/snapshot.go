package storedlog

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"

	"kstorage/features"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
)

// Snapshot is the metadata of a cluster at one offset.
type Snapshot struct {
	Header snapshot.Header
	Image  *metadata.Image
}

// ReadSnapshot loads a backup, or the snapshot of a node, which may lack the cluster id. It does not seek, so in may be
// a pipe. file is its name for errors, which are those of metadata.Loader.LoadSnapshot.
func ReadSnapshot(in io.Reader, file string) (Snapshot, error) { return readSnapshot(in, file, nil) }

func readSnapshot(in io.Reader, file string, inspect func(value []byte)) (Snapshot, error) {
	loader := metadata.NewLoader(metadata.SnapshotPolicy{}, 0)
	loader.Inspect = inspect
	// Only the name of a snapshot has its offset. Any offset will do but 0, with which the loader ignores the file.
	header, err := LoadSnapshot(loader, in, file, raft.SnapshotID{EndOffset: 1})
	if err != nil {
		return Snapshot{}, err
	}
	header.ClusterID = cmp.Or(header.ClusterID, loader.Image().ClusterID())
	return Snapshot{header, loader.Image()}, nil
}

// LoadSnapshot is loader.LoadSnapshot, and also returns the header.
func LoadSnapshot(loader *metadata.Loader, in io.Reader, file string, id raft.SnapshotID) (snapshot.Header, error) {
	var first bytes.Buffer
	// Without the limit, the reader would scan zero bytes to their end, and first would keep them all.
	reader, err := snapshot.NewReader(io.TeeReader(io.LimitReader(in, 2*record.MaxReadBytes), &first), file)
	if err != nil {
		return snapshot.Header{}, err
	}
	return reader.Header, loader.LoadSnapshot(io.MultiReader(&first, in), file, id, 0)
}

// Errors of Snapshot.Check.
var (
	ErrNoMetadata = errors.New("it has no metadata of a running cluster")
	ErrMigration  = errors.New("the cluster has not finished its migration from ZooKeeper")
)

// Check returns an error if the state of the cluster does not allow a restore.
func (s Snapshot) Check() error {
	switch {
	case s.Header.LeaderEpoch == 0 || s.Image.MetadataVersion() == 0:
		return ErrNoMetadata
	case s.Image.CheckMigration() != nil:
		return ErrMigration
	}
	return nil
}

// Backup is a file from which a new cluster can be restored.
type Backup struct {
	Snapshot
	Counts map[*record.Message]int // of the records in the file
}

// maxAtomicRecords is how many records Kafka's leader writes at once, if the metadata.version has no transactions.
const maxAtomicRecords = 10_000

// ReadBackup loads a file for format --restore and for check. It refuses the file if no options could restore it.
// Beside an error, Image is set if the file could be loaded.
func ReadBackup(in *Input, progress Progress) (b Backup, err error) {
	if compressed := compressionOf(in.Reader, wantedBackup); compressed != nil {
		return b, compressed
	}
	defer progress.Show("")
	loaded := progress.start("Loading the backup", in.sizeBytes)
	b.Counts = map[*record.Message]int{}
	var tooNew error // the loader accepts a newer version, but a restore would write the record in an older one
	b.Snapshot, err = readSnapshot(loaded.count(in), in.Name, func(value []byte) {
		m, version := record.Peek(value)
		b.Counts[m]++
		if version > uint64(m.Latest) {
			reason := fmt.Sprintf("this release does not know version %d of %s", version, m.Name)
			tooNew = &InputError{Reason: reason, Fix: metadata.FixNewer}
		}
	})
	if err != nil {
		return b, err
	}
	if unsupported := metadata.UnsupportedServer(b.Image.FinalizedFeatures()); unsupported != nil {
		return b, &InputError{Reason: unsupported.What, Fix: unsupported.Fix}
	}
	if err := cmp.Or(tooNew, b.Check()); err != nil {
		return b, err
	}
	records := len(b.Image.FinalizedFeatures()) + 1 // and the next producer id
	for _, m := range []*record.Message{
		record.TopicMessage, record.PartitionMessage, record.ConfigMessage, record.AccessControlEntryMessage,
		record.UserScramCredentialMessage, record.ClientQuotaMessage, record.DelegationTokenMessage,
	} {
		records += b.Counts[m]
	}
	if level := b.Image.MetadataVersion(); !level.SupportsMetadataTransactions() && records > maxAtomicRecords {
		return b, fmt.Errorf("it has %d records, but metadata.version %s has no metadata transactions, "+
			"so a new cluster can begin with at most %d", records, level, maxAtomicRecords)
	}
	if _, err := features.Resolve(features.Choice{Features: b.Levels(), Unstable: true}); err != nil {
		return b, &LevelsError{err}
	}
	return b, nil
}

// LevelsError has the errors of features.Resolve for the levels in a backup.
type LevelsError struct{ Err error }

func (e *LevelsError) Error() string { return e.Err.Error() }

// Levels returns the level of each feature, including those at 0. kraft.version is not in the metadata.
func (s Snapshot) Levels() (levels []features.Level) {
	for _, f := range features.All() {
		if f.Name() != features.KRaftVersionName {
			levels = append(levels, features.Level{Name: f.Name()})
		}
	}
	return append(levels, s.Image.FinalizedFeatures()...)
}
