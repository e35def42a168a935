package autoformat

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"kstorage/internal/autoformat/rendezvous"
	"kstorage/internal/disk"
	"kstorage/internal/logdir"
	"kstorage/internal/problem"
)

// The names of the state in the metadata directory, before and after the node is formatted. Neither exists once the
// bootstrap is finished.
const (
	pendingName   = "auto-format.pending"
	formattedName = "auto-format.formatted"
	tempName      = pendingName + ".tmp"
)

// store keeps the rendezvous.State of an initial voter. Losing the state equals losing the disk, so it is safe.
type store struct{ dir string }

func (s store) path(name string) string { return disk.Join(s.dir, name) }

// load returns the zero State if there is none that this node can use.
func (s store) load(nodeID int32) rendezvous.State {
	for _, name := range []string{formattedName, pendingName} {
		state := rendezvous.State{Formatted: name == formattedName}
		text, err := disk.OS.ReadFile(s.path(name))
		if err == nil && json.Unmarshal(text, &state) == nil && state.NodeID == nodeID {
			return state
		}
	}
	return rendezvous.State{}
}

// save stores a state that is not formatted.
func (s store) save(state rendezvous.State) error {
	err := errors.Join(logdir.Make(disk.OS, s.dir), s.remove(formattedName))
	if err == nil {
		err = disk.Temp(disk.OS, s.path(tempName), logdir.FilePerm, func(w io.Writer) error {
			return json.NewEncoder(w).Encode(state)
		})
	}
	if err == nil {
		err = disk.Replace(disk.OS, s.path(tempName), s.path(pendingName))
	}
	return s.failed("write", err)
}

// markFormatted keeps a later run from reusing the directory id if meta.properties and the log are then removed.
func (s store) markFormatted() error {
	if err := disk.OS.Rename(s.path(pendingName), s.path(formattedName)); !errors.Is(err, fs.ErrNotExist) {
		return s.failed("rename", err)
	}
	return nil
}

// clear removes the state. It writes nothing if there is none.
func (s store) clear() error {
	return s.failed("remove", s.remove(tempName, pendingName, formattedName))
}

func (s store) remove(names ...string) (err error) {
	for _, name := range names {
		if _, missing := disk.OS.Lstat(s.path(name)); missing == nil {
			err = errors.Join(err, disk.OS.Remove(s.path(name)), disk.OS.SyncDir(s.dir))
		}
	}
	return err
}

func (s store) failed(op string, err error) error {
	if err == nil {
		return nil
	}
	return &problem.Problem{
		What: fmt.Sprintf("cannot %s %s: %s", op, s.path(pendingName), disk.Reason(err)), Err: err,
		Fix: "check the disk, its free space and this user's permissions, then run the command again",
	}
}
