package sim

import (
	"cmp"
	"errors"
	"hash/crc32"
	"iter"
	"path/filepath"
	"slices"
	"strings"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/server/replica"
)

// history replays the committed log by itself. What nodes publish, write and acknowledge is compared with it.
type history struct {
	w            *world
	loader       *metadata.Loader
	images       map[raft.Offset]*metadata.Image // after each batch, by its last offset
	hashes       map[raft.Offset]uint32          // of those that were compared
	clusterID    string                          // the first one committed; never changes
	kraftVersion int16                           // the latest one committed

	writes      map[int64]raft.Offset // where each numbered write is
	producerIDs []producerIDBlock     // that were handed out
	progress    raft.Offset           // of the first write that was sent after the faults and acknowledged; 0: none

	stopping        map[session]bool            // the broker has asked to shut down; an older heartbeat may complete that
	mayElectUnclean map[batchKey]topicPartition // the batches of unclean ElectLeaders requests
}

func newHistory(w *world) *history {
	return &history{
		w: w, loader: metadata.NewLoader(metadata.SnapshotPolicy{}, 0),
		images: map[raft.Offset]*metadata.Image{}, hashes: map[raft.Offset]uint32{},
		writes: map[int64]raft.Offset{}, stopping: map[session]bool{}, mayElectUnclean: map[batchKey]topicPartition{},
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
			if r, ok := r.(*record.ClientQuota); ok {
				h.writes[int64(r.Value)] = offset
			}
			h.checkRecord(image, offset, r, h.mayElectUnclean[batchKey{b.epoch, b.base}])
		}
	}
	if !b.data {
		h.noteKRaftVersion(b)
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

func (h *history) noteKRaftVersion(b batch) {
	decoded, err := raft.DecodeBatches(b.bytes)
	must(err)
	for _, r := range decoded[0].Control {
		if v, ok := r.(raft.KRaftVersion); ok {
			h.kraftVersion = v.Version
		}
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
	case v.CaughtUp && p.readyFrom == 0:
		h.w.fail("%s is ready at offset %d before it knows a high watermark", p, offset)
	case v.CaughtUp && offset+1 < p.readyFrom:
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
			found = raft.Offset(id.EndOffset) <= v.Image.Offset+1 && hasClusterIDRecord(data)
		} else if strings.HasSuffix(e.Name(), ".log") {
			batches, _ := raft.DecodeBatches(data) // a failed write stops the node anyway
			found = slices.ContainsFunc(batches, func(b raft.Batch) bool {
				return b.LastOffset <= v.Image.Offset && hasClusterIDRecord(b.Bytes)
			})
		}
		if found {
			h.w.fail("%s has finished the downgrade, but %s has a ClusterIdRecord", p, e.Name())
		}
	}
}

// hasClusterIDRecord searches the whole batches in data. It decodes each record, so that it also checks the shortcut of
// record.Batch.HasClusterID.
func hasClusterIDRecord(data []byte) bool {
	var decoder record.Decoder
	for len(data) > 0 {
		b, err := record.DecodeBatch(data)
		if err != nil {
			return false
		}
		for e, err := range b.Entries() {
			if err != nil || b.Control {
				break
			}
			if r, err := decoder.Decode(e.Value); err == nil && record.Is[*record.ClusterID](r) {
				return true
			}
		}
		data = data[b.Size:]
	}
	return false
}
