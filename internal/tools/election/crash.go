package election

import (
	"maps"
	"slices"

	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
)

// CrashWarning returns the sentences for a tool that says to start brokers whose logs it cannot compare. hasLog selects
// the replicas that may have records. The result is "" if no partition has two of them, so that no worse log can win.
func CrashWarning(image *metadata.Image, hasLog func(p *metadata.Partition, broker int32) bool) string {
	atRisk := map[int32]bool{}
	for _, p := range image.AllPartitions() {
		rivals := slices.DeleteFunc(p.Replicas.IDs(), func(broker int32) bool { return !hasLog(p, broker) })
		if len(rivals) < 2 || p.NeverLed() {
			continue
		}
		for _, broker := range rivals {
			atRisk[broker] = true
		}
	}
	if len(atRisk) == 0 {
		return ""
	}
	return "If a machine has crashed or lost power, first copy the log directories of " +
		problem.Named("broker", slices.Sorted(maps.Keys(atRisk))) +
		". The controller may elect one that has lost records, and the others then delete those records too."
}
