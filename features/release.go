package features

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// Release is a release of Apache Kafka and the levels that its servers support.
type Release struct {
	name       string // such as 4.0
	metadata   newest
	features   map[string]newest // those other than metadata.version
	kraftNeeds MetadataVersion   // the metadata.version that kraft.version 1 requires
}

// newest has the highest levels of a feature that servers of a release support.
type newest struct {
	production int16
	unstable   int16 // with unstable.feature.versions.enable
}

func (n newest) level(unstable bool) int16 {
	if unstable {
		return n.unstable
	}
	return n.production
}

// releases has the known releases in ascending order. Other code asks a Release what it can do, and never compares
// its name.
var releases = [...]Release{
	{"3.9", newest{21, 23}, map[string]newest{KRaftVersionName: {1, 1}, "transaction.version": {0, 2}}, 21},
	{"4.0", newest{25, 26}, map[string]newest{KRaftVersionName: {1, 1}, "transaction.version": {2, 2},
		"group.version": {1, 1}, "eligible.leader.replicas.version": {1, 1}}, 21},
	{"4.1", newest{27, 29}, since41(newest{1, 1}, newest{0, 1}), Minimum},
	{"4.2", newest{29, 30}, since41(newest{1, 1}, newest{1, 1}), Minimum},
	{"4.3", newest{30, 31}, since41(newest{1, 1}, newest{1, 1}), Minimum},
	{"4.4", newest{33, 34}, since41(newest{2, 2}, newest{1, 1}), Minimum},
}

// Releases returns the known releases in ascending order.
func Releases() []*Release {
	all := make([]*Release, len(releases))
	for i := range releases {
		all[i] = &releases[i]
	}
	return all
}

// OldestRelease returns the first of Releases.
func OldestRelease() *Release { return &releases[0] }

// NewestRelease returns the last of Releases. Its highest stable level is LatestKafka.
func NewestRelease() *Release { return &releases[len(releases)-1] }

// since41 returns the features of a release from 4.1 on.
func since41(share, streams newest) map[string]newest {
	return map[string]newest{KRaftVersionName: {1, 1}, "transaction.version": {2, 2}, "group.version": {1, 1},
		"eligible.leader.replicas.version": {1, 1}, "share.version": share, "streams.version": streams}
}

// ParseRelease returns the one of Releases that a server's version belongs to, such as 4.0.1 or 4.0. The version can
// also be that of Confluent Platform, such as 8.0.1 or 8.0.1-ccs, which has Apache Kafka 4.0. The error is an
// *UnknownReleaseError.
func ParseRelease(version string) (*Release, error) {
	v, ok := parseServerVersion(version)
	i := slices.IndexFunc(releases[:], func(r Release) bool { return r.name == v.String() })
	if !ok || i < 0 {
		return nil, &UnknownReleaseError{version}
	}
	return &releases[i], nil
}

// serverVersion is the first two numbers of a release of Apache Kafka. A patch release has the levels of its release.
type serverVersion struct {
	major, minor int
	confluent    bool // the text had the numbers of Confluent Platform
}

func (v serverVersion) String() string { return fmt.Sprintf("%d.%d", v.major, v.minor) }

var serverVersionText = sync.OnceValue(func() *regexp.Regexp { // most commands start without it
	return regexp.MustCompile(`^([1-9]\d?|0)\.([1-9]\d?|0)(?:\.\d{1,5})?(-ccs|-ce)?$`)
})

// From Confluent Platform 7.0 on, which has Apache Kafka 3.0, only the major versions differ.
const (
	firstConfluentMajor = 7
	confluentMajorAhead = 4
)

func parseServerVersion(text string) (v serverVersion, ok bool) {
	match := serverVersionText().FindStringSubmatch(text)
	if match == nil {
		return serverVersion{}, false
	}
	v.major, _ = strconv.Atoi(match[1]) // the pattern allows only short numbers
	v.minor, _ = strconv.Atoi(match[2])
	v.confluent = v.major >= firstConfluentMajor
	if v.confluent {
		v.major -= confluentMajorAhead
	}
	hasConfluentSuffix := match[3] != ""
	return v, v.confluent || !hasConfluentSuffix
}

// Before reports whether r is older than other.
func (r *Release) Before(other *Release) bool {
	return r.metadata.production < other.metadata.production
}

// String returns the first two numbers of the release, such as 4.0.
func (r *Release) String() string { return r.name }

