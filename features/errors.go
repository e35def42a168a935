package features

import (
	"fmt"
	"strings"
)

// UnknownVersionError reports a release, or a name of a metadata.version level, that does not exist.
type UnknownVersionError struct {
	Release  string   // as passed to ParseVersion
	Unstable bool     // whether unstable levels were allowed
	Server   *Release // if the caller sets it, the message lists only the levels that this release supports
}

// Error returns Kafka's message, which lists the valid names.
func (e *UnknownVersionError) Error() string {
	var names []string
	for _, v := range Versions() {
		isAllowed := v.Production() || e.Unstable
		if isAllowed && (e.Server == nil || e.Server.DefaultVersion(e.Unstable).Includes(v)) {
			names = append(names, v.String())
		}
	}
	return "Unknown metadata.version '" + e.Release + "'. Supported metadata.version are: " + strings.Join(names, ", ")
}

// SyntaxError reports a text that is not of the form name=level.
type SyntaxError struct {
	Text   string
	Reason string
}

func (e *SyntaxError) Error() string {
	return fmt.Sprintf("feature %q: %s", e.Text, e.Reason)
}

// AmbiguousVersionError reports that metadata.version was chosen twice, by a release and by a level.
type AmbiguousVersionError struct{}

// Error returns Kafka's message.
func (*AmbiguousVersionError) Error() string {
	return "Use --release-version instead of --feature metadata.version=X to avoid ambiguity."
}

// UnsupportedFeatureError reports a feature that does not exist, or that servers of a release do not have.
type UnsupportedFeatureError struct {
	Name   string
	Server *Release // the release without the feature; nil if no release has it
}

// Error returns Kafka's message.
func (e *UnsupportedFeatureError) Error() string {
	return "Unsupported feature: " + e.Name + ". Supported features are: " + e.Server.supportedNames()
}

// UnknownLevelError reports a level that the feature does not have.
type UnknownLevelError struct{ Level Level }

func (e *UnknownLevelError) Error() string {
	if e.Level.Name == MetadataVersionName {
		return fmt.Sprintf("metadata.version has no level %d; its levels are %s", e.Level.Level, StableLevels())
	}
	f, _ := Lookup(e.Level.Name)
	return fmt.Sprintf("%s has no level %d; its levels are 0 to %d", e.Level.Name, e.Level.Level, f.LatestLevel())
}

// UnstableVersionError reports an unstable metadata.version that was not allowed.
type UnstableVersionError struct{ Version MetadataVersion }

func (e *UnstableVersionError) Error() string {
	return fmt.Sprintf("metadata.version %d (%v) is unstable; it requires unstable.feature.versions.enable=true",
		e.Version, e.Version)
}

// UnstableLevelError is UnstableVersionError for the other features.
type UnstableLevelError struct{ Level Level }

func (e *UnstableLevelError) Error() string {
	return fmt.Sprintf("%v is unstable; it requires unstable.feature.versions.enable=true", e.Level)
}

// KRaftVersionError reports a kraft.version that contradicts the kind of quorum.
type KRaftVersionError struct {
	Level        int16
	StaticVoters bool // controller.quorum.voters is set
}

// Error returns a message that begins as Kafka's does.
func (e *KRaftVersionError) Error() string {
	if e.StaticVoters {
		return fmt.Sprintf("Cannot set kraft.version to %d unless controller.quorum.voters is empty: "+
			"a quorum with static voters uses level 0", e.Level)
	}
	return fmt.Sprintf("Cannot set kraft.version to %d if controller.quorum.voters is empty: "+
		"a quorum with dynamic voters uses level 1", e.Level)
}

// RequirementError reports a level whose requirement is not met.
type RequirementError struct {
	Level    Level
	Requires Level
	Have     int16 // the level that the required feature would have
}

func (e *RequirementError) Error() string {
	return fmt.Sprintf("%v requires %v or higher, not %v", e.Level, e.Requires, Level{e.Requires.Name, e.Have})
}
