package format

import (
	"fmt"
	"slices"

	"kstorage/checkpoint"
	"kstorage/metaprops"
)

// movedMetadataWarnings returns the warning for a node whose metadata log is not in its metadata directory, or nil.
// That happens when an operator puts another directory first in log.dirs. No server of any role starts on such a node.
func (p *planner) movedMetadataWarnings() []string {
	metadataDir := p.options.MetadataLogDir
	own := p.dirs[slices.IndexFunc(p.dirs, func(d directory) bool { return d.Path == metadataDir })]
	i := slices.IndexFunc(p.dirs, func(d directory) bool {
		return d.Path != metadataDir && d.State == metaprops.Formatted && len(d.metadata) > 0
	})
	if i < 0 || own.hasLiveLog() { // beside a log that is in use, the other one may be outdated
		return nil
	}
	warning := fmt.Sprintf("the metadata log is in %[1]s, but the metadata directory is %[2]s: "+
		"set metadata.log.dir to %[1]s", p.dirs[i].Path, metadataDir)
	if p.zeroCheckpoint || len(own.metadata) > 0 {
		warning += fmt.Sprintf(", and keep no %s in %s", checkpoint.MetadataDir, metadataDir)
	}
	return []string{warning}
}
