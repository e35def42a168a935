package metadata

import (
	"math"
	"strconv"

	"kstorage/internal/base/javatext"
	"kstorage/internal/config"
	"kstorage/internal/kraft/record"
)

// MinInSyncBound returns a size of the ISR that satisfies each topic's own min.insync.replicas. The bound does not fall
// when a topic is changed or deleted. So it can differ between nodes, and the caller may use it only to save work.
func (i *Image) MinInSyncBound() int { return max(int(i.minInSyncBound), 1) }

// raiseMinInSyncBound takes a ConfigRecord that sets a value.
func (i *Image) raiseMinInSyncBound(r *record.Config) {
	if r.ResourceType != config.OfTopic || r.Name != "min.insync.replicas" {
		return
	}
	if n, err := strconv.Atoi(javatext.Trim(*r.Value)); err == nil && n > i.MinInSyncBound() {
		i.minInSyncBound = int16(min(n, math.MaxInt16)) // Kafka has no higher replication factor
	}
}
