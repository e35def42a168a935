package metadata

import (
	"errors"
	"fmt"

	"kstorage/features"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
)

// EligibleReplicasFeature is the feature that enables eligible leader replicas. KIP-966.
const EligibleReplicasFeature = "eligible.leader.replicas.version"

// WriteSnapshot appends the records of the image to w, in batches of the same size as Kafka's. The image must be a
// published one with a metadata.version.
//
// It returns a *ReplayError, the error of w, or a *record.RecordError. The last one means that metadata.version has
// no field for a value, because its level was lowered, which Kafka does not allow.
func (i *Image) WriteSnapshot(w *snapshot.Writer) error { return i.WriteSnapshotAhead(w, 0) }

// WriteSnapshotAhead is for a cluster that may have lost records. It adds ahead to the epochs and producer ids, so that
// none is used twice. Otherwise two leaders of a partition could have the same epoch, and two producers the same id.
func (i *Image) WriteSnapshotAhead(w *snapshot.Writer, ahead int32) error {
	v := i.MetadataVersion()
	if v == 0 {
		return errors.New("cannot write a snapshot of an image without metadata.version")
	}
	if err := i.Check(); err != nil {
		return err
	}
	p := &portions{w: w}
	i.appendCluster(p, v)
	i.appendTopics(p, v, ahead)
	i.appendConfigs(p)
	for r := range i.Quotas() {
		p.record(r)
	}
	if i.nextProducerID >= 0 || ahead > 0 { // the image does not know which broker got the last block
		p.record(&record.ProducerIDs{BrokerID: -1, BrokerEpoch: -1, NextProducerID: i.NextProducerID() + int64(ahead)})
	}
	for _, a := range tablesOf(i).acls.Values() {
		p.record(a.Record())
	}
	for r := range i.Credentials() {
		p.record(r)
	}
	for r := range i.DelegationTokens() {
		p.record(r)
	}
	p.flush()
	return p.err
}

// appendCluster appends features, the cluster's id and registrations.
func (i *Image) appendCluster(p *portions, v features.MetadataVersion) {
	p.record(&record.FeatureLevel{Name: features.MetadataVersionName, FeatureLevel: int16(v)})
	if i.migration != noMigration {
		p.record(&record.ZkMigrationState{ZkMigrationState: int8(i.migration)})
	}
	for _, f := range i.FinalizedFeatures() {
		if f.Name != features.MetadataVersionName {
			p.record(&record.FeatureLevel{Name: f.Name, FeatureLevel: f.Level})
		}
	}
	if i.clusterID != "" {
		p.record(&record.ClusterID{ClusterID: i.clusterID})
	}
	for _, b := range i.Brokers() {
		p.record(b.Record(v))
	}
	for _, c := range tablesOf(i).controllers.Values() {
		p.record(c.Record())
	}
}

// appendTopics appends each topic with its partitions.
//
// Unlike Kafka: eligible leader replicas stay when their feature is off. They may be the only ones that can lead.
func (i *Image) appendTopics(p *portions, v features.MetadataVersion, ahead int32) {
	version := PartitionVersion(v)
	for t := range i.AllTopics() {
		p.record(&record.Topic{Name: t.Name, TopicID: t.ID})
		for row := range i.Partitions(t.ID) {
			part := *row
			part.LeaderEpoch += ahead
			part.Epoch += ahead
			start := len(p.memory)
			p.memory = part.AppendRecord(p.memory, t.ID, version)
			p.value(p.memory[start:])
		}
	}
}

func (i *Image) appendConfigs(p *portions) {
	for kind, resource := range i.ConfigResources() {
		for name, value := range i.Configs(kind, resource) {
			p.record(&record.Config{ResourceType: kind, ResourceName: resource, Name: name, Value: &value})
		}
	}
}

// portions appends records to a snapshot in portions as Kafka does, and remembers the first error.
type portions struct {
	w      *snapshot.Writer
	values [][]byte // the encoded records of the current portion
	memory []byte   // backs values, and is reused for the next portion
	err    error
}

func (p *portions) record(r record.Record) {
	if p.err != nil {
		return
	}
	start := len(p.memory)
	var err error
	p.memory, err = r.AppendValue(p.memory)
	if err != nil {
		p.err = fmt.Errorf("snapshot: %w", err)
		return
	}
	p.value(p.memory[start:])
}

func (p *portions) value(v []byte) {
	p.values = append(p.values, v)
	if len(p.values) == snapshot.PortionRecords {
		p.flush()
	}
}

func (p *portions) flush() {
	if p.err == nil && len(p.values) > 0 {
		p.err = p.w.Append(p.values...)
	}
	p.values, p.memory = p.values[:0], p.memory[:0]
}
