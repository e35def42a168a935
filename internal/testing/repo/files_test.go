package repo

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// ignored are the entries of the root that git ignores.
var ignored = []string{".git", ".cache", "bin", "data", "data2", "data3", "dist", "tutorial"}

// allFiles changes to the root of the repository, and returns the paths of its files. It needs no git, so it also works
// in a source archive.
func allFiles(t *testing.T) (paths []string) {
	t.Helper()
	inRoot(t)
	must(t, filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		switch skip := slices.Contains(ignored, path); {
		case err != nil:
			return err
		case skip && d.IsDir():
			return fs.SkipDir
		case !skip && d.Type().IsRegular():
			paths = append(paths, path)
		}
		return nil
	}))
	return paths
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	return string(text)
}
