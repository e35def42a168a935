package controller

import (
	"fmt"
	"log/slog"
	"slices"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/features"
	"kstorage/internal/config"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/placement"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

// Draft is an append under construction: its records, and the image with them applied. So each decision sees the
// earlier ones.
type Draft struct {
	Base   raft.Offset // of the first record
	Atomic bool        // all records must be in one batch; otherwise the log may get only a prefix of them

	image      *metadata.Image          // the Controller's, with all records of the draft applied
	level      features.MetadataVersion // of the image when the draft began
	cfg        *Config
	withELR    bool            // eligible leader replicas were on when the draft began (KIP-966)
	rules      *topicRules     // the last result of rulesOf; nil after a record that may change it
	onAppended func()          // called by Controller.Appended; may be nil
	encoded    []byte          // the values of all records, back to back
	ends       []int           // where each record ends in encoded
	brokers    []record.Record // the records about registrations, from which Appended updates the sessions
	nameBytes  int             // the size of the resource names in all ConfigRecords so far

	hosts     func() *placement.Cluster // the Controller's, without the records of the draft
	inherited *inherited                // shared with the Controller until a server's configuration changes

	invalidQuotas      invalidNames[*record.ClientQuota]
	invalidCredentials invalidNames[*record.UserScramCredential]

	cause   string // the name of the request or periodic task, for events
	events  []Event
	counts  Counts
	tallies tallies
}

func (c *Controller) draft(nextOffset raft.Offset) *Draft {
	level := c.image.MetadataVersion()
	return &Draft{
		Base: nextOffset, image: c.image.Clone(), level: level, cfg: &c.cfg, inherited: c.inherited,
		hosts:   c.hosts,
		withELR: level.SupportsEligibleReplicas() && c.image.FeatureLevel(metadata.EligibleReplicasFeature) > 0,
	}
}

// Draft returns an append of the records that Activate has decided on, without events. The records are atomic, as one
// batch or as a transaction.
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
	const framing = 20 // of a record: three lengths, the offset delta, and the fields that are always 0 here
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

// grow reserves memory for one change record for each of the partitions.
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
	d.encoded, err = c.AppendValue(d.encoded)
	if err == nil {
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

// changeBroker adds a BrokerRegistrationChangeRecord for b.
func (d *Draft) changeBroker(b *metadata.Broker, r record.BrokerRegistrationChange) {
	r.BrokerID, r.BrokerEpoch = b.ID, b.Epoch
	d.add(&r)
}

// unregister adds the record that removes a broker.
func (d *Draft) unregister(b *metadata.Broker, reason string) {
	d.reportBroker(slog.LevelInfo, "Broker unregistered", b, because(reason))
	d.add(&record.UnregisterBroker{BrokerID: b.ID, BrokerEpoch: b.Epoch})
}

// apiError is the reason why an item of a request is refused. The zero value means success.
type apiError struct {
	code    int16
	message string // Kafka's, because people and tools search for it; "": none
}

func apiErrorf(e *kerr.Error, format string, args ...any) apiError {
	return apiError{e.Code, fmt.Sprintf(format, args...)}
}

// text returns the message for a nullable field of a response.
func (p apiError) text() *string {
	if p.message == "" {
		return nil
	}
	return errorcode.Text(p.message)
}
