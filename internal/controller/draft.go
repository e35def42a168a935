package controller

import (
	"fmt"
	"log/slog"
	"slices"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/features"
	"kstorage/internal/config"
	"kstorage/internal/errorcode"
	"kstorage/internal/metadata"
	"kstorage/internal/raft"
	"kstorage/internal/record"
)

// Draft is an append in the making: its records, and the image with them, so that each decision sees those before it.
type Draft struct {
	Base   raft.Offset // of the first record
	Atomic bool        // all records must be in one batch; else the log may have the first ones only

	image      *metadata.Image
	level      features.MetadataVersion
	cfg        *Config
	withELR    bool        // eligible leader replicas are on (KIP-966)
	rules      *topicRules // the last ones
	onAppended func()      // to be called when the records are appended; may be nil
	encoded    []byte
	ends       []int           // of the records in encoded
	brokers    []record.Record // about registrations, from which a Controller keeps its sessions
	nameBytes  int             // bytes that the names of resources take in records about configurations

	sessions  map[int32]session // the Controller's; read only
	inherited *inherited

	invalidQuotas      invalidNames[*record.ClientQuota]
	invalidCredentials invalidNames[*record.UserScramCredential]

	cause   string // the request or the periodic task
	events  []Event
	counts  Counts
	tallies tallies
}

func (c *Controller) draft(nextOffset raft.Offset) *Draft {
	level := c.image.MetadataVersion()
	return &Draft{
		Base: nextOffset, image: c.image.Clone(), level: level, cfg: &c.cfg, inherited: c.inherited,
		sessions: c.sessions,
		withELR:  level.Includes(metadata.EligibleReplicas) && c.image.FeatureLevel(metadata.EligibleReplicasFeature) > 0,
	}
}

// Draft returns an append of the records that Activate has decided on, without events. They count together: as one
// batch, or because they are a transaction.
func (c *Controller) Draft(nextOffset raft.Offset, records []record.Record) *Draft {
	d := c.draft(nextOffset)
	d.Atomic = len(records) > 0 && !record.Is[*record.BeginTransaction](records[0])
	for _, r := range records {
		d.apply(r)
	}
	return d
}

// FeatureDraft returns the append of what UpdateFeatures has decided on.
func (c *Controller) FeatureDraft(nextOffset raft.Offset, u *FeatureUpdate) *Draft {
	d := c.draft(nextOffset)
	d.Atomic = true
	if u.KRaftVersion > 0 {
		d.reportFeature(features.KRaftVersionName, c.kraftVersion, u.KRaftVersion)
	}
	for _, r := range u.Records {
		d.add(r)
	}
	return d
}

// Len returns the number of records. A nil Draft has none.
func (d *Draft) Len() int {
	if d == nil {
		return 0
	}
	return len(d.ends)
}

// Value returns an encoded record.
func (d *Draft) Value(i int) []byte {
	start := 0
	if i > 0 {
		start = d.ends[i-1]
	}
	return d.encoded[start:d.ends[i]:d.ends[i]]
}

// fitsBatch reports whether the records can be one batch of the log.
func (d *Draft) fitsBatch() bool {
	const framing = 20 // of a record: three lengths, its number, and what is always 0 here
	return record.HeaderBytes+len(d.encoded)+framing*d.Len() <= record.MaxBatchBytes
}

// next returns the offset of the next record.
func (d *Draft) next() raft.Offset { return d.Base + raft.Offset(d.Len()) }

// add adds a record, and its event if it has one.
func (d *Draft) add(r record.Record) {
	d.reportRecord(r)
	d.apply(r)
}

func (d *Draft) apply(r record.Record) {
	d.rules = nil
	switch r := r.(type) {
	case *record.RegisterBroker, *record.BrokerRegistrationChange, *record.UnregisterBroker:
		d.brokers = append(d.brokers, r)
	case *record.Config:
		if r.ResourceType == config.OfServer {
			d.inherited = newInherited()
		}
	}
	err := d.image.Replay(r, d.next())
	if err == nil {
		d.encoded, err = r.AppendValue(d.encoded)
	}
	d.added(err)
}

// grow makes room for the changes of so many partitions.
func (d *Draft) grow(partitions int) {
	const recordBytes = 50
	d.encoded = slices.Grow(d.encoded, partitions*recordBytes)
	d.ends = slices.Grow(d.ends, partitions)
}

// addPartition adds a PartitionRecord.
func (d *Draft) addPartition(topic uuid.UUID, p metadata.Partition) {
	d.encoded = p.AppendRecord(d.encoded, topic, metadata.PartitionVersion(d.level))
	d.added(d.image.SetPartition(topic, p))
}

// changePartition adds a PartitionChangeRecord.
func (d *Draft) changePartition(c *record.PartitionChange) {
	var err error
	if d.encoded, err = c.AppendValue(d.encoded); err == nil {
		err = d.image.ChangePartition(c)
	}
	d.added(err)
}

func (d *Draft) added(err error) {
	if err != nil {
		panic(fmt.Sprintf("controller: a record of our own at offset %d: %v", d.next(), err))
	}
	d.image.Offset = d.next()
	d.ends = append(d.ends, len(d.encoded))
}

// changeBroker adds a change of broker b.
func (d *Draft) changeBroker(b *metadata.Broker, r record.BrokerRegistrationChange) {
	r.BrokerID, r.BrokerEpoch = b.ID, b.Epoch
	d.add(&r)
}

// unregister adds the record that removes a broker.
func (d *Draft) unregister(b *metadata.Broker, reason string) {
	d.reportBroker(slog.LevelInfo, "Broker unregistered", b, because(reason))
	d.add(&record.UnregisterBroker{BrokerID: b.ID, BrokerEpoch: b.Epoch})
}

// apiError is the reason why an item of a request is refused. The zero value is none.
type apiError struct {
	code    int16
	message string // Kafka's, because people and tools search for it; "": none
}

func apiErrorf(e *kerr.Error, format string, args ...any) apiError {
	return apiError{e.Code, fmt.Sprintf(format, args...)}
}

// text returns the message as most answers have it.
func (p apiError) text() *string {
	if p.message == "" {
		return nil
	}
	return errorcode.Text(p.message)
}
