package metadata

import (
	"strconv"

	"kstorage/internal/base/javatext"
	"kstorage/internal/config"
	"kstorage/internal/kraft/record"
)

// MinInSyncBound returns a positive number that no topic's own min.insync.replicas exceeds. The bound does not fall
// when that topic is changed or deleted. So it can differ between nodes, and the caller may use it only to save work.
func (i *Image) MinInSyncBound() int { return max(i.minInSyncBound, 1) }

// raiseMinInSyncBound takes a ConfigRecord that sets a value.
func (i *Image) raiseMinInSyncBound(r *record.Config) {
	if r.ResourceType != config.OfTopic || r.Name != "min.insync.replicas" {
		return
	}
	if n, err := strconv.Atoi(javatext.Trim(*r.Value)); err == nil {
		i.minInSyncBound = max(i.minInSyncBound, n)
	}
}
