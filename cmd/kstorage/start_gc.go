package main

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// By default, Go collects garbage whenever the heap has doubled. The metadata of most clusters takes a few MiB, so a
// busy node would collect every few hundred requests, which takes a fifth of its CPU time.
const (
	// spareHeapBytes is how much a small heap may grow between two collections.
	spareHeapBytes = 32 << 20
	// maxHeapGrowth limits that to a multiple of the heap.
	maxHeapGrowth = 4
)

// gcPercent returns the GOGC for so much live memory. A large heap gets the default.
func gcPercent(liveBytes uint64) int {
	growth := spareHeapBytes / max(liveBytes, 1)
	return 100 * int(min(max(growth, 1), maxHeapGrowth))
}

// paceCollector sets gcPercent after each collection, until ctx ends.
func paceCollector(ctx context.Context) {
	garbage := new(*int) // with a pointer, it shares its allocation with no other object
	runtime.AddCleanup(garbage, func(ctx context.Context) {
		if ctx.Err() != nil {
			return
		}
		live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}}
		metrics.Read(live)
		debug.SetGCPercent(gcPercent(live[0].Value.Uint64() + live[1].Value.Uint64()))
		paceCollector(ctx)
	}, ctx)
}
