package repo

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

// projectEntries are the project's entries in the root. All else there is the user's, such as an unpacked Kafka.
var projectEntries = []string{
	".ci", ".github", ".gitignore", "CHANGELOG.md", "COMPAT.md", "CONTRIBUTING.md", "LICENSE", "Makefile", "README.md",
	"SECURITY.md", "bench", "checkpoint", "cmd", "docs", "examples", "features", "format", "go.mod", "go.sum",
	"internal", "interop", "metaprops", "release", "testdata",
}

// allFiles changes to the root of the repository, and returns the paths of its files. It needs no git, so it also works
// in a source archive.
func allFiles(t *testing.T) (paths []string) {
	t.Helper()
	inRoot(t)
	for _, entry := range projectEntries {
		must(t, filepath.WalkDir(entry, func(path string, d fs.DirEntry, err error) error {
			if err == nil && d.Type().IsRegular() {
				paths = append(paths, path)
			}
			return err
		}))
	}
	return paths
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	return string(text)
}
