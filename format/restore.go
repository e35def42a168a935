package format

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"kstorage/features"
	"kstorage/internal/base/disk"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/storedlog"
	"kstorage/metaprops"
)

// Restored counts what the first leader writes from the snapshot in Options.Restore, besides the feature levels.
type Restored struct {
	Topics     int `json:"topics"`
	Partitions int `json:"partitions"`
	Configs    int `json:"configurations"` // single settings
	ACLs       int `json:"acls"`
	Users      int `json:"users"`  // with a password; one with two mechanisms counts twice
	Quotas     int `json:"quotas"` // single limits
	Tokens     int `json:"delegationTokens"`
}

const levelsOfSnapshot = "--restore takes the feature levels and users from the snapshot"

// readSnapshot reads the snapshot to restore, and checks that this run may restore it.
func (p *planner) readSnapshot() error {
	o := &p.options
	if o.Restore == "" {
		return nil
	}
	switch formatted := p.ensemble.In(metaprops.Formatted); {
	case o.Controller && o.StaticVoters && !p.bootstrapsQuorum():
		r := refuse(RestoreJoins, "only the first controllers of a dynamic quorum can restore a snapshot")
		r.Hint = "first replace controller.quorum.voters by controller.quorum.bootstrap.servers"
		return r
	case !o.Controller || !p.bootstrapsQuorum():
		return refuse(RestoreJoins, "only the first controllers of a new cluster can restore a snapshot")
	case len(o.Features) > 0 || len(o.Scram) > 0:
		return refuse(RestoreChanged, levelsOfSnapshot)
	case o.Server != nil && !o.Server.ReadsZeroCheckpoint():
		return refuse(RestoreOldServer, "servers of Kafka %v cannot restore a snapshot", o.Server)
	case len(formatted) > 0:
		return refuse(RestoreFormatted, "%s belongs to node %d of a cluster: --restore needs new directories",
			formatted[0].Path, formatted[0].Properties.NodeID)
	}
	b, err := p.loadSnapshot()
	// resolveLevels reports bad levels, in the terms of the options.
	if _, badLevels := errors.AsType[*storedlog.LevelsError](err); err != nil && !badLevels {
		refusal := refuse(BadSnapshot, "cannot restore %s: %s", o.Restore, restoreReason(b, err))
		if unusable, ok := errors.AsType[*storedlog.InputError](err); ok {
			refusal.Hint = unusable.Fix
		} else if metadata.IsNewer(err) {
			refusal.Hint = metadata.FixNewer
		}
		return refusal
	}
	p.snapshot = b.Image
	p.Restored = &Restored{
		Topics:     b.Counts[record.TopicMessage],
		Partitions: b.Counts[record.PartitionMessage],
		Configs:    b.Counts[record.ConfigMessage],
		ACLs:       b.Counts[record.AccessControlEntryMessage],
		Users:      b.Counts[record.UserScramCredentialMessage],
		Quotas:     b.Counts[record.ClientQuotaMessage],
		Tokens:     b.Counts[record.DelegationTokenMessage],
	}
	if err := p.jumpAhead(restoreJump(o.Now().UnixMilli(), b.Header.LastContainedLogTime)); err != nil {
		return err
	}
	if err := p.downgradeSnapshot(); err != nil {
		return err
	}
	return p.checkSnapshot(b.Header.ClusterID)
}

func (p *planner) loadSnapshot() (storedlog.Backup, error) {
	o := &p.options
	if o.RestoreFrom != nil {
		return storedlog.ReadBackup(storedlog.NewInput(o.RestoreFrom, o.Restore), o.RestoreProgress)
	}
	in, err := storedlog.OpenInput(p.disk, o.Restore)
	if err != nil {
		return storedlog.Backup{}, err
	}
	defer in.Close()
	return storedlog.ReadBackup(in, o.RestoreProgress)
}

// restoreReason words an error of storedlog.ReadBackup, without the name of the file.
func restoreReason(b storedlog.Backup, err error) string {
	file, isFile := errors.AsType[*snapshot.CorruptError](err)
	replay, isReplay := errors.AsType[*metadata.ReplayError](err)
	value, isValue := errors.AsType[*record.CorruptError](err)
	switch {
	case isFile:
		return fmt.Sprintf("the file is corrupt: byte %d: %s", file.Offset, file.Reason)
	case isReplay && isValue && value.Unknown:
		return fmt.Sprintf("this release does not know the record at offset %d: %s", replay.Offset, value.Reason)
	case isReplay && isValue:
		return fmt.Sprintf("the file is corrupt: the record at offset %d is corrupt: %v", replay.Offset, value)
	case isReplay:
		return replay.Err.Error()
	case err == storedlog.ErrMigration:
		return b.Image.CheckMigration().Error()
	case err == storedlog.ErrNoMetadata && b.Header.LeaderEpoch != 0:
		return "it has no metadata.version"
	case err == storedlog.ErrNoMetadata:
		return "it contains only bootstrap metadata; use a later snapshot"
	}
	return disk.Reason(err)
}

