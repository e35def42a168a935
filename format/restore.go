package format

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"

	"kstorage/features"
	"kstorage/internal/config"
	"kstorage/internal/disk"
	"kstorage/internal/metadata"
	"kstorage/internal/raft"
	"kstorage/internal/record"
	"kstorage/internal/snapshot"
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

func (r *Restored) count(m *record.Message) {
	switch m {
	case record.Topic:
		r.Topics++
	case record.Partition:
		r.Partitions++
	case record.Config:
		r.Configs++
	case record.AccessControlEntry:
		r.ACLs++
	case record.UserScramCredential:
		r.Users++
	case record.ClientQuota:
		r.Quotas++
	case record.DelegationToken:
		r.Tokens++
	}
}

// maxAtomicRecords is how many records Kafka's leader writes at once, if the metadata.version has no transactions.
const maxAtomicRecords = 10_000

const levelsOfSnapshot = "the feature levels and users are those of the snapshot"

// readSnapshot reads the snapshot to restore, and checks that this run may restore it.
func (p *planner) readSnapshot() error {
	o := &p.options
	if o.Restore == "" {
		return nil
	}
	switch formatted := p.ensemble.In(metaprops.Formatted); {
	case !o.Controller || !p.foundsQuorum():
		return refuse(RestoreJoins, "only the first controllers of a new cluster can restore a snapshot")
	case len(o.Features) > 0 || len(o.Scram) > 0:
		return refuse(RestoreChanged, levelsOfSnapshot)
	case o.Server != nil && !o.Server.ReadsZeroCheckpoint():
		return refuse(RestoreOldServer, "servers of Kafka %v cannot restore a snapshot", o.Server)
	case len(formatted) > 0:
		return refuse(RestoreFormatted, "%s belongs to node %d of a cluster: only new directories can be restored to",
			formatted[0].Path, formatted[0].Properties.NodeID)
	}
	old, err := p.loadSnapshot(o.Restore)
	if err != nil {
		return &Refusal{Rule: BadSnapshot, Reason: fmt.Sprintf("cannot restore %s: %v", o.Restore, err)}
	}
	if err := p.downgradeSnapshot(); err != nil {
		return err
	}
	return p.checkSnapshot(old)
}

// downgradeSnapshot applies Options.Release. Only the way from 4.4-KIP1262 to 4.4-IV2 is allowed: it drops nothing but
// the cluster id.
func (p *planner) downgradeSnapshot() error {
	release := p.options.Release
	if release == 0 {
		return nil
	}
	if p.snapshot.MetadataVersion() != features.KIP1262 || release != features.LatestKafka {
		return refuse(RestoreChanged, levelsOfSnapshot)
	}
	level := record.New(record.FeatureLevel, 0)
	level.SetText("Name", features.MetadataVersionName)
	level.SetInt("FeatureLevel", int64(release))
	p.options.Release = 0 // all levels are in the snapshot
	return p.snapshot.Replay(level, p.snapshot.Offset+1)
}

