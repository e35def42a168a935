//go:build lint

package repo

import (
	"path/filepath"
	"regexp"
	"testing"
)

const releasesPage = "testdata/released/README.md"

// releaseRow matches a release and its commit in the table of releasesPage.
var releaseRow = regexp.MustCompile(`(?m)^\| (\S+) \| [0-9a-f]{7,} \|$`)

// No release is tagged, so only that table says from which commit a recording was made.
func TestRecordingsNameTheirCommit(t *testing.T) {
	inRoot(t)
	listed := map[string]bool{} // by version
	for _, row := range releaseRow.FindAllStringSubmatch(readFile(t, releasesPage), -1) {
		listed[row[1]] = true
	}
	recordings, err := filepath.Glob("testdata/released/*/names.txt")
	if err != nil || len(recordings) == 0 {
		t.Fatalf("no recordings: %v", err)
	}
	for _, file := range recordings {
		if version := filepath.Base(filepath.Dir(file)); !listed[version] {
			t.Errorf("%s: add the commit of release %s to the table", releasesPage, version)
		}
	}
}
