package nodetest

import (
	"os"
	"testing"
)

// PowerDropped is set in the environment of a process after DropPowerOverFiles.
const PowerDropped = "KSTORAGE_TEST_POWER_DROPPED"

// Scratch is t.TempDir, but in memory if possible: the tests format some two thousand nodes with a dozen syncs each,
// and other tests check what a crash leaves on disk.
func Scratch(t testing.TB) string {
	dir, err := os.MkdirTemp("/dev/shm", "kstorage-test-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}
