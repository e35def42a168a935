package features

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// MetadataVersion is a level of metadata.version. A level that does not exist includes no other, and has no
// capability.
type MetadataVersion int16

// Levels of metadata.version.
const (
	Minimum             MetadataVersion = 7    // 3.3-IV3, the lowest level
	LatestKafka         MetadataVersion = 33   // 4.4-IV2, the highest stable level of Apache Kafka
	latestKafkaUnstable MetadataVersion = 34   // 4.5-IV0, the same with unstable.feature.versions.enable
	KIP1262             MetadataVersion = 1262 // 4.4-KIP1262: ours, 4.4-IV2 and the cluster id in the metadata
)

// These levels stay when LatestKafka rises.
const (
	// Baseline is the default if the release of the server is not known: 4.4-IV2. So a newer version of this package
	// formats a node that the same server can start from.
	Baseline MetadataVersion = 33
	// BaseOfKIP1262 is the level to which KIP1262 adds the cluster id, and the only one to which it can be lowered.
	BaseOfKIP1262 MetadataVersion = 33

	unstableBaseline MetadataVersion = 34 // 4.5-IV0, Kafka 4.4's default with unstable levels
)

// version is what the registry knows about a level of metadata.version.
type version struct {
	level          MetadataVersion
	name           string
	production     bool // otherwise it needs unstable.feature.versions.enable
	metadataChange bool // the level changed the metadata, so a downgrade below it loses metadata
}

// versions are the levels of Apache Kafka from Minimum up. Ours are in clusterIDLevels.
var versions = [...]version{
	{7, "3.3-IV3", true, true},
	{8, "3.4-IV0", true, true},
	{9, "3.5-IV0", true, false},
	{10, "3.5-IV1", true, false},
	{11, "3.5-IV2", true, true},
	{12, "3.6-IV0", true, false},
	{13, "3.6-IV1", true, true},
	{14, "3.6-IV2", true, true},
	{15, "3.7-IV0", true, true},
	{16, "3.7-IV1", true, false},
	{17, "3.7-IV2", true, true},
	{18, "3.7-IV3", true, false},
	{19, "3.7-IV4", true, false},
	{20, "3.8-IV0", true, false},
	{21, "3.9-IV0", true, false},
	{22, "4.0-IV0", true, false},
	{23, "4.0-IV1", true, true},
	{24, "4.0-IV2", true, false},
	{25, "4.0-IV3", true, false},
	{26, "4.1-IV0", true, false},
	{27, "4.1-IV1", true, false},
	{28, "4.2-IV0", true, false},
	{29, "4.2-IV1", true, false},
	{30, "4.3-IV0", true, true},
	{31, "4.4-IV0", true, false},
	{32, "4.4-IV1", true, true},
	{33, "4.4-IV2", true, true},
	{34, "4.5-IV0", false, false},
}

// Versions returns all levels: those of Apache Kafka in ascending order, then ours.
func Versions() []MetadataVersion {
	var all []MetadataVersion
	for _, v := range versions {
		all = append(all, v.level)
	}
	for _, own := range clusterIDLevels {
		all = append(all, own.level)
	}
	return all
}

// StableLevels lists the stable levels for a person to read.
func StableLevels() string {
	text := fmt.Sprintf("%d (%v) to %d (%v)", Minimum, Minimum, LatestKafka, LatestKafka)
	for _, own := range clusterIDLevels {
		text += fmt.Sprintf(", and %d (%s)", own.level, own.name)
	}
	return text
}

// Known reports whether the level exists.
func (v MetadataVersion) Known() bool {
	return (v >= Minimum && v <= latestKafkaUnstable) || v.SupportsClusterID()
}

// Includes reports whether a cluster at level v has all that came with the level other. The numbers do not show that:
// 4.4-KIP1262 includes 4.4-IV2 and lower levels, but no later one, such as 4.5-IV0.
func (v MetadataVersion) Includes(other MetadataVersion) bool {
	switch {
	case !v.Known():
		return false
	case other.SupportsClusterID():
		return other <= v
	}
	return other <= v.WithoutClusterID()
}

// entry returns the registry's line for v, an empty one if there is none.
func (v MetadataVersion) entry() version {
	switch {
	case !v.Known():
		return version{}
	case v.SupportsClusterID():
		return version{level: v, name: clusterIDLevels[v-KIP1262].name, production: true, metadataChange: true}
	}
	return versions[v-Minimum]
}

// String returns the name of the level, such as 4.4-IV2, or "level N" if there is no level N.
func (v MetadataVersion) String() string {
	if name := v.entry().name; name != "" {
		return name
	}
	return "level " + strconv.Itoa(int(v))
}

// Release returns the Kafka release that introduced the level, such as 4.4.
func (v MetadataVersion) Release() string {
	release, _, _ := strings.Cut(v.String(), "-")
	return release
}

// Production reports whether the level is stable. An unstable one requires unstable.feature.versions.enable=true.
func (v MetadataVersion) Production() bool { return v.entry().production }

// DidMetadataChange reports whether this level changed the metadata format. An upgrade to it cannot be undone without
// loss of metadata (KIP-778), but see DropsClusterID.
func (v MetadataVersion) DidMetadataChange() bool { return v.entry().metadataChange }

// ParseVersion returns the level for the name of a level, such as 4.0-IV3, or for a release. A release, such as 4.0 or
// 4.0.1, stands for its highest stable level in Apache Kafka. The names of unstable levels are accepted only if
// unstable is true. The error is an *UnknownVersionError.
func ParseVersion(release string, unstable bool) (MetadataVersion, error) {
	name := withoutPatch(release)
	for _, v := range slices.Backward(Versions()) {
		switch {
		case v.Production() && !v.SupportsClusterID() && v.Release() == name, // the newest comes first
			v.String() == name && (v.Production() || unstable):
			return v, nil
		}
	}
	return 0, &UnknownVersionError{Release: release, Unstable: unstable}
}

// withoutPatch returns the first two parts, so that 4.0.1 is 4.0, and as in Kafka 4.0-IV3.1 is 4.0-IV3. As in Java,
// empty trailing parts are dropped: "4.0." has two and is taken whole, which no level matches.
func withoutPatch(release string) string {
	if parts := strings.Split(strings.TrimRight(release, "."), "."); len(parts) > 2 {
		return parts[0] + "." + parts[1]
	}
	return release
}

// DefaultVersion returns the level with which a node is formatted if the release of its server is not known.
//
//   - If the cluster id is known, it is that of Apache Kafka 4.4: Baseline, or 4.5-IV0 if unstable is true.
//   - If not, it is 4.4-KIP1262, at which the cluster's metadata includes the id. Apache Kafka cannot read it.
func DefaultVersion(clusterIDKnown, unstable bool) MetadataVersion {
	switch {
	case !clusterIDKnown:
		return KIP1262
	case unstable:
		return unstableBaseline
	default:
		return Baseline
	}
}
