package format

import (
	"errors"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/base/disk"
	"kstorage/internal/testing/crashdisk"
)

// Two runs must never keep each other out, because then neither formats the node.
func TestEachOrderOfLocks(t *testing.T) {
	for _, existing := range [][]string{{}, {"d1"}, {"d2", "d3"}, {"d1", "d2", "d3"}} {
		t.Run(fmt.Sprint(existing), func(t *testing.T) {
			r := race{Dir: filepath.Join(t.TempDir(), "node")}
			var explore func(switches []int)
			explore = func(switches []int) {
				r.reset(t, existing)
				results, steps, contested := r.inTurns(switches)
				r.check(t, strings.Join(steps, ", "), results[0], results[1])
				// Each further order has one more switch, after the last one.
				for step := contested; step > 0 && !slices.Contains(switches, step); step-- {
					explore(append(slices.Clone(switches), step))
				}
			}
			explore(nil)
		})
	}
}

func TestPlanFindsNodeAfterMissingDirectory(t *testing.T) {
	r := race{Dir: t.TempDir()}
	r.reset(t, []string{"d2"})
	running := faults{"Lock " + filepath.Join(r.Dir, "d2", ".lock"): disk.ErrLocked}
	if _, err := newPlan(r.options(), crashdisk.WithFaults(disk.OS, running)); !errors.Is(err, disk.ErrLocked) {
		t.Errorf("got %v, want ErrLocked", err)
	}
}

// reset leaves only these directories, empty.
func (r race) reset(t *testing.T, dirs []string) {
	t.Helper()
	if err := os.RemoveAll(r.Dir); err != nil {
		t.Fatal(err)
	}
	for _, dir := range dirs {
		if err := os.MkdirAll(filepath.Join(r.Dir, dir), 0o755); err != nil {
			t.Fatal(err)
		}
	}
}

// inTurns lets two runs take turns: the turn changes after each step whose number is in switches, and when a run ends.
// Both runs were under way for the first contested steps.
func (r race) inTurns(switches []int) (results [2]string, steps []string, contested int) {
	var advance [2]func() (string, bool)
	for i := range advance {
		next, stop := iter.Pull(func(pause func(string) bool) {
			results[i] = r.run(pausingDisk{unsynced{disk.OS}, pause})
		})
		defer stop()
		advance[i] = next
	}
	for turn := 0; results[0] == "" || results[1] == ""; {
		step, goesOn := advance[turn]()
		if goesOn {
			steps = append(steps, fmt.Sprintf("run %d %s", turn, step))
		}
		if results == [2]string{} {
			contested = len(steps)
		}
		if !goesOn || slices.Contains(switches, len(steps)) {
			turn = 1 - turn
		}
	}
	return results, steps, contested
}

// pausingDisk pauses after each attempt to lock a directory, and after each release.
type pausingDisk struct {
	disk.FS
	pause func(step string) bool
}

func (d pausingDisk) LockDir(name string) (func(), error) {
	release, err := d.FS.LockDir(name)
	if err != nil {
		d.pause("cannot lock " + filepath.Base(name))
		return nil, err
	}
	d.pause("locks " + filepath.Base(name))
	return func() {
		release()
		d.pause("releases " + filepath.Base(name))
	}, nil
}
