package output

import (
	"crypto/rand"
	"os"
	"strings"
	"time"

	"kstorage/internal/base/disk"
)

// abandonedAfter is the time without a write after which a temporary file cannot belong to a running command.
const abandonedAfter = 10 * time.Minute

// tempPrefix returns the directory of the file, and the beginning of the names of its temporary files.
func (f File) tempPrefix() (dir, prefix string) {
	dir, name := disk.Split(f.path)
	return dir, "." + name + ".kstorage"
}

// newTempPath returns another path at each call, because two nodes that share a volume may write the file at once.
// A process id would not tell them apart, because each container has its own ids.
func (f File) newTempPath() string {
	dir, prefix := f.tempPrefix()
	return disk.Join(dir, prefix+"-"+rand.Text())
}

// removeAbandoned removes the temporary files of runs that were killed. It only frees space, so it ignores errors.
func (f File) removeAbandoned() {
	dir, prefix := f.tempPrefix()
	entries, _ := os.ReadDir(disk.Parent(f.path))
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), prefix) {
			continue
		}
		if info, err := e.Info(); err == nil && time.Since(info.ModTime()) > abandonedAfter {
			os.Remove(disk.Join(dir, e.Name()))
		}
	}
}
