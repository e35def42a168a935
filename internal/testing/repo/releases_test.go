//go:build lint

package repo

import (
	"os"
	"regexp"
	"slices"
	"testing"
)

const (
	releasesDir  = "testdata/released"
	releasesPage = releasesDir + "/README.md"
)

// releaseRow matches a release and its commit in the table of releasesPage.
var releaseRow = regexp.MustCompile(`(?m)^\| (\S+) \| [0-9a-f]{7,} \|$`)

// listedReleases returns the versions in that table, the oldest first.
func listedReleases(t *testing.T) (versions []string) {
	for _, row := range releaseRow.FindAllStringSubmatch(readFile(t, releasesPage), -1) {
		versions = append(versions, row[1])
	}
	if versions == nil {
		t.Fatalf("%s lists no release", releasesPage)
	}
	return versions
}

// No release is tagged, so only that table says from which commit a recording was made.
func TestRecordingsNameTheirCommit(t *testing.T) {
	inRoot(t)
	listed := listedReleases(t)
	entries, err := os.ReadDir(releasesDir)
	must(t, err)
	for _, entry := range entries {
		if entry.IsDir() && !slices.Contains(listed, entry.Name()) {
			t.Errorf("%s: add the commit of release %s to the table", releasesPage, entry.Name())
		}
	}
}
