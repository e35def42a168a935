package election

import (
	"errors"
	"strings"
	"syscall"
	"testing"
)

// The path of the directory leaves no room for the name of a file. Unlike a permission, that also stops root.
func TestFailedWriteOfAFile(t *testing.T) {
	t.Chdir(t.TempDir())
	plan := NewPlan([]Partition{offline(running(1, 9, 4))}, Lost{})
	dir := strings.Repeat(strings.Repeat("d", 200)+"/", 21)[:syscall.PathMax-2]
	if files, err := plan.WriteFiles(dir); !errors.Is(err, syscall.ENAMETOOLONG) {
		t.Errorf("%+v, %v, want %v", files, err, syscall.ENAMETOOLONG)
	}
}