// DefaultVersion returns the highest metadata.version that servers of the release support, including unstable levels
// if unstable is true. Kafka's own tools format with it by default.
func (r *Release) DefaultVersion(unstable bool) MetadataVersion {
	return MetadataVersion(r.metadata.level(unstable))
}

// ReadsZeroCheckpoint reports whether servers of the release find the first metadata records of a cluster in the zero
// checkpoint (KIP-1170). Older servers read them from bootstrap.checkpoint.
func (r *Release) ReadsZeroCheckpoint() bool { return r.DefaultVersion(false).SupportsZeroCheckpoint() }

// ReadsProtocolVersion reports whether the release has the setting inter.broker.protocol.version.
func (r *Release) ReadsProtocolVersion() bool { return !r.DefaultVersion(false).ExcludesZooKeeper() }

// AcceptsMixedQuorums reports whether the release's own tool formats a node that has static voters with the options of
// a dynamic quorum, and scripts rely on that. The releases up to 4.0 do.
func (r *Release) AcceptsMixedQuorums() bool {
	const of40 MetadataVersion = 25 // 4.0-IV3
	return of40.Includes(r.DefaultVersion(false))
}

// ReturnsToStaticVoters reports whether a broker of the release asks the static voters again when the leader does not
// respond at its advertised address. The releases up to 4.1 do (KAFKA-19354).
func (r *Release) ReturnsToStaticVoters() bool {
	const of41 MetadataVersion = 27 // 4.1-IV1
	return of41.Includes(r.DefaultVersion(false))
}

// Supports reports whether servers of the release support a level, which may be unstable if unstable is true.
func (r *Release) Supports(l Level, unstable bool) bool {
	highest := r.features[l.Name]
	if l.Name == MetadataVersionName {
		highest = r.metadata
	}
	return Level{l.Name, highest.level(unstable)}.Includes(l)
}

// check returns an error for each level that servers of the release do not support. given has the chosen levels, and
// final has all.
func (r *Release) check(unstable bool, given, final map[string]int16) (errs []error) {
	limit := func(name string, n newest) {
		newest := Level{name, n.level(unstable)}
		l := Level{name, final[name]}
		if !newest.Includes(l) {
			errs = append(errs, &NewerThanReleaseError{l, newest, r})
		}
	}
	limit(MetadataVersionName, r.metadata)
	if v := final[MetadataVersionName]; final[KRaftVersionName] == 1 && !MetadataVersion(v).Includes(r.kraftNeeds) {
		errs = append(errs, &RequirementError{Level{KRaftVersionName, 1}, Level{MetadataVersionName, int16(r.kraftNeeds)}, v})
	}
	for _, f := range registry {
		if _, ok := given[f.name]; !ok || final[f.name] > f.LatestLevel() {
			continue // the default fits, and what no release has is an error already
		}
		if n, ok := r.features[f.name]; ok {
			limit(f.name, n)
		} else {
			errs = append(errs, &UnsupportedFeatureError{f.name, r})
		}
	}
	return errs
}

// supportedNames lists the features of the release alphabetically. nil stands for the newest one, which has them all.
func (r *Release) supportedNames() string {
	names := slices.Sorted(maps.Keys(cmp.Or(r, NewestRelease()).features))
	return strings.Join(names, ", ")
}

// UnknownReleaseError reports a version of a server that is not of a known release.
type UnknownReleaseError struct{ Version string }

func (e *UnknownReleaseError) Error() string {
	known := fmt.Sprintf("the known ones are %s to %s", OldestRelease(), NewestRelease())
	if v, ok := parseServerVersion(e.Version); ok && v.confluent {
		return fmt.Sprintf("Confluent Platform %s has Apache Kafka %v, which is not a known release; %s", e.Version, v, known)
	}
	return fmt.Sprintf("%q is not a known release of Apache Kafka; %s", e.Version, known)
}

// NewerThanReleaseError reports a level that servers of a release do not support yet.
type NewerThanReleaseError struct {
	Level  Level
	Newest Level // the highest level of the feature that they support
	Server *Release
}

func (e *NewerThanReleaseError) Error() string {
	if e.Level.Name == MetadataVersionName && MetadataVersion(e.Level.Level).SupportsClusterID() {
		return fmt.Sprintf("%v is a level of kstorage, which no known release of Kafka supports", e.Level)
	}
	return fmt.Sprintf("%v is too new for servers of Kafka %v; they support up to %v", e.Level, e.Server, e.Newest)
}
