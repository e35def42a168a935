//go:build lint

package repo

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const releasesPage = "testdata/released/README.md"

// releaseRow matches a release and its commit in the table of releasesPage.
var releaseRow = regexp.MustCompile(`(?m)^\| (\S+) \| ([0-9a-f]{7})[0-9a-f]* \|$`)

// TestReleasesAreNamedByVersion refuses the commit ids of releases outside CHANGELOG.md and testdata. A user knows the
// version, not the commit.
func TestReleasesAreNamedByVersion(t *testing.T) {
	inRoot(t)
	commits := map[string]string{} // by version
	for _, row := range releaseRow.FindAllStringSubmatch(readFile(t, releasesPage), -1) {
		commits[row[1]] = row[2]
	}
	recordings, err := filepath.Glob("testdata/released/*/names.txt")
	if err != nil || len(recordings) == 0 {
		t.Fatalf("no recordings: %v", err)
	}
	for _, file := range recordings {
		if version := filepath.Base(filepath.Dir(file)); commits[version] == "" {
			t.Errorf("%s: add the commit of release %s to the table", releasesPage, version)
		}
	}
	for _, path := range allFiles(t) {
		if path == "CHANGELOG.md" || strings.Contains(path, "testdata/") {
			continue
		}
		lines := strings.Split(readFile(t, path), "\n")
		for version, commit := range commits {
			for i, line := range lines {
				if strings.Contains(line, commit) {
					t.Errorf("%s:%d: %q: use %s", path, i+1, commit, version)
				}
			}
		}
	}
}