// downgradeSnapshot applies Options.Release. Only the downgrade from 4.4-KIP1262 to 4.4-IV2 is allowed: it drops
// nothing but the cluster id.
func (p *planner) downgradeSnapshot() error {
	release := p.options.Release
	if release == 0 {
		return nil
	}
	if !p.snapshot.MetadataVersion().DropsClusterID(release) {
		return refuse(RestoreChanged, levelsOfSnapshot)
	}
	level := &record.FeatureLevel{Name: features.MetadataVersionName, FeatureLevel: int16(release)}
	p.options.Release = 0 // all levels are in the snapshot
	return p.snapshot.Replay(level, p.snapshot.Offset+1)
}

// jumpAhead raises the leader epochs and the next producer id of the snapshot. See restoreJump.
func (p *planner) jumpAhead(jump int64) error {
	var partitions []metadata.Partition // of one topic, because the image must not change under an iterator
	for _, topic := range slices.Collect(p.snapshot.AllTopics()) {
		partitions = partitions[:0]
		for part := range p.snapshot.Partitions(topic.ID) {
			partitions = append(partitions, *part)
		}
		for _, part := range partitions {
			part.LeaderEpoch = max(part.LeaderEpoch, int32(min(int64(part.LeaderEpoch)+jump, maxRestoredEpoch)))
			if err := p.snapshot.SetPartition(topic.ID, part); err != nil {
				return err
			}
		}
	}
	ids := record.NewProducerIDs(0)
	ids.NextProducerID = p.snapshot.NextProducerID() + jump*producerIDBlock
	return p.snapshot.Replay(ids, p.snapshot.Offset+1)
}

const (
	maxRestoredEpoch = math.MaxInt32 / 4 * 3 // leaves room for elections
	producerIDBlock  = 1000                  // what a broker gets at a time
)

// restoreJump returns how many leader epochs and blocks of producer ids a restore skips. Running clients remember those
// of the old cluster, which went on after the backup. A Java consumer ignores a lower leader epoch of the same topic
// id, and reads nothing. Two producers with one id lose records as duplicates.
//
// The jump grows by one each second, so that a second restore of the same backup also passes the first.
func restoreJump(nowMillis, backupMillis int64) int64 {
	const least, maxAgeSeconds = 100_000, 10 * 365 * 24 * 3600
	return least + min(max(nowMillis/1000-backupMillis/1000, 0), maxAgeSeconds)
}

// checkSnapshot checks that the snapshot can become a cluster of its own. old is the cluster id that it had, or "".
func (p *planner) checkSnapshot(old string) error {
	o := &p.options
	level := p.snapshot.MetadataVersion()
	// A file may still be where the node wrote it, in a subdirectory of the log directory.
	if old == "" && o.RestoreFrom == nil {
		dir := disk.Join(disk.Parent(o.Restore), "..")
		old, _ = metaprops.Load([]string{dir}, dir, p.disk).ClusterID()
	}
	switch {
	case o.ClusterID == nil && !level.SupportsClusterID():
		return refuse(RestoreClusterID, "the metadata.version of the snapshot, %s, needs a cluster id", level)
	case o.ClusterID != nil && metaprops.AsKafkaReads(*o.ClusterID) == old:
		// The brokers of that cluster would find their topics empty here, and delete what they have.
		return refuse(RestoreClusterID, "%s is the id of the cluster that the snapshot is from", *o.ClusterID)
	}
	// With eligible leader replicas, the first leader sets this for the whole cluster, from its own file.
	const minInSync = "min.insync.replicas"
	own := strconv.Itoa(cmp.Or(o.MinInSyncReplicas, 1))
	want, ok := p.snapshot.Config(config.OfServer, "", minInSync)
	if !ok || p.snapshot.FeatureLevel(metadata.EligibleReplicasFeature) == 0 {
		return nil
	}
	if want != own {
		verb := "would"
		if o.MinInSyncReplicas == 0 {
			verb = "may" // the value may be unknown
		}
		return &Refusal{Rule: RestoreMinInSync,
			Reason: fmt.Sprintf("the cluster %s begin with %s=%s, but the snapshot has %s", verb, minInSync, own, want),
			Hint:   fmt.Sprintf("set %s=%s in the configuration of the first controllers", minInSync, want)}
	}
	if o.MinInSyncReplicas == 0 {
		p.warning("cannot see this node's %s; check that it is %s as in the snapshot, because the "+
			"new cluster uses the node's value", minInSync, want)
	}
	return nil
}
