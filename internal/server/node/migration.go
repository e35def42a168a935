package node

import (
	"errors"
	"fmt"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/storage/storedlog"
)

// checkMigration refuses a metadata directory that only Kafka 3.x can run: its log ends in an unfinished migration from
// ZooKeeper, or has no metadata.version. It writes nothing, and builds the whole image only for a log without feature
// levels. It skips what it cannot read: the recovery of the log reports that.
func checkMigration(fsys disk.FS, metadataDir string) error {
	files, _ := storedlog.List(fsys, disk.Join(metadataDir, checkpoint.MetadataDir))
	image, hasLevels := storedlog.ReadLevels(fsys, files)
	if !hasLevels && storedlog.HasMetadata(fsys, files) {
		if c, err := storedlog.Read(fsys, metadataDir); err == nil && c.Image != nil {
			return errors.Join(c.Image.CheckVersion(), c.Image.CheckMigration())
		}
	}
	return image.CheckMigration()
}

// checkFirstRecords is for a controller that is configured for a migration from ZooKeeper, and has no metadata yet. As
// the leader it would stop. That is certain for the only voter, which is refused before it writes a file. Any other
// controller may find a leader, and gets a warning.
func checkFirstRecords(fsys disk.FS, s *settings) (warnings []string, err error) {
	if s.NoBootstrap == nil {
		return nil, nil
	}
	files, _ := storedlog.List(fsys, disk.Join(s.MetadataDir, checkpoint.MetadataDir)) // the recovery reports an error
	if storedlog.HasMetadata(fsys, files) {
		return nil, nil
	}
	if s.isOnlyVoter(fsys, files) {
		return nil, s.NoBootstrap
	}
	return []string{fmt.Sprintf("node %d is configured for a migration from ZooKeeper, so it stops if it leads a new "+
		"cluster. Only Kafka 3.9 can run a controller during a migration", s.NodeID)}, nil
}

// isOnlyVoter reports whether no other node can lead, by the files of the metadata log or else by the settings.
func (s *settings) isOnlyVoter(fsys disk.FS, files storedlog.Files) bool {
	voters := storedlog.NewestVoters(fsys, files)
	if voters == nil {
		voters = s.StaticVoters
	}
	return len(voters) == 1 && voters[0].Key.NodeID == raft.NodeID(s.NodeID)
}
