package format

import (
	"fmt"
	"slices"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/storage/storedlog"
	"kstorage/metaprops"
)

// fixLogElsewhere returns the way back to a metadata log in a formatted data directory, or "" if there is none.
func (p *planner) fixLogElsewhere() string {
	for _, d := range slices.Backward(p.dirs) {
		if d.Path != p.options.MetadataLogDir && d.State == metaprops.Formatted && len(d.metadata) > 0 {
			return fmt.Sprintf("set metadata.log.dir to %s: the metadata log is in %s",
				d.Path, disk.Join(d.Path, checkpoint.MetadataDir))
		}
	}
	return ""
}

// movedMetadataWarnings returns the warning for a node with a metadata log outside its metadata directory, or nil.
// No server starts on such a node, but Kafka's tool formats it.
func (p *planner) movedMetadataWarnings() []string {
	if p.fixLogElsewhere() == "" { // a directory without meta.properties gets its own refusal or warning
		return nil
	}
	misplaced := storedlog.MisplacedLog(p.disk, p.ensemble, p.NodeID)
	if misplaced == nil {
		return nil
	}
	warning := misplaced.What
	if p.zeroCheckpoint { // the fix cannot know the log that this run creates
		warning += fmt.Sprintf(". If you change metadata.log.dir, do not leave %s in %s",
			checkpoint.MetadataDir, p.options.MetadataLogDir)
	}
	// The fix comes last, because it may end with a command.
	return []string{warning + ". Fix: " + misplaced.FixOnOneLine()}
}
