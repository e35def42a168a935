package logdir

import (
	"slices"

	"kstorage/metaprops"
)

// IsFormatted reports whether the metadata directory of a node is formatted.
func IsFormatted(e metaprops.Ensemble) bool {
	isMetadata := func(d metaprops.Dir) bool { return d.Path == e.MetadataDir }
	return slices.ContainsFunc(e.In(metaprops.Formatted), isMetadata)
}
