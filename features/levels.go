package features

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"kstorage/internal/base/javatext"
)

// ParseLevel reads a level of the form name=level, in which level is a number. It does not check whether the feature
// and the level exist. The error is a *SyntaxError.
func ParseLevel(arg string) (Level, error) {
	name, text, ok := strings.Cut(arg, "=")
	if !ok {
		return Level{}, &SyntaxError{arg, "there is no equals sign; the form is name=level"}
	}
	text = javatext.Trim(text)
	n, err := javatext.ParseInt(text, 16)
	switch {
	case err == nil:
		return Level{javatext.Trim(name), int16(n)}, nil
	case strings.Contains(text, ","):
		return Level{}, &SyntaxError{arg, "the level is not a number; each feature needs its own option"}
	case javatext.Trim(name) == MetadataVersionName:
		if v, err := ParseVersion(text, true); err == nil {
			return Level{}, &SyntaxError{arg, fmt.Sprintf("the level is not a number; the number of %s is %d", text, v)}
		}
	}
	return Level{}, &SyntaxError{arg, "the level is not a 16-bit integer; version-mapping lists the levels of a release"}
}

// ParseLevels calls ParseLevel for each argument, and keeps their order and duplicates. The error joins one
// *SyntaxError for each invalid argument.
func ParseLevels(args []string) ([]Level, error) {
	levels, errs := make([]Level, len(args)), make([]error, len(args))
	for i, arg := range args {
		levels[i], errs[i] = ParseLevel(arg)
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return levels, nil
}

// Choice has the levels that the operator chose for a new node.
type Choice struct {
	Release      MetadataVersion // 0 if not chosen
	Default      MetadataVersion // used if neither Release nor Features has a metadata.version; see DefaultVersion
	Features     []Level         // the last level of a feature counts
	StaticVoters bool            // controller.quorum.voters is set
	Unstable     bool            // unstable.feature.versions.enable is true
	Server       *Release        // the release that must support the levels; nil for any
}

// Resolved has the levels with which a node is formatted.
type Resolved struct {
	MetadataVersion MetadataVersion
	KRaftVersion    int16
	Records         []Level // metadata.version, then the other features above level 0 in alphabetical order
}

// Resolve completes c with default levels. It checks that features and levels exist, that requirements are met, and
// that the server supports the levels. It reports all problems at once, joined: *AmbiguousVersionError,
// *KRaftVersionError, *NewerThanReleaseError, *RequirementError, *UnknownLevelError, *UnstableLevelError,
// *UnstableVersionError and *UnsupportedFeatureError.
func Resolve(c Choice) (Resolved, error) {
	// The errors are in the order in which Kafka finds them: it prints the first one only.
	given := make(map[string]int16, len(c.Features))
	for _, l := range c.Features {
		given[l.Name] = l.Level
	}
	var errs []error
	v, versionErr := c.version(given)
	if versionErr != nil {
		errs = append(errs, versionErr)
	}
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if _, ok := Lookup(name); !ok && name != MetadataVersionName {
			errs = append(errs, &UnsupportedFeatureError{name, c.Server})
		}
	}

	resolved := Resolved{MetadataVersion: v, KRaftVersion: 1, Records: []Level{{MetadataVersionName, int16(v)}}}
	if c.StaticVoters {
		resolved.KRaftVersion = 0
	}
	if l, ok := given[KRaftVersionName]; ok && l != resolved.KRaftVersion {
		if c.StaticVoters || l == 0 {
			errs = append(errs, &KRaftVersionError{l, c.StaticVoters})
		} else {
			errs = append(errs, &UnknownLevelError{Level{KRaftVersionName, l}})
		}
	}

	features := slices.DeleteFunc(All(), func(f Feature) bool { return f.name == KRaftVersionName })
	slices.SortFunc(features, func(a, b Feature) int { return strings.Compare(a.name, b.name) })
	final := map[string]int16{MetadataVersionName: int16(v), KRaftVersionName: resolved.KRaftVersion}
	for _, f := range features {
		l, ok := given[f.name]
		if !ok {
			l = min(f.DefaultLevel(v), f.highestLevel(c.Unstable))
			if c.Server != nil {
				l = min(l, c.Server.features[f.name].level(c.Unstable))
			}
		}
		final[f.name] = l
		requires, err := Requirements(Level{f.name, l})
		if err != nil {
			errs = append(errs, err)
		} else if c.Server == nil && l > f.highestLevel(c.Unstable) { // a server's own limits are checked below
			errs = append(errs, &UnstableLevelError{Level{f.name, l}})
		}
		for _, r := range requires {
			// Without a metadata.version there is nothing to compare with.
			if have := final[r.Name]; !(Level{r.Name, have}).Includes(r) && versionErr == nil {
				errs = append(errs, &RequirementError{Level{f.name, l}, r, have})
			}
		}
		if l > 0 {
			resolved.Records = append(resolved.Records, Level{f.name, l})
		}
	}
	if c.Server != nil && versionErr == nil {
		errs = append(errs, c.Server.check(c.Unstable, given, final)...)
	}
	if len(errs) > 0 {
		return Resolved{}, errors.Join(errs...)
	}
	return resolved, nil
}

// version returns the metadata.version of c.
func (c Choice) version(given map[string]int16) (MetadataVersion, error) {
	v := cmp.Or(c.Release, c.Default)
	if l, ok := given[MetadataVersionName]; ok {
		if c.Release != 0 {
			return 0, &AmbiguousVersionError{}
		}
		v = MetadataVersion(l)
	}
	if !v.Known() {
		return 0, &UnknownLevelError{Level{MetadataVersionName, int16(v)}}
	}
	if !v.Production() && !c.Unstable {
		return 0, &UnstableVersionError{v}
	}
	return v, nil
}
