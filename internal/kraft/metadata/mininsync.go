package metadata

import (
	"math"
	"strconv"

	"kstorage/internal/base/javatext"
	"kstorage/internal/config"
	"kstorage/internal/kraft/record"
)

const minInSyncKey = "min.insync.replicas"

// SharedMinInSync returns the dynamic min.insync.replicas for all brokers, which overrides their files.
func (i *Image) SharedMinInSync() (value int, isSet bool) {
	text, _ := i.Config(config.OfServer, "", minInSyncKey)
	value, err := strconv.Atoi(javatext.Trim(text))
	return value, err == nil
}

// isSharedMinInSync reports whether a record sets or deletes the value of SharedMinInSync.
func isSharedMinInSync(r *record.Config) bool {
	return r.ResourceType == config.OfServer && r.ResourceName == "" && r.Name == minInSyncKey
}

// MinInSyncBound returns a size of the ISR that satisfies each topic's own min.insync.replicas. The bound does not fall
// when a topic is changed or deleted. So it can differ between nodes, and the caller may use it only to save work.
func (i *Image) MinInSyncBound() int { return max(int(i.minInSyncBound), 1) }

// raiseMinInSyncBound takes a ConfigRecord that sets a value.
func (i *Image) raiseMinInSyncBound(r *record.Config) {
	if r.ResourceType != config.OfTopic || r.Name != minInSyncKey {
		return
	}
	if n, err := strconv.Atoi(javatext.Trim(*r.Value)); err == nil && n > i.MinInSyncBound() {
		i.minInSyncBound = int16(min(n, math.MaxInt16)) // Kafka has no higher replication factor
	}
}
