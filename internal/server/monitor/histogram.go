package monitor

import (
	"slices"
	"strconv"
	"sync/atomic"
	"time"
)

// bucketSeconds are the upper bounds of the buckets, without +Inf.
var bucketSeconds = [...]float64{.0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10}

// Histogram counts durations. It is safe for concurrent use, and the zero value is empty.
type Histogram struct {
	buckets [len(bucketSeconds) + 1]atomic.Int64 // not cumulative; the last one is +Inf
	sum     atomic.Int64                         // a time.Duration
}

// Observe adds a duration.
func (h *Histogram) Observe(d time.Duration) {
	i, _ := slices.BinarySearch(bucketSeconds[:], d.Seconds())
	h.buckets[i].Add(1)
	h.sum.Add(int64(d))
}

func (e *exposition) histogram(name, help string, h *Histogram) {
	e.family(name, "histogram", help)
	e.name = name + "_bucket"
	count := 0.0
	for i := range h.buckets {
		bound := "+Inf"
		if i < len(bucketSeconds) {
			bound = strconv.FormatFloat(bucketSeconds[i], 'f', -1, 64)
		}
		count += float64(h.buckets[i].Load())
		e.value(count, "le", bound)
	}
	e.name = name + "_sum"
	e.value(time.Duration(h.sum.Load()).Seconds())
	e.name = name + "_count"
	e.value(count)
}
