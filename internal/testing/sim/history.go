package sim

import (
	"cmp"
	"errors"
	"hash/crc32"
	"iter"
	"path/filepath"
	"slices"
	"strings"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/metadata"
	"kstorage/internal/raft"
	"kstorage/internal/record"
	"kstorage/internal/replica"
	"kstorage/internal/snapshot"
)

// history replays the committed log by itself. What nodes publish, write and acknowledge is compared with it.
type history struct {
	w         *world
	loader    *metadata.Loader
	images    map[raft.Offset]*metadata.Image // after each batch, by its last offset
	hashes    map[raft.Offset]uint32          // of those that were compared
	clusterID string

	writes      map[int64]raft.Offset // where each numbered write is
	changes     map[change]bool       // the other committed changes that clients ask for
	producerIDs map[int64]bool        // the first ids of the blocks that were handed out
	progress    raft.Offset           // of the first write that was sent after the faults and acknowledged; 0: none

	mayFence        map[session]bool // the broker has asked for it
	mayElectUnclean map[topicPartition]bool
}

// change identifies a record: by its type, and by a topic or by a name and a number.
type change struct {
	message *record.Message
	topic   uuid.UUID
	name    string
	number  int64
}

func newHistory(w *world) *history {
	return &history{
		w: w, loader: metadata.NewLoader(metadata.SnapshotPolicy{}, 0),
		images: map[raft.Offset]*metadata.Image{}, hashes: map[raft.Offset]uint32{},
		writes: map[int64]raft.Offset{}, changes: map[change]bool{}, producerIDs: map[int64]bool{},
		mayFence: map[session]bool{}, mayElectUnclean: map[topicPartition]bool{},
	}
}

// records yields the records of a data batch.
func records(batch []byte) iter.Seq2[raft.Offset, record.Record] {
	return func(yield func(raft.Offset, record.Record) bool) {
		b, err := record.DecodeBatch(batch)
		must(err)
		for e, err := range b.Entries() {
			must(err)
			r, err := record.Decode(e.Value)
			must(err)
			if !yield(raft.Offset(e.Offset), r) {
				return
			}
		}
	}
}

// commit takes the next committed batch.
func (h *history) commit(b batch) {
	if image := h.loader.Image(); b.data && image.MetadataVersion() != 0 {
		image = image.Clone()
		for offset, r := range records(b.bytes) {
			h.note(offset, r)
			h.checkRecord(image, offset, r)
		}
	}
	if err := h.loader.Replay(b.bytes); err != nil {
		h.w.fail("the committed log cannot be replayed: %v", err)
	}
	image := h.loader.Image()
	h.images[b.last] = image
	h.clusterID = cmp.Or(h.clusterID, image.ClusterID())
	id := image.ClusterID()
	if (id != "") != image.MetadataVersion().SupportsClusterID() || id != "" && id != h.clusterID {
		h.w.fail("cluster %s has the id %q at metadata.version %v", h.clusterID, id, image.MetadataVersion())
	}
}

func (h *history) note(offset raft.Offset, r record.Record) {
	c := change{message: r.Message}
	switch r.Message {
	case record.ClientQuota:
		h.writes[int64(r.Float("Value"))] = offset
	case record.Topic, record.RemoveTopic:
		c.topic = r.UUID("TopicId")
	case record.FeatureLevel:
		c.name, c.number = r.Text("Name"), r.Int("FeatureLevel")
	case record.RegisterBroker:
		c.number = r.Int("BrokerEpoch")
	case record.ProducerIds:
		c.number = r.Int("NextProducerId")
	}
	h.changes[c] = true
}