// loadSnapshot reads a backup, or the snapshot of a running node. It returns the cluster id in it, or "".
func (p *planner) loadSnapshot(file string) (clusterID string, err error) {
	f, err := p.disk.Open(file)
	if err != nil {
		return "", errors.New(disk.Reason(err))
	}
	defer f.Close()
	in, err := snapshot.NewReader(io.NewSectionReader(f, 0, math.MaxInt64), file)
	if err != nil {
		return "", withoutFile(err)
	}
	if in.Header.LeaderEpoch == 0 {
		return "", errors.New("it contains only bootstrap metadata; use a later snapshot")
	}
	image, restored := metadata.NewImage(), &Restored{}
	jump := restoreJump(p.options.Now().UnixMilli(), in.Header.LastContainedLogTime)
	for r, err := range in.Records() {
		if in.Unknown != nil {
			return "", fmt.Errorf("this release does not know the record at offset %d: %s", r.Offset, in.Unknown.Reason)
		}
		if err != nil {
			return "", withoutFile(err)
		}
		if r.Version > r.Message.Latest {
			return "", fmt.Errorf("this release does not know version %d of %s", r.Version, r.Message.Name)
		}
		if r.Message == record.Partition {
			epoch := r.Int("LeaderEpoch")
			r.SetInt("LeaderEpoch", max(epoch, min(epoch+jump, maxRestoredEpoch)))
		}
		if err := image.Replay(r.Record, raft.Offset(r.Offset)); err != nil {
			return "", errors.Unwrap(err) // without offset and epoch
		}
		restored.count(r.Message)
	}
	if image.MetadataVersion() == 0 {
		return "", errors.New("it has no metadata.version")
	}
	if err := image.CheckMigration(); err != nil {
		return "", err
	}
	ids := record.New(record.ProducerIds, 0)
	ids.SetInt("NextProducerId", image.NextProducerID()+jump*producerIDBlock)
	if err := image.Replay(ids, image.Offset+1); err != nil {
		return "", errors.Unwrap(err)
	}
	p.snapshot, p.Restored = image, restored
	return cmp.Or(in.Header.ClusterID, image.ClusterID()), errors.Unwrap(image.Check())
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

// withoutFile removes the name of the file from an error.
func withoutFile(err error) error {
	if c, ok := errors.AsType[*snapshot.CorruptError](err); ok {
		return fmt.Errorf("the file is corrupt: byte %d: %s", c.Offset, c.Reason)
	}
	return errors.New(disk.Reason(err))
}

// checkSnapshot checks that the snapshot can become a cluster of its own. old is the cluster id that it had, or "".
func (p *planner) checkSnapshot(old string) error {
	o, level := &p.options, p.snapshot.MetadataVersion()
	if old == "" { // the file may still be where the node wrote it, in a folder of the log directory
		dir := disk.Join(disk.Parent(o.Restore), "..")
		old, _ = metaprops.Load([]string{dir}, dir, p.disk).ClusterID()
	}
	switch {
	case o.ClusterID == nil && !level.SupportsClusterID():
		return refuse(RestoreClusterID, "the metadata.version of the snapshot, %s, needs a cluster id", level)
	case o.ClusterID != nil && *o.ClusterID == old:
		// The brokers of that cluster would find their topics empty here, and delete what they have.
		return refuse(RestoreClusterID, "%s is the id of the cluster that the snapshot is from", old)
	}
	r := p.Restored
	records := len(p.snapshot.FinalizedFeatures()) + r.Topics + r.Partitions + r.Configs + r.ACLs + r.Users + r.Quotas +
		r.Tokens + 1 // the next producer id
	if !level.Includes(metadata.Transactions) && records > maxAtomicRecords {
		return refuse(BadSnapshot, "cannot restore %s: it has %d records, but without transactions, which metadata.version "+
			"%s does not have, a cluster begins with at most %d", o.Restore, records, level, maxAtomicRecords)
	}
	// With eligible leader replicas, the first leader sets this for the whole cluster, from its own file.
	const minInSync = "min.insync.replicas"
	own := strconv.Itoa(cmp.Or(o.MinInSyncReplicas, 1))
	want, ok := p.snapshot.Config(config.OfServer, "", minInSync)
	if ok && want != own && p.snapshot.FeatureLevel(metadata.EligibleReplicasFeature) > 0 {
		return &Refusal{Rule: RestoreMinInSync,
			Reason: fmt.Sprintf("the cluster would begin with %s=%s, but the snapshot has %s", minInSync, own, want),
			Hint:   fmt.Sprintf("set %s=%s in the configuration of the first controllers", minInSync, want)}
	}
	return nil
}

// restoredLevels returns the level that each feature has in the snapshot.
func (p *planner) restoredLevels() (levels []features.Level) {
	for _, f := range features.All() {
		if f.Name() != features.KRaftVersionName { // it is not in the metadata
			levels = append(levels, features.Level{Name: f.Name()})
		}
	}
	return append(levels, p.snapshot.FinalizedFeatures()...)
}
