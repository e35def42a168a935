package features

import (
	"cmp"
	"regexp"
)

// This file tells what a release after the known ones may have from what is a mistake in any release.

// Newer reports whether the level is unknown, and a later release of Apache Kafka or of this package may have it.
func (v MetadataVersion) Newer() bool { return v > Minimum && !v.Known() }

// Newer reports whether the version is that of a release after the known ones. Its servers start from the files of the
// newest known release.
func (e *UnknownReleaseError) Newer() bool {
	v, ok := parseServerVersion(e.Version)
	return ok && v.isNewer()
}

// Release returns the release of Apache Kafka that the version belongs to, such as 4.0 for 8.0.1-ccs. It returns "" if
// the version is malformed.
func (e *UnknownReleaseError) Release() string {
	v, ok := parseServerVersion(e.Version)
	if !ok {
		return ""
	}
	return v.String()
}

// Newer reports whether the name is that of a release after the known ones, or has the form of one of its levels.
func (e *UnknownVersionError) Newer() bool {
	v, _, ok := parseLevelName(e.Release)
	return ok && v.isNewer()
}

// MayBeIn reports whether the name is Newer, and a server of Apache Kafka with this version may know it.
func (e *UnknownVersionError) MayBeIn(version string) bool {
	v, hasClusterID, _ := parseLevelName(e.Release)
	server, ok := parseServerVersion(version)
	return ok && e.Newer() && !hasClusterID && !v.after(server)
}

// parseLevelName returns the release in a text of the form that ParseVersion takes.
func parseLevelName(name string) (v serverVersion, hasClusterID, ok bool) {
	match := regexp.MustCompile(`^(\d+\.\d+)(?:-IV(?:0|[1-9]\d?)|(-KIP1262))?$`).FindStringSubmatch(withoutPatch(name))
	if match == nil {
		return serverVersion{}, false, false
	}
	v, ok = parseServerVersion(match[1])
	return v, match[2] != "", ok && !v.confluent // no level has the numbers of Confluent Platform
}

func (v serverVersion) isNewer() bool {
	newest, _ := parseServerVersion(NewestRelease().name)
	return v.after(newest)
}

func (v serverVersion) after(other serverVersion) bool {
	return cmp.Or(cmp.Compare(v.major, other.major), cmp.Compare(v.minor, other.minor)) > 0
}
