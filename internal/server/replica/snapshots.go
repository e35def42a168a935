package replica

import (
	"errors"
	"log/slog"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/raftlog"
)

// snapshots writes snapshots (KIP-630), one at a time. That happens in the background: a published image never changes.
type snapshots struct {
	log      *raftlog.Log
	host     MetadataHost
	logger   *slog.Logger
	failures *failureLog

	writing bool // a background write is running
	failed  bool // the last attempt has failed, so a snapshot is due whatever the policy says
	retry   backoff
	last    WrittenSnapshot
}

// WrittenSnapshot describes a snapshot that this process has written. The zero value stands for none.
type WrittenSnapshot struct {
	EndOffset  raft.Offset
	SizeBytes  int64
	WallMillis int64
}

// start begins the snapshot id of the loader's image. done runs when it is durable.
func (s *snapshots) start(loader *metadata.Loader, id raft.SnapshotID, done Task) error {
	var quorum raft.Snapshot
	var obsolete error
	if err := s.host.Inspect(func(c *raft.Core) { quorum, obsolete = c.SnapshotHeader(id) }); err != nil {
		return err
	}
	loader.SnapshotTaken(id, s.host.Now())
	s.failed = false
	if obsolete != nil { // a newer one was fetched, for example
		s.logger.Info("Snapshot skipped", "reason", obsolete)
		return nil
	}
	image := loader.Image()
	header := snapshot.Header{
		LeaderEpoch: int32(id.Epoch), AppendTime: s.host.WallMillis(), LastContainedLogTime: image.Timestamp,
		KRaftVersion: quorum.KRaftVersion, Voters: quorum.Voters,
	}
	s.writing = true
	s.host.Background(func() Task {
		written, err := writeSnapshot(s.log, id, header, image)
		return func() error {
			s.writing = false
			if err != nil {
				s.failed = true
				s.retry.fail(s.host.Now())
				return s.failures.snapshot("Cannot write a snapshot, so the metadata log keeps growing", err)
			}
			loader.SetSnapshotSize(written.SizeBytes)
			s.finish(written)
			return done()
		}
	})
	return nil
}

func (s *snapshots) finish(written raft.Snapshot) {
	s.retry, s.last = backoff{}, WrittenSnapshot{written.ID.EndOffset, written.SizeBytes, s.host.WallMillis()}
	s.logger.Info("Snapshot written", "file", s.log.SnapshotPath(written.ID), "bytes", written.SizeBytes)
	s.host.Input(raft.SnapshotCreated{Snapshot: written})
}

func writeSnapshot(
	log *raftlog.Log, id raft.SnapshotID, h snapshot.Header, image *metadata.Image,
) (raft.Snapshot, error) {
	file, err := log.CreateSnapshot(id)
	if err != nil {
		return raft.Snapshot{}, err
	}
	w, err := snapshot.NewWriter(file, h)
	if err == nil {
		err = image.WriteSnapshot(w)
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		return raft.Snapshot{}, errors.Join(err, file.Abort())
	}
	return file.Commit()
}
