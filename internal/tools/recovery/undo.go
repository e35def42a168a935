package recovery

import (
	"path/filepath"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/shell"
	"kstorage/internal/storage/raftlog"
	"kstorage/metaprops"
)

// UndoCommand returns the shell command that undoes a written recovery. Once the node has started, the files are all
// the metadata that it has. So the command first checks that the node has stored no new quorum state.
func (r *Result) UndoCommand() string {
	state := shell.Path(filepath.Join(r.logDir, raftlog.QuorumStateName))
	kept := filepath.Join(r.logDir, keptName(r.header.LeaderEpoch), raftlog.QuorumStateName)
	hasNotStarted := shell.Program("cmp", state, shell.Path(kept)).String()
	if _, err := disk.OS.Stat(kept); err != nil {
		hasNotStarted = "test ! -e " + shell.Quote(state)
	}
	const refuse = "echo 'Nothing was undone: the node may have started.' >&2; false"
	return "if " + hasNotStarted + "; then " + r.removeCommand().String() + "; else " + refuse + "; fi"
}

// removeCommand removes meta.properties first, so that no empty log has the cluster id.
func (r *Result) removeCommand() shell.Command {
	if len(r.Formatted) == 0 {
		return shell.Program("rm", shell.Path(r.File))
	}
	remove := shell.Program("rm", "-r")
	for _, dir := range r.Formatted {
		remove = remove.With(shell.Path(filepath.Join(dir, metaprops.FileName)))
	}
	return remove.With(shell.Path(filepath.Dir(r.File)))
}
