package autoformat

import (
	"errors"
	"slices"
	"strings"

	"kstorage/internal/evidence"
	"kstorage/internal/metadata"
	"kstorage/internal/raft"
	"kstorage/internal/storedlog"
	"kstorage/metaprops"
)

// warnOfLostVote warns a formatted controller that its log has it as a voter with another directory id. That stops
// nothing: Kafka runs as an observer, which is right on a new disk, and the file can still be corrected later.
func (n *node) warnOfLostVote(stored evidence.Value[[]raft.Voter]) {
	voters, known := stored.Get()
	if !known {
		return
	}
	if p := storedlog.LostVote(n.dirs.metadata(), voters); p != nil {
		n.warn("%s, but %s. Fix: %s", p.What, p.Where, strings.ReplaceAll(p.Fix, "\n", "; "))
	}
}

// refuseCopiedDisks refuses a broker with the data directory of another one. Kafka would stop too, after it has tried
// to register for a minute. The image must lack no record of a broker.
func (n *node) refuseCopiedDisks(image *metadata.Image) error {
	var errs []error
	for _, d := range n.dirs.In(metaprops.Formatted) {
		if p := storedlog.CopiedDisk(d, image); p != nil && slices.Contains(n.Config.LogDirs, d.Path) {
			errs = append(errs, p)
		}
	}
	return errors.Join(errs...)
}
