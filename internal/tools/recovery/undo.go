package recovery

import (
	"path/filepath"
	"strings"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/storage/raftlog"
	"kstorage/metaprops"
)

// UndoCommand returns the shell command that undoes a written recovery. Once the node has started, the files are all
// the metadata that it has. So the command first checks that the node has stored no new quorum state.
func (r *Result) UndoCommand() string {
	state := problem.ShellWord(filepath.Join(r.logDir, raftlog.QuorumStateName))
	kept := filepath.Join(r.logDir, keptName(r.header.LeaderEpoch), raftlog.QuorumStateName)
	hasNotStarted := "cmp " + state + " " + problem.ShellWord(kept)
	if _, err := disk.OS.Stat(kept); err != nil {
		hasNotStarted = "test ! -e " + state
	}
	const refuse = "echo 'Nothing was undone: the node may have started.' >&2; false"
	return "if " + hasNotStarted + "; then " + r.removeCommand() + "; else " + refuse + "; fi"
}

// removeCommand removes meta.properties first, so that no empty log has the cluster id.
func (r *Result) removeCommand() string {
	if len(r.Formatted) == 0 {
		return "rm " + problem.ShellWord(r.File)
	}
	words := []string{"rm -r"}
	for _, dir := range r.Formatted {
		words = append(words, problem.ShellWord(filepath.Join(dir, metaprops.FileName)))
	}
	return strings.Join(append(words, problem.ShellWord(filepath.Dir(r.File))), " ")
}
