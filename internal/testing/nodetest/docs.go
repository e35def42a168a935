package nodetest

import (
	"os"
	"path/filepath"
	"testing"
)

// CheckDocs compares files in docs with the texts that a package of this module generates for them. The keys of texts
// are the names of the files. With update it writes the files first.
func CheckDocs(t *testing.T, update bool, texts map[string]string) {
	t.Helper()
	for file, want := range texts {
		path := filepath.Join(moduleRoot(t), "docs", file)
		if update {
			if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		have, err := os.ReadFile(path)
		if err != nil || string(have) != want {
			t.Errorf("docs/%s is out of date (%v): run make docs", file, err)
		}
	}
}

// moduleRoot returns the nearest directory with a go.mod, from the directory of the test upwards.
func moduleRoot(t *testing.T) string {
	t.Helper()
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for dir != filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
		dir = filepath.Dir(dir)
	}
	t.Fatal("the test runs outside the module")
	return ""
}
