package disk_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"kstorage/internal/base/disk"
)

func TestNames(t *testing.T) {
	dir := t.TempDir()
	want := []string{"a", "b", "c"}
	for _, name := range want {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if got := slices.Sorted(disk.Names(dir)); !slices.Equal(got, want) {
		t.Errorf("the names are %q", got)
	}
	for _, path := range []string{"a", "missing"} {
		if got := slices.Collect(disk.Names(filepath.Join(dir, path))); got != nil {
			t.Errorf("%s has the names %q", path, got)
		}
	}
}