// acknowledged checks that what a response promises is committed. The checker sees to it that this is never lost.
func (h *history) acknowledged(p *process, request kmsg.Request, response kmsg.Response) {
	require := func(code int16, committed bool, count *int) {
		if code != 0 {
			return
		}
		if *count++; !committed {
			h.w.fail("%s acknowledges a change that is not committed: %+v", p, response)
		}
	}
	switch did := &h.w.did; r := response.(type) {
	case *kmsg.AlterClientQuotasResponse:
		for i, e := range request.(*kmsg.AlterClientQuotasRequest).Entries {
			number := int64(e.Ops[0].Value)
			require(r.Entries[i].ErrorCode, h.writes[number] > 0, &did.acked)
			if r.Entries[i].ErrorCode == 0 && !h.w.faulting && number > h.w.writesBefore {
				h.progress = cmp.Or(h.progress, h.writes[number])
			}
		}
	case *kmsg.CreateTopicsResponse:
		t := r.Topics[0]
		require(t.ErrorCode, h.changes[change{message: record.Topic, topic: t.TopicID}], &did.created)
	case *kmsg.DeleteTopicsResponse:
		t := r.Topics[0]
		require(t.ErrorCode, h.changes[change{message: record.RemoveTopic, topic: t.TopicID}], &did.deleted)
	case *kmsg.AlterPartitionResponse:
		for _, t := range r.Topics {
			now, exists := h.loader.Image().Partition(t.TopidID, t.Partitions[0].Partition)
			require(t.Partitions[0].ErrorCode, !exists || now.Epoch >= t.Partitions[0].PartitionEpoch, &did.isrChanges)
		}
	case *kmsg.BrokerRegistrationResponse:
		require(r.ErrorCode, h.changes[change{message: record.RegisterBroker, number: r.BrokerEpoch}], &did.registrations)
	case *kmsg.UpdateFeaturesResponse:
		if u := request.(*kmsg.UpdateFeaturesRequest).FeatureUpdates[0]; u.Feature != features.KRaftVersionName {
			c := change{message: record.FeatureLevel, name: u.Feature, number: int64(u.MaxVersionLevel)}
			require(r.ErrorCode, h.changes[c], &did.levelChanges)
		}
	case *kmsg.AllocateProducerIDsResponse:
		c := change{message: record.ProducerIds, number: r.ProducerIDStart + int64(r.ProducerIDLen)}
		if require(r.ErrorCode, h.changes[c], &did.producerIDs); r.ErrorCode != 0 {
			return
		}
		if h.producerIDs[r.ProducerIDStart] {
			h.w.fail("%s hands out the producer ids from %d twice", p, r.ProducerIDStart)
		}
		h.producerIDs[r.ProducerIDStart] = true
	}
}

// compareEvery is the distance in offsets between the images of a node that are compared. That is expensive, and a
// difference rarely goes away. Snapshots and the last image are always compared.
const compareEvery = 32

// published checks a node's next view.
func (h *history) published(p *process, before, v *replica.View) {
	offset, last := v.Image.Offset, raft.Unknown
	if before.Image != nil {
		last = before.Image.Offset
	}
	switch {
	case offset < last || offset >= h.w.check.committedEnd():
		h.w.fail("%s publishes offset %d after %d; the commit is at %d", p, offset, last, h.w.check.committedEnd())
	case v.CaughtUp && offset+1 < p.readyFrom && !p.hasLed:
		h.w.fail("%s is ready at offset %d, but its leader had committed up to %d", p, offset, p.readyFrom)
	case p.machine.kafka && !v.KafkaCanRead():
		h.w.fail("%s cannot read its log any more: metadata.version is %v", p, v.Image.MetadataVersion())
	}
	if offset/compareEvery != last/compareEvery {
		h.compare(p, v.Image)
	}
	if h.clusterID != "" && v.CaughtUp && v.KafkaCanRead() && !(before.CaughtUp && before.KafkaCanRead()) {
		h.checkFiles(p, v)
	}
}

// compare checks that an image is the one that the committed log adds up to.
func (h *history) compare(p *process, image *metadata.Image) {
	if image.MetadataVersion() == 0 {
		return
	}
	want := h.images[image.Offset]
	if want == nil {
		h.w.fail("%s has an image at offset %d, but no committed batch ends there", p, image.Offset)
	}
	if _, ok := h.hashes[image.Offset]; !ok {
		h.hashes[image.Offset] = hashOf(want)
	}
	if hashOf(image) != h.hashes[image.Offset] || image.Epoch != want.Epoch {
		h.w.fail("%s has another image at offset %d than the committed log", p, image.Offset)
	}
}

func hashOf(image *metadata.Image) uint32 {
	hash := crc32.NewIEEE()
	w, err := snapshot.NewWriter(hash, snapshot.Header{})
	must(err)
	must(errors.Join(image.WriteSnapshot(w), w.Close()))
	return hash.Sum32()
}

// checkFiles checks that Kafka could read the files of a node that says so. What follows the image may be an upgrade.
func (h *history) checkFiles(p *process, v *replica.View) {
	if p.machine.propertiesV2 {
		h.w.fail("%s has finished the downgrade, but has meta.properties of version 2", p)
	}
	files := p.machine.disk.Kill() // a copy that has no faults
	entries, err := files.ReadDir(logDir)
	must(err)
	for _, e := range entries {
		data, err := files.ReadFile(filepath.Join(logDir, e.Name()))
		must(err)
		found := false
		if id, ok := snapshot.ParseName(e.Name()); ok {
			found = raft.Offset(id.EndOffset) <= v.Image.Offset+1 && record.Contains(data, record.ClusterID)
		} else if strings.HasSuffix(e.Name(), ".log") {
			batches, _ := raft.DecodeBatches(data) // a failed write stops the node anyway
			found = slices.ContainsFunc(batches, func(b raft.Batch) bool {
				return b.LastOffset <= v.Image.Offset && record.Contains(b.Bytes, record.ClusterID)
			})
		}
		if found {
			h.w.fail("%s has finished the downgrade, but %s has a ClusterIdRecord", p, e.Name())
		}
	}
}
