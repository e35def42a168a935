package repo

import (
	"go/version"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// setup-go installs exactly the release of Go that it is given, and forbids Go to download a newer one.
func TestGoOfWorkflows(t *testing.T) {
	const versionFile = ".ci/.go-version"
	goLine := regexp.MustCompile(`(?m)^go (\S+)$`)
	paths := allFiles(t)
	chosen := "go" + strings.TrimSpace(readFile(t, versionFile))
	for _, path := range paths {
		switch {
		case filepath.Base(path) == "go.mod":
			match := goLine.FindStringSubmatch(readFile(t, path))
			if match != nil && version.Compare(chosen, "go"+match[1]) < 0 {
				t.Errorf("%s needs Go %s, but %s chooses %s", path, match[1], versionFile, chosen)
			}
		case filepath.Dir(path) == ".github/workflows":
			text := readFile(t, path)
			usesFile := strings.Count(text, "actions/setup-go@") == strings.Count(text, "go-version-file: "+versionFile)
			if !usesFile || strings.Contains(text, "go-version:") {
				t.Errorf("%s does not take the release of Go from %s", path, versionFile)
			}
		}
	}
}
