// Package features lists the feature levels of Apache Kafka: which exist, which a release uses, and which servers
// support them.
//
// A cluster has one finalized level for each feature (KIP-584). The most important feature is metadata.version
// (KIP-778). Its level decides which records and requests the nodes may use. Each of its levels has a name: 4.4-IV2
// is level 33, which came with Kafka 4.4. The other features (KIP-1022) start at level 0, which means disabled.
//
//	metadata.version   7 (3.3-IV3) to 33 (4.4-IV2), 34 (4.5-IV0, unstable), 1262 (4.4-KIP1262)
//	kraft.version      0 if the voters are static (controller.quorum.voters), else 1 (KIP-853)
//	other features     0 to Feature.LatestLevel
//
// These are the levels of Apache Kafka 4.4.0 and one more: 4.4-KIP1262 is 4.4-IV2 with a ClusterIdRecord (KIP-1262).
// Its number is far from those that Apache Kafka will use, so that no server takes it for a level of its own. So levels
// are not ordered by their numbers; ask MetadataVersion.Includes. Features that Kafka uses only in its own tests are
// left out.
package features

import (
	"slices"
	"strconv"
)

// Names of the features that have rules of their own.
const (
	MetadataVersionName = "metadata.version"
	KRaftVersionName    = "kraft.version"
)

// Level is a feature at a level, such as group.version=1.
type Level struct {
	Name  string `json:"name"`
	Level int16  `json:"level"`
}

// String returns name=level. For metadata.version it adds the name of the level: metadata.version=33 (4.4-IV2).
func (l Level) String() string {
	s := l.Name + "=" + strconv.Itoa(int(l.Level))
	if v := MetadataVersion(l.Level); l.Name == MetadataVersionName && v.Known() {
		s += " (" + v.String() + ")"
	}
	return s
}

// Includes reports whether a cluster at level l has all that other has, which is a level of the same feature.
func (l Level) Includes(other Level) bool {
	if l.Name == MetadataVersionName {
		return MetadataVersion(l.Level).Includes(MetadataVersion(other.Level))
	}
	return l.Level >= other.Level
}

// Feature is a feature other than metadata.version.
type Feature struct {
	name   string
	levels []level // from level 0 up
}

// level is what the registry knows about a level of a feature.
type level struct {
	since    MetadataVersion // the first metadata.version whose default is this level or a higher one
	requires []Level         // the levels that must be finalized with it
}

// registry has the features in the order in which Kafka lists them.
var registry = [...]Feature{
	{KRaftVersionName, []level{{since: Minimum}, {since: 21}}},
	{"transaction.version", []level{{since: Minimum}, {since: 24}, {since: 24}}},
	{"group.version", []level{{since: Minimum}, {since: 22}}},
	{"eligible.leader.replicas.version", []level{
		{since: Minimum}, {since: 26, requires: []Level{{MetadataVersionName, 23}}},
	}},
	{"share.version", []level{{since: Minimum}, {since: 28}, {since: 31}}},
	{"streams.version", []level{{since: Minimum}, {since: 29}}},
}

// Lookup returns the feature with the given name. It does not know metadata.version; see MetadataVersion for that.
func Lookup(name string) (Feature, bool) {
	for _, f := range registry {
		if f.name == name {
			return f, true
		}
	}
	return Feature{}, false
}

// All returns all features except metadata.version, in the order of Kafka's tools.
func All() []Feature {
	return slices.Clone(registry[:])
}

// Name returns the name of the feature, such as group.version.
func (f Feature) Name() string { return f.name }

// LatestLevel returns the highest level of the feature, which may be unstable. The lowest is 0.
func (f Feature) LatestLevel() int16 { return int16(len(f.levels) - 1) }

// highestLevel returns the highest stable level, or LatestLevel if unstable is true. The row of the newest release says
// which levels are stable.
func (f Feature) highestLevel(unstable bool) int16 {
	return NewestRelease().features[f.name].level(unstable)
}

// DefaultLevel returns the level that a new cluster with metadata.version v gets by default.
func (f Feature) DefaultLevel(v MetadataVersion) int16 {
	for l := len(f.levels) - 1; l > 0; l-- {
		if v.Includes(f.levels[l].since) {
			return int16(l)
		}
	}
	return 0
}

// Mapping returns the default levels of a new cluster with metadata.version v, in the order of Kafka's version-mapping
// command: metadata.version first, then every other feature, including those at level 0.
func Mapping(v MetadataVersion) []Level {
	levels := []Level{{MetadataVersionName, int16(v)}}
	for _, f := range registry {
		levels = append(levels, Level{f.name, f.DefaultLevel(v)})
	}
	return levels
}

// Requirements returns the lowest levels of other features that l requires. Most levels require none. Errors are
// *UnsupportedFeatureError and *UnknownLevelError.
func Requirements(l Level) ([]Level, error) {
	if l.Name == MetadataVersionName {
		if !MetadataVersion(l.Level).Known() {
			return nil, &UnknownLevelError{l}
		}
		return nil, nil
	}
	f, ok := Lookup(l.Name)
	if !ok {
		return nil, &UnsupportedFeatureError{Name: l.Name}
	}
	if l.Level < 0 || l.Level > f.LatestLevel() {
		return nil, &UnknownLevelError{l}
	}
	return slices.Clone(f.levels[l.Level].requires), nil
}
