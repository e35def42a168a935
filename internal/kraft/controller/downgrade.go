package controller

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
)

// After the downgrade from 4.4-KIP1262 to 4.4-IV2, each node rewrites its files so that Kafka can read them. Features
// in the registrations track that. Kafka stores them without acting on them, because their ranges include level 0.
//
//  1. A node registers with downgradeSupported. A leader of an earlier release refuses the downgrade without it.
//  2. The batch of the downgrade adds the marker downgradePending+offset to every registration.
//  3. A node that sees its marker, and has rewritten its files, registers with downgradeDone+offset.
//
// Only step 3 removes a marker. The offset proves that the node has applied this same downgrade: clean files alone do
// not, because a node that lags may still fetch the ClusterIdRecord.
const (
	downgradeSupported = "kstorage.downgrade"
	downgradePending   = "kstorage.downgrade.pending."
	downgradeDone      = "kstorage.downgrade.done."
)

// pendingTag is the tagged field of an UpdateFeaturesResponse that lists the nodes with a marker, as int32s.
const pendingTag = 1262

// Announce returns the features with which a node registers. registered are those of its registration in the published
// image. kafkaCanRead reports that the node's files, as of that image, hold nothing of 4.4-KIP1262. due reports that
// the node must register again, with the same incarnation.
func Announce(supported, registered []features.Range, kafkaCanRead bool) (ranges []features.Range, due bool) {
	ranges = withFlag(supported, downgradeSupported)
	if offset := pendingOffset(registered); offset != "" && kafkaCanRead {
		return withFlag(ranges, downgradeDone+offset), true
	}
	return ranges, false
}

// PendingDowngrade returns the sorted ids of the registered nodes that have not finished the last downgrade.
func PendingDowngrade(image *metadata.Image) (ids []int32) {
	for _, c := range image.Controllers() {
		if pendingOffset(c.Features) != "" {
			ids = append(ids, c.ID)
		}
	}
	for _, b := range image.Brokers() {
		if pendingOffset(b.Features) != "" {
			ids = append(ids, b.ID)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// AwaitsDowngrade reports whether PendingDowngrade has this node.
func AwaitsDowngrade(image *metadata.Image, id int32) bool {
	if c := image.Controller(id); c != nil && pendingOffset(c.Features) != "" {
		return true
	}
	b := image.Broker(id)
	return b != nil && pendingOffset(b.Features) != ""
}

// ReportedPending returns the PendingDowngrade that the active controller had when it got the request.
func ReportedPending(r *kmsg.UpdateFeaturesResponse) (ids []int32) {
	r.UnknownTags.Each(func(tag uint32, value []byte) {
		for ; tag == pendingTag && len(value) >= 4; value = value[4:] {
			ids = append(ids, int32(binary.BigEndian.Uint32(value)))
		}
	})
	return ids
}

func (c *Controller) reportPending(r *kmsg.UpdateFeaturesResponse) {
	var value []byte
	for _, id := range PendingDowngrade(c.image) {
		value = binary.BigEndian.AppendUint32(value, uint32(id))
	}
	if value != nil {
		r.UnknownTags.Set(pendingTag, value)
	}
}

// downgradeObstacle returns why the cluster cannot leave 4.4-KIP1262, or "".
func (c *Controller) downgradeObstacle() string {
	for _, id := range c.voters { // the leader too: its marker needs a registration
		if !c.isRegistered(id) {
			return fmt.Sprintf("Controller %d %s, and may not support this downgrade. Try again when it runs.",
				id, NotRegistered)
		}
	}
	if !c.Draft(c.image.Offset+1, c.markPending()).fitsBatch() {
		return batchTooLarge + " Unregister brokers that are gone."
	}
	return ""
}

// markPending returns all registrations with a new marker.
func (c *Controller) markPending() (records []record.Record) {
	marker := fmt.Sprint(downgradePending, c.image.Offset)
	for _, old := range c.image.Controllers() {
		marked := *old
		marked.Features = withFlag(withoutMarkers(old.Features), marker)
		records = append(records, marked.Record())
	}
	for _, old := range c.image.Brokers() {
		marked := *old
		marked.Features = withFlag(withoutMarkers(old.Features), marker)
		records = append(records, marked.Record(c.image.MetadataVersion()))
	}
	return records
}

// keepPending returns the features to store for a node that registers again. A Kafka node has no files to rewrite.
func keepPending(old, claimed []features.Range) []features.Range {
	offset, stored := pendingOffset(old), withoutMarkers(claimed)
	if offset == "" || hasFlag(claimed, downgradeDone+offset) || !hasFlag(claimed, features.ClusterIDName) {
		return stored
	}
	return withFlag(stored, downgradePending+offset)
}

// pendingOffset returns the offset in the marker of a registration, or "".
func pendingOffset(ranges []features.Range) string {
	for _, r := range ranges {
		if offset, ok := strings.CutPrefix(r.Name, downgradePending); ok {
			return offset
		}
	}
	return ""
}

func withoutMarkers(ranges []features.Range) []features.Range {
	return slices.DeleteFunc(slices.Clone(ranges), func(r features.Range) bool {
		return strings.HasPrefix(r.Name, downgradePending) || strings.HasPrefix(r.Name, downgradeDone)
	})
}

func withFlag(ranges []features.Range, name string) []features.Range {
	return append(slices.Clip(ranges), features.Range{Name: name, Max: 1})
}

func hasFlag(ranges []features.Range, name string) bool {
	return features.RangeOf(ranges, name).Max > 0
}
