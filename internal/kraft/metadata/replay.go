package metadata

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"kstorage/features"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

// Replay applies the metadata record at offset. It ignores the markers of transactions, and applies the records between
// them at once. The image keeps neither r nor its arrays, so a Decoder may reuse them. If Replay returns a
// *ReplayError, the image is unchanged.
func (i *Image) Replay(r record.Record, offset raft.Offset) error {
	before := i.Offset
	i.Offset = offset - 1 // the caller may have skipped control records
	if err := i.apply(r); err != nil {
		i.Offset = before
		return &ReplayError{Offset: offset, Epoch: i.Epoch, Record: r.Message().Name, Err: err}
	}
	i.Offset = offset
	return nil
}

// apply changes nothing if it refuses the record, because a TolerantLoader continues with the image.
func (i *Image) apply(r record.Record) error {
	switch r := r.(type) {
	case *record.FeatureLevel:
		return i.setFeature(r)
	case *record.ClusterID:
		i.clusterID = r.ClusterID
	case *record.RegisterBroker:
		b := brokerOf(r)
		b.RegisteredAt = i.Offset + 1
		tablesOf(i).brokers.Set(b.ID, b)
	case *record.UnregisterBroker:
		b, err := i.brokerInEpoch(r.BrokerID, r.BrokerEpoch)
		if err != nil {
			return err
		}
		tablesOf(i).brokers.Delete(b.ID)
	case *record.BrokerRegistrationChange:
		return i.changeBroker(r)
	case *record.FenceBroker:
		change := &record.BrokerRegistrationChange{BrokerID: r.ID, BrokerEpoch: r.Epoch, Fenced: record.Fence}
		return i.changeBroker(change)
	case *record.UnfenceBroker:
		change := &record.BrokerRegistrationChange{BrokerID: r.ID, BrokerEpoch: r.Epoch, Fenced: record.Unfence}
		return i.changeBroker(change)
	case *record.RegisterController:
		c := controllerOf(r)
		tablesOf(i).controllers.Set(c.ID, c)
	case *record.UnregisterController:
		tablesOf(i).controllers.Delete(r.ControllerID)
	case *record.Topic:
		return i.addTopic(r)
	case *record.RemoveTopic:
		return i.removeTopic(r.TopicID)
	case *record.Partition:
		p, err := partitionOf(r)
		if err != nil {
			return err
		}
		return i.SetPartition(r.TopicID, p)
	case *record.PartitionChange:
		return i.ChangePartition(r)
	case *record.ClearELR:
		return i.clearELR(r.TopicName)
	case *record.Config:
		i.setConfig(r)
	case *record.ProducerIDs:
		i.nextProducerID = r.NextProducerID
	case *record.ClientQuota:
		i.setQuota(*r)
	case *record.AccessControlEntry:
		i.addACL(r)
	case *record.RemoveAccessControlEntry:
		return i.removeACL(r.ID)
	case *record.UserScramCredential:
		i.setCredential(*r)
	case *record.RemoveUserScramCredential:
		tablesOf(i).credentials.Delete(credentialKey(r.Name, r.Mechanism))
	case *record.DelegationToken:
		i.setToken(*r)
	case *record.RemoveDelegationToken:
		tablesOf(i).tokens.Delete(r.TokenID)
	case *record.ZkMigrationState:
		i.migration = migrationState(r.ZkMigrationState)
	case *record.NoOp, *record.BeginTransaction, *record.EndTransaction, *record.AbortTransaction:
	default:
		return errors.New("not a metadata record")
	}
	return nil
}

// setFeature replays a FeatureLevelRecord. Levels of features other than metadata.version are not looked up: nodes
// take part in a cluster only if they support its levels, which the controller ensures.
func (i *Image) setFeature(r *record.FeatureLevel) error {
	name, level := r.Name, r.FeatureLevel
	switch {
	case name == features.MetadataVersionName && record.RepeatsFormat1Level(i.FeatureLevel(name), level):
		return nil
	case name == features.MetadataVersionName && !features.MetadataVersion(level).Known():
		return &features.UnknownLevelError{Level: features.Level{Name: name, Level: level}}
	case name == features.KRaftVersionName:
		return nil // it counts in control records only
	case name == features.MetadataVersionName && i.MetadataVersion().DropsClusterID(features.MetadataVersion(level)):
		i.clusterID, i.droppedID, i.droppedAt = "", i.clusterID, i.Offset+1
		tablesOf(i).levels.Set(name, level)
	case level == 0:
		tablesOf(i).levels.Delete(name)
	default:
		tablesOf(i).levels.Set(name, level)
	}
	return nil
}

// setConfig replays a ConfigRecord.
func (i *Image) setConfig(r *record.Config) {
	key := configKey(r.ResourceType, r.ResourceName)
	old, _ := tablesOf(i).configs.Get(key)
	values := old.Copy()
	if r.Value == nil {
		values.Delete(r.Name)
	} else {
		values.Set(shared([]byte(r.Name)), *r.Value)
		i.raiseMinInSyncBound(r)
	}
	if values.Len() == 0 {
		tablesOf(i).configs.Delete(key)
		return
	}
	tablesOf(i).configs.Set(key, *values)
}

func (i *Image) brokerInEpoch(id int32, epoch int64) (*Broker, error) {
	b := i.Broker(id)
	if b == nil {
		return nil, fmt.Errorf("broker %d is not registered", id)
	}
	if b.Epoch != epoch {
		return nil, fmt.Errorf("broker %d is registered with epoch %d, not %d", id, b.Epoch, epoch)
	}
	return b, nil
}

