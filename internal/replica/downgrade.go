package replica

import (
	"log/slog"

	"kstorage/internal/metadata"
	"kstorage/internal/raft"
	"kstorage/internal/raftlog"
)

// downgrade makes a node's files readable for Kafka after the cluster has left 4.4-KIP1262:
//
//  1. The log is marked, before any snapshot can hide the downgrade from a restarted node.
//  2. meta.properties becomes version 1 in every directory.
//  3. A snapshot is written that ends after the level's record. It has no ClusterIdRecord.
//  4. The log is purged below that snapshot, and the mark is removed.
//
// Each step can be repeated. Steps 2 to 4 wait until the node has caught up, because an upgrade may follow.
type downgrade struct {
	log    *raftlog.Log
	logger *slog.Logger

	offset  raft.Offset // the newest one that must be purged, as far as this process has seen
	purging bool        // the core has been asked
}

// observe is step 1.
func (d *downgrade) observe(image *metadata.Image) error {
	offset, _ := image.Downgrade()
	if offset <= d.offset {
		return nil
	}
	d.offset = offset
	return d.log.SetPurgeDue(true)
}

// needsSnapshot reports whether step 3 is next. newest is the end of the newest snapshot.
func (d *downgrade) needsSnapshot(newest raft.Offset) bool { return newest <= d.offset }

// purge begins step 4.
func (d *downgrade) purge(core Quorum) {
	if !d.purging {
		d.purging = true
		core.Input(raft.Purge{})
	}
}

// purged ends step 4, unless the level went up and down again meanwhile.
func (d *downgrade) purged(logStart raft.Offset) error {
	d.purging = false
	if d.needsSnapshot(logStart) {
		return nil
	}
	if err := d.log.SetPurgeDue(false); err != nil {
		return err
	}
	d.logger.Info("Downgrade finished: Apache Kafka can read the directories of this node", "logStartOffset", logStart)
	return nil
}
