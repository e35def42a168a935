package replica

import (
	"slices"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/storage/raftlog"
)

// downgrade makes a node's files readable for Kafka after the cluster has left 4.4-KIP1262:
//
//  1. The log is marked, before any snapshot can hide the downgrade from a restarted node.
//  2. meta.properties becomes version 1 in every directory that is online.
//  3. A snapshot is written that ends after the level's record. It has no ClusterIdRecord.
//  4. The log is purged below that snapshot, and the mark is removed.
//
// Each step can be repeated, and one that fails is. Steps 2 to 4 wait until the node has caught up, because an upgrade
// may follow.
//
// An offline data directory that keeps version 2 holds up no step. Otherwise the log would keep its ClusterIdRecord,
// and as the leader this node would withhold the metadata from Kafka. The directory only delays the node's report.
//
// A controller that was formatted for 4.4-KIP1262 takes the same steps if its cluster has begun at another level. Its
// zero checkpoint still proposes a ClusterIdRecord. That file also has the voters, so only a snapshot can replace it.
type downgrade struct {
	log      *raftlog.Log
	clock    Clock
	failures *failureLog
	progress downgradeLog

	offset          raft.Offset // of the newest downgrade record that this process has seen
	hasProposal     bool        // the zero checkpoint has a ClusterIdRecord, and no step has begun for it
	unmarked        bool        // step 1 is due, or has failed
	staleProperties bool        // step 2 has failed
	purging         bool        // a raft.Purge is outstanding
	retry           backoff
}

// unfinished is View.Downgrading.
func (d *downgrade) unfinished() bool { return d.log.PurgeDue() || d.unmarked || d.staleProperties }

// try runs a step, unless a failure is too recent, and reports whether the step is still to do.
func (d *downgrade) try(step func() error) (open bool, fatal error) {
	if d.retry.waiting() {
		return true, nil
	}
	if err := step(); err != nil {
		d.retry.fail(d.clock.Now())
		return true, d.failures.cleanup("Cannot finish the downgrade", err)
	}
	return false, nil
}

// proposesClusterID reports whether the bootstrap metadata has a ClusterIdRecord.
func proposesClusterID(bootstrap []record.Record) bool {
	return slices.ContainsFunc(bootstrap, func(r record.Record) bool { return r.Message() == record.ClusterIDMessage })
}

// observe is step 1.
func (d *downgrade) observe(image *metadata.Image, canConvert bool) (err error) {
	if offset, _ := image.Downgrade(); offset > d.offset {
		d.offset, d.unmarked = offset, true
	}
	version := image.MetadataVersion()
	if d.hasProposal && canConvert && version.Known() && !version.SupportsClusterID() {
		d.hasProposal = false
		d.unmarked = true
	}
	if d.unmarked {
		d.unmarked, err = d.try(func() error { return d.log.SetPurgeDue(true) })
	}
	return err
}

// rewriteProperties is step 2. awaited reports that the active controller waits for this node's report.
func (d *downgrade) rewriteProperties(storage Storage, awaited bool) (err error) {
	d.staleProperties, err = d.try(storage.DowngradeProperties)
	d.progress.update(storage, d.unfinished(), awaited)
	return err
}

// needsSnapshot reports whether step 3 is next. newest is the end of the newest snapshot.
func (d *downgrade) needsSnapshot(newest raft.Offset) bool { return newest <= d.offset }

// purge begins step 4.
func (d *downgrade) purge(core Quorum) {
	if !d.purging && !d.staleProperties && !d.retry.waiting() {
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
	if open, err := d.try(func() error { return d.log.SetPurgeDue(false) }); open {
		return err
	}
	d.retry = backoff{}
	d.progress.logStart = logStart
	return nil
}
