package cli

import (
	"fmt"

	"kstorage/features"
)

// FixIfNewer returns the advice for an error of package features about a name or a level that a later release of Kafka
// may have. It returns "" for any other error.
func FixIfNewer(err error) string {
	if !mayBeNewer(err) {
		return ""
	}
	return fmt.Sprintf("if that is of a Kafka release after %v, upgrade kstorage", features.NewestRelease())
}

func mayBeNewer(err error) bool {
	switch e := err.(type) {
	case *features.UnknownVersionError:
		return e.Newer()
	case *features.UnsupportedFeatureError:
		_, isKnown := features.Lookup(e.Name)
		return !isKnown
	case *features.UnknownLevelError:
		if e.Level.Name == features.MetadataVersionName {
			return features.MetadataVersion(e.Level.Level).Newer()
		}
		return e.Level.Level > 0
	case *features.UnstableVersionError, *features.UnstableLevelError:
		return true
	}
	return false
}
