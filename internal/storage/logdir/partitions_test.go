package logdir

import (
	"errors"
	"os"
	"slices"
	"testing"

	"kstorage/internal/base/disk"
)

func TestPartitions(t *testing.T) {
	t.Chdir(t.TempDir())
	err := errors.Join(
		os.Mkdir("orders-0", 0o700),
		os.Mkdir("orders-1.0a1b-delete", 0o700),
		os.Mkdir("__cluster_metadata-0", 0o700),
		os.Mkdir("lost+found", 0o700),
		os.WriteFile("meta.properties.bak-20261229", nil, 0o600),
		os.Symlink("meta.properties.bak-20261229", "link-to-file-1"),
		os.Symlink("orders-0", "moved-0"),
		os.Symlink("missing", "unmounted-0"),
	)
	if err != nil {
		t.Fatal(err)
	}
	got, err := Partitions(disk.OS, ".")
	want := []string{"moved-0", "orders-0", "orders-1.0a1b-delete", "unmounted-0"}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
