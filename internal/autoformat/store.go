package autoformat

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/google/uuid"

	"kstorage/internal/autoformat/rendezvous"
	"kstorage/internal/disk"
	"kstorage/internal/logdir"
	"kstorage/internal/problem"
	"kstorage/metaprops"
)

// The names of the state in the metadata directory. logdir.Write changes the first to the second, so that no later run
// reuses the directory id if meta.properties and the log are removed. Neither exists once the bootstrap is finished.
const (
	pendingName   = logdir.AutoPendingName
	formattedName = logdir.AutoFormattedName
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
		text, _ := json.Marshal(state) // it has only strings, numbers and ids
		err = disk.TempBytes(disk.OS, s.path(tempName), logdir.FilePerm, append(text, '\n'))
	}
	if err == nil {
		err = disk.Replace(disk.OS, s.path(tempName), s.path(pendingName))
	}
	return s.failed("write", err)
}

// interrupted reports whether a run has marked this state as formatted, and has ended before meta.properties got its
// name. No server can have used the directory then. The proposal does not have the directory id of a static voter.
func (s store) interrupted(state rendezvous.State, static bool) bool {
	text, _ := disk.OS.ReadFile(s.path(metaprops.TempName))
	p, err := metaprops.Decode(text)
	return state.Formatted && err == nil && p.ClusterID == state.ClusterID() &&
		(static || uuid.UUID(p.DirectoryID) == state.DirectoryID)
}

// unmark makes an interrupted state pending again, because formatting replaces the temporary meta.properties.
func (s store) unmark() error {
	return s.failed("write", disk.Replace(disk.OS, s.path(formattedName), s.path(pendingName)))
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
