// Package recorded lets tests judge a recorded run of Kafka's tools by the release that made it.
package recorded

import (
	"regexp"
	"strings"
	"testing"

	"kstorage/features"
)

var version = regexp.MustCompile(`Recorded with Apache Kafka (\d+\.\d+)`)

// Release returns the release that the comment of a case in testdata/golden names.
func Release(t testing.TB, comment string) *features.Release {
	t.Helper()
	match := version.FindStringSubmatch(comment)
	if match == nil {
		t.Fatal("the case is not recorded yet: run make record")
	}
	release, err := features.ParseRelease(match[1])
	if err != nil {
		t.Fatal(err)
	}
	return release
}

// WithoutLaterFeatures removes the lines of version-mapping that show a feature of a later release as disabled.
func WithoutLaterFeatures(stdout string, release *features.Release) string {
	for _, f := range features.All() {
		if !release.Supports(features.Level{Name: f.Name(), Level: 1}, true) {
			stdout = strings.ReplaceAll(stdout, "\n"+f.Name()+"=0\n", "\n")
		}
	}
	return stdout
}

// sortedProperties is the end of a meta.properties that Kafka's tool has written on Java 25.
var sortedProperties = regexp.MustCompile(`(?m)^(cluster\.id=.*\n)(directory\.id=.*\n)(node\.id=.*\n)(version=.*\n)\z`)

// InOrderOfJava17 returns a meta.properties of Kafka's tool as that tool writes it on Java 17, whose order of the keys
// we use. On Java 25, it sorts them. Any other text stays as it is.
func InOrderOfJava17(properties string) string {
	return sortedProperties.ReplaceAllString(properties, "$3$2$4$1")
}
