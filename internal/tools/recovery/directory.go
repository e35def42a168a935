package recovery

import (
	"errors"
	"io/fs"
	"path/filepath"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/storage/logdir"
)

// Directory is the locked metadata directory of the controller to recover.
type Directory struct {
	HasLog bool // it has the subdirectory of the metadata log
	Unlock func()
}

// Lock locks a metadata directory, which keeps its node from starting. It fails unless this user can add files to the
// log. node has the options that name its configuration.
func Lock(dir string, node shell.Target) (*Directory, error) {
	err := disk.OS.Access(filepath.Join(dir, checkpoint.MetadataDir))
	hasLog := !errors.Is(err, fs.ErrNotExist)
	if !hasLog {
		err = disk.OS.Access(dir)
	}
	if err != nil {
		return nil, accessError("cannot write to the node's directory", err)
	}
	unlock, err := lock(disk.OS, dir, node)
	if err != nil {
		return nil, err
	}
	return &Directory{HasLog: hasLog, Unlock: unlock}, nil
}

func lock(fsys disk.FS, dir string, node shell.Target) (unlock func(), err error) {
	unlock, failed := logdir.Lock(fsys, dir)
	switch {
	case failed == nil:
		return unlock, nil
	case errors.Is(failed, disk.ErrLocked):
		return nil, &problem.Problem{
			What:  "the node is running, or still stopping",
			Where: failed.Error(),
			Fix:   fixRunning(node),
			Err:   failed,
		}
	}
	return nil, accessError("cannot lock the node's directory", failed)
}

// fixRunning begins with the check, because to stop a controller of a working cluster can cost its majority.
func fixRunning(node shell.Target) string {
	return "a cluster that has a leader needs no recovery, so check that first: " + node.Kstorage("status").String() +
		"\nonly if it cannot elect a leader, stop the node, wait until it has exited, and run the command again"
}

func accessError(what string, err error) error {
	fix := "make the directory writable: a recovery adds a file to it"
	if errors.Is(err, fs.ErrPermission) {
		fix = fixUser
	}
	return &problem.Problem{What: what, Where: err.Error(), Fix: fix, Err: err}
}

// Write carries out a plan.
func (d *Directory) Write(fsys disk.FS, p *Plan) error {
	return writeError(p.write(fsys), "the node's files are unchanged: fix the cause and run the command again")
}

// writeError explains why a plan could not be carried out, unless err is nil, or does that already.
func writeError(err error, fix string) error {
	if _, explained := errors.AsType[*problem.Problem](err); err == nil || explained {
		return err
	}
	return &problem.Problem{What: "cannot write the recovery", Where: problem.Line(err), Fix: fix, Err: err}
}
