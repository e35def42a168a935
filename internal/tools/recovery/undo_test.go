package recovery

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"kstorage/internal/base/disk"
	"kstorage/internal/storage/raftlog"
	"kstorage/metaprops"
)

// After its start, the node has no other metadata than that of the recovery.
func TestUndoCommandWorksOnlyBeforeTheStart(t *testing.T) {
	exists := func(name string) bool {
		_, err := os.Stat(name)
		return err == nil
	}
	for _, test := range []struct{ formatted, started bool }{{}, {started: true}, {formatted: true}, {true, true}} {
		var r *Result
		inNetwork(t, func(t *testing.T, n *network) {
			if test.formatted {
				withVoters(t, disk.OS, n.store(bootstrapped(t), 1))
			}
			r = mustRun(t, n.confirmed())
		})
		undo := r.UndoCommand()
		if test.started {
			temp := filepath.Join(r.logDir, "temp")
			put(t, disk.OS, temp, []byte("a later state"))
			must(t, os.Rename(temp, filepath.Join(r.logDir, raftlog.QuorumStateName)))
		}
		out, err := exec.Command("/bin/sh", "-c", undo).CombinedOutput()
		if (err != nil) != test.started || exists(r.File) != test.started {
			t.Errorf("%+v: got %v, %q, want a refusal that keeps the snapshot only after the start", test, err, out)
		}
		want := test.formatted || test.started
		if exists(filepath.Join(r.logDir, "..", metaprops.FileName)) != want || exists(r.logDir) != want {
			t.Errorf("%+v: meta.properties and the log should exist: %t", test, want)
		}
	}
}
