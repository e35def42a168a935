package cli

import (
	"fmt"
	"strconv"
	"strings"

	"kstorage/features"
	"kstorage/internal/base/problem"
)

// FixLevel returns the advice for an error of package features about a name or a level, or "". server is the release
// that limits the levels of this call, or nil.
func (a *Args) FixLevel(err error, server *features.Release) string {
	switch e := err.(type) {
	case *features.UnknownVersionError:
		return a.fixRelease(e, server)
	case *features.UnsupportedFeatureError:
		if typo := FixFeatureName(e.Name); typo != "" {
			return typo
		}
	}
	if !mayBeNewer(err) {
		return ""
	}
	return fixNewer()
}

func fixNewer() string {
	return fmt.Sprintf("if that value is from a Kafka release after %v, upgrade kstorage", features.NewestRelease())
}

// FixFeatureName returns the fix for a misspelt name of a feature, or "".
func FixFeatureName(word string) string {
	var names []string
	for _, l := range features.Mapping(features.LatestKafka) {
		switch {
		case word == l.Name:
			return ""
		case word+".version" == l.Name:
			return "did you mean " + l.Name + "?"
		case strings.HasPrefix(word, l.Name+"="):
			return "pass only the name " + l.Name + ", without a level"
		}
		names = append(names, l.Name)
	}
	return problem.DidYouMean(word, names)
}

// fixRelease returns the fix for a text that names no release.
func (a *Args) fixRelease(e *features.UnknownVersionError, server *features.Release) string {
	newest := features.LatestKafka
	if server != nil {
		newest = server.DefaultVersion(false)
	}
	inRange := fmt.Sprintf("pass a release from %s to %s", features.Minimum.Release(), newest.Release())
	number, _ := strconv.ParseInt(e.Release, 10, 16) // 0 is no level
	level := features.MetadataVersion(number)
	confluent, _ := features.ParseRelease(e.Release)
	_, takesLatest := a.takes("latest")
	switch {
	case e.Release == "":
		return FixEmptyVariable
	case strings.EqualFold(e.Release, "latest") && takesLatest && !a.has("latest") && !a.has(Feature):
		return "for the newest release that all nodes support, replace the option and its value with --latest"
	case level.Known() && newest.Includes(level):
		return fmt.Sprintf("%d is the number of a level: pass its name, %v", level, level)
	case confluent != nil && newest.Includes(confluent.DefaultVersion(false)):
		return fmt.Sprintf("if that is a version of Confluent Platform, pass its release of Kafka, %v", confluent)
	case e.Newer() && newest == features.LatestKafka:
		return inRange + "\n" + fixNewer()
	}
	return inRange
}

func mayBeNewer(err error) bool {
	switch e := err.(type) {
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
