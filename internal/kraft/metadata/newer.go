package metadata

import (
	"errors"
	"fmt"

	"kstorage/features"
	"kstorage/internal/kraft/record"
)

// FixNewer is the way out for intact metadata that this release cannot read.
const FixNewer = "upgrade kstorage to a release that supports the cluster's metadata.version"

// IsNewer reports whether an error is about a metadata.version or a record that a later release may know.
func IsNewer(err error) bool {
	if e, ok := errors.AsType[*features.UnknownLevelError](err); ok {
		return e.Level.Name == features.MetadataVersionName && features.MetadataVersion(e.Level.Level).Newer()
	}
	e, ok := errors.AsType[*record.CorruptError](err)
	return ok && e.Unknown
}

// NewerWarnings returns the warning of a command that goes on at a metadata.version of a later release, or nil.
func NewerWarnings(level features.MetadataVersion) []string {
	if !level.Newer() {
		return nil
	}
	return []string{fmt.Sprintf("metadata.version %d is newer than this release of kstorage. Upgrade kstorage", level)}
}