// changeBroker replays a BrokerRegistrationChangeRecord: a field at its default changes nothing.
func (i *Image) changeBroker(r *record.BrokerRegistrationChange) error {
	old, err := i.brokerInEpoch(r.BrokerID, r.BrokerEpoch)
	if err != nil {
		return err
	}
	b := *old
	switch r.Fenced {
	case record.FencingUnchanged:
	case record.Fence:
		b.Fenced = true
	case record.Unfence:
		b.Fenced = false
	default:
		return fmt.Errorf("invalid value %d for Fenced", r.Fenced)
	}
	switch r.InControlledShutdown {
	case record.ShutdownUnchanged:
	case record.BeginControlledShutdown:
		b.InControlledShutdown = true
	default:
		return fmt.Errorf("invalid value %d for InControlledShutdown", r.InControlledShutdown)
	}
	if dirs := r.LogDirs; len(dirs) > 0 {
		b.LogDirs = sortedIDs(dirs)
	}
	if r.CordonedLogDirs != nil {
		b.CordonedLogDirs = slices.Clone(r.CordonedLogDirs)
	}
	tablesOf(i).brokers.Set(b.ID, &b)
	return nil
}

func brokerOf(r *record.RegisterBroker) *Broker {
	return &Broker{
		ID: r.BrokerID, Epoch: r.BrokerEpoch, IncarnationID: r.IncarnationID,
		Endpoints: endpointsOf(r.Endpoints), Features: rangesOf(r.Features), Rack: r.Rack,
		Fenced: r.Fenced, InControlledShutdown: r.InControlledShutdown, MigratingZooKeeper: r.IsMigratingZkBroker,
		LogDirs: sortedIDs(r.LogDirs), CordonedLogDirs: slices.Clone(r.CordonedLogDirs),
	}
}

// Record returns the registration as a record of the version that metadata.version v asks for.
func (b *Broker) Record(v features.MetadataVersion) *record.RegisterBroker {
	return &record.RegisterBroker{
		Version: registerBrokerVersion(v), BrokerID: b.ID, BrokerEpoch: b.Epoch, IncarnationID: b.IncarnationID,
		Endpoints: recordEndpoints(b.Endpoints), Features: recordRanges(b.Features), Rack: b.Rack,
		Fenced: b.Fenced, InControlledShutdown: b.InControlledShutdown, IsMigratingZkBroker: b.MigratingZooKeeper,
		LogDirs: b.LogDirs, CordonedLogDirs: b.CordonedLogDirs,
	}
}

func controllerOf(r *record.RegisterController) *Controller {
	return &Controller{
		ID: r.ControllerID, IncarnationID: r.IncarnationID, ReadyForZooKeeper: r.ZkMigrationReady,
		Endpoints: endpointsOf(r.Endpoints), Features: rangesOf(r.Features),
	}
}

// Record returns the registration as a record.
func (c *Controller) Record() *record.RegisterController {
	return &record.RegisterController{
		ControllerID: c.ID, IncarnationID: c.IncarnationID, ZkMigrationReady: c.ReadyForZooKeeper,
		Endpoints: recordEndpoints(c.Endpoints), Features: recordRanges(c.Features),
	}
}

func endpointsOf(in []record.Endpoint) []Endpoint {
	out := make([]Endpoint, len(in))
	for i, e := range in {
		out[i] = Endpoint{Name: e.Name, Host: e.Host, Port: e.Port, SecurityProtocol: e.SecurityProtocol}
	}
	return out
}

func recordEndpoints(in []Endpoint) (out []record.Endpoint) {
	for _, e := range in {
		out = append(out, record.Endpoint{Name: e.Name, Host: e.Host, Port: e.Port, SecurityProtocol: e.SecurityProtocol})
	}
	return out
}

func rangesOf(in []record.FeatureRange) []features.Range {
	out := make([]features.Range, len(in))
	for i, f := range in {
		out[i] = features.Range{Name: f.Name, Min: f.MinSupportedVersion, Max: f.MaxSupportedVersion}
	}
	return out
}

func recordRanges(in []features.Range) (out []record.FeatureRange) {
	for _, f := range in {
		out = append(out, record.FeatureRange{Name: f.Name, MinSupportedVersion: f.Min, MaxSupportedVersion: f.Max})
	}
	return out
}

// sortedIDs returns a copy of ids, sorted as Kafka does: as two signed numbers of 64 bits.
func sortedIDs(ids []uuid.UUID) []uuid.UUID {
	half := func(id uuid.UUID, at int) int64 { return int64(binary.BigEndian.Uint64(id[at:])) }
	ids = append([]uuid.UUID{}, ids...)
	slices.SortFunc(ids, func(a, b uuid.UUID) int {
		return cmp.Or(cmp.Compare(half(a, 0), half(b, 0)), cmp.Compare(half(a, 8), half(b, 8)))
	})
	return ids
}

func registerBrokerVersion(v features.MetadataVersion) int16 {
	switch {
	case v.SupportsCordonedDirectories():
		return 4
	case v.SupportsDirectoryAssignment():
		return 3
	case v.SupportsZooKeeperMigration():
		return 2
	}
	return 1
}

// PartitionVersion returns the version of PartitionRecords at metadata.version v.
func PartitionVersion(v features.MetadataVersion) int16 {
	switch {
	case v.SupportsEligibleReplicas():
		return 2
	case v.SupportsDirectoryAssignment():
		return 1
	}
	return 0
}

// PartitionChangeVersion returns the version of PartitionChangeRecords at metadata.version v. Kafka can raise it
// without that of PartitionRecords, and the reverse.
func PartitionChangeVersion(v features.MetadataVersion) int16 {
	switch {
	case v.SupportsEligibleReplicas():
		return 2
	case v.SupportsDirectoryAssignment():
		return 1
	}
	return 0
}
