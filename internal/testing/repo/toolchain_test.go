package repo

import (
	"go/version"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// setup-go installs the newest patch of Go only if it gets check-latest and a release without a patch. It forbids Go to
// download a newer release.
func TestGoOfWorkflows(t *testing.T) {
	const versionFile = ".ci/.go-version"
	goLine := regexp.MustCompile(`(?m)^go (\S+)$`)
	paths := allFiles(t)
	chosen := "go" + strings.TrimSpace(readFile(t, versionFile))
	if chosen != version.Lang(chosen) {
		t.Errorf("%s names the patch %s, so the workflows would miss security fixes", versionFile, chosen)
	}
	for _, path := range paths {
		switch {
		case filepath.Base(path) == "go.mod":
			match := goLine.FindStringSubmatch(readFile(t, path))
			if match != nil && version.Compare(chosen, version.Lang("go"+match[1])) < 0 {
				t.Errorf("%s needs Go %s, but %s chooses %s", path, match[1], versionFile, chosen)
			}
		case filepath.Dir(path) == ".github/workflows":
			text := readFile(t, path)
			setups := strings.Count(text, "actions/setup-go@")
			if strings.Count(text, "check-latest: true") != setups {
				t.Errorf("%s does not ask for the newest patch of Go", path)
			}
			usesFile := setups == strings.Count(text, "go-version-file: "+versionFile)
			if !usesFile || strings.Contains(text, "go-version:") {
				t.Errorf("%s does not take the release of Go from %s", path, versionFile)
			}
		}
	}
}

func TestMakeUsesInstalledGo(t *testing.T) {
	inRoot(t)
	if strings.Contains(readFile(t, "Makefile"), "GOTOOLCHAIN") {
		t.Error("the Makefile chooses a release of Go, although the installed one may have more security fixes")
	}
}
