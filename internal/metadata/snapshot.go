package metadata

import (
	"errors"
	"fmt"

	"kstorage/features"
	"kstorage/internal/record"
	"kstorage/internal/snapshot"
)

// EligibleReplicasFeature is the feature that enables eligible leader replicas. KIP-966.
const EligibleReplicasFeature = "eligible.leader.replicas.version"

// WriteSnapshot appends the records of the image to w, in batches of the same size as Kafka's. The image must be a
// published one with a metadata.version.
//
// It returns a *ReplayError, the error of w, or a *record.RecordError. The last one means that metadata.version has
// no field for a value, because its level was lowered, which Kafka does not allow.
func (i *Image) WriteSnapshot(w *snapshot.Writer) error { return i.WriteSnapshotAhead(w, 0) }

// WriteSnapshotAhead is for a cluster that may have lost records. It adds ahead to what was counted in them, so that
// nothing is counted twice: two leaders of a partition would have the same epoch, and two producers the same id.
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
	i.appendKept(p, keptQuotas)
	if i.nextProducerID >= 0 || ahead > 0 {
		r := record.New(record.ProducerIds, 0)
		r.SetInt("BrokerId", -1) // which broker got the last ones is not of the state
		r.SetInt("NextProducerId", i.NextProducerID()+int64(ahead))
		p.record(r)
	}
	for _, a := range i.acls.Values() {
		p.record(a.Record())
	}
	i.appendKept(p, keptScram)
	i.appendKept(p, keptTokens)
	p.flush()
	return p.err
}

// appendCluster appends features, the cluster's id and registrations.
func (i *Image) appendCluster(p *portions, v features.MetadataVersion) {
	p.value(snapshot.FeatureLevel(features.MetadataVersionName, int16(v)))
	if i.migration != noMigration {
		p.record(i.migration.record())
	}
	for _, f := range i.FinalizedFeatures() {
		if f.Name != features.MetadataVersionName {
			p.value(snapshot.FeatureLevel(f.Name, f.Level))
		}
	}
	if i.clusterID != "" {
		p.value(snapshot.ClusterID(i.clusterID))
	}
	for _, b := range i.Brokers() {
		p.record(b.Record(v))
	}
	for _, c := range i.controllers.Values() {
		p.record(c.Record())
	}
}

// appendTopics appends each topic with its partitions.
//
// Unlike Kafka: eligible leader replicas stay when their feature is off. They may be the only ones that can lead.
func (i *Image) appendTopics(p *portions, v features.MetadataVersion, ahead int32) {
	version := PartitionVersion(v)
	r := record.New(record.Topic, 0)
	for t := range i.AllTopics() {
		r.SetText("Name", t.Name)
		r.SetUUID("TopicId", t.ID)
		p.record(r)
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
	r := record.New(record.Config, 0)
	for _, key := range i.configs.Keys() {
		kind, resource := int8(key[0]), key[1:]
		for name, value := range i.Configs(kind, resource) {
			r.SetInt("ResourceType", int64(kind))
			r.SetText("ResourceName", resource)
			r.SetText("Name", name)
			r.SetText("Value", value)
			p.record(r)
		}
	}
}

func (i *Image) appendKept(p *portions, kind int) {
	i.kept[kind].Scan(func(_, value string) bool {
		p.value([]byte(value))
		return true
	})
}

// portions appends records to a snapshot in portions as Kafka does, and remembers the first error.
type portions struct {
	w      *snapshot.Writer
	values [][]byte
	memory []byte // that encoded values of the portion are in
	err    error
}

func (p *portions) record(r record.Record) {
	if p.err != nil {
		return
	}
	start := len(p.memory)
	var err error
	if p.memory, err = r.AppendValue(p.memory); err != nil {
		p.err = fmt.Errorf("snapshot: %w", err)
		return
	}
	p.value(p.memory[start:])
}

func (p *portions) value(v []byte) {
	if p.values = append(p.values, v); len(p.values) == snapshot.PortionRecords {
		p.flush()
	}
}

func (p *portions) flush() {
	if p.err == nil && len(p.values) > 0 {
		p.err = p.w.Append(p.values...)
	}
	p.values, p.memory = p.values[:0], p.memory[:0]
}
