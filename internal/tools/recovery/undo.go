package recovery

import (
	"path/filepath"
	"strings"

	"kstorage/internal/base/problem"
	"kstorage/metaprops"
)

// UndoCommand returns the shell command that undoes a recovery before the node starts. It removes meta.properties
// first, so that no empty log has the cluster id.
func (r *Result) UndoCommand() string {
	if len(r.Formatted) == 0 {
		return "rm " + problem.ShellWord(r.File)
	}
	words := []string{"rm -r"}
	for _, dir := range r.Formatted {
		words = append(words, problem.ShellWord(filepath.Join(dir, metaprops.FileName)))
	}
	return strings.Join(append(words, problem.ShellWord(filepath.Dir(r.File))), " ")
}
