//go:build interop && parts

package interop

import (
	"io/fs"
	"path/filepath"
	"testing"
	"time"

	"kstorage/internal/testing/age"
)

// recentLogAge is the age up to which a segment is no leak. Whatever the settings say, a node keeps the last five
// minutes of its log, back to the snapshot before them. That snapshot can be five minutes older again.
const recentLogAge = 11 * time.Minute

// usage returns what the controllers hold together. The sum does not depend on which of them leads.
//
// It leaves out the recent segments and their descriptors, because their number depends on time, not on the rounds.
func (c *agingCluster) usage(t *testing.T) age.Usage {
	t.Helper()
	var sum age.Usage
	for _, n := range c.controllers {
		metrics, err := age.ReadMetrics(c.metrics[n.id],
			"go_memstats_alloc_bytes", "go_goroutines", "process_open_fds")
		if err != nil {
			t.Fatal(err)
		}
		sum.HeapBytes += metrics["go_memstats_alloc_bytes"]
		sum.Goroutines += metrics["go_goroutines"]
		sum.Descriptors += metrics["process_open_fds"]
		files, err := age.Files(n.metadata)
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range files {
			if isRecentSegment(f) {
				sum.Descriptors--
			} else {
				sum.DiskBytes += age.DiskBytes(f)
			}
		}
	}
	return sum
}

func isRecentSegment(f fs.FileInfo) bool {
	return filepath.Ext(f.Name()) == ".log" && time.Since(f.ModTime()) < recentLogAge
}
