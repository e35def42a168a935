package recovery

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/storage/logdir"
	"kstorage/metaprops"
)

// Directory is the locked metadata directory of the controller to recover.
type Directory struct {
	HasLog bool // it has the subdirectory of the metadata log
	Unlock func()

	owner owner
}

// owner is the node's user.
type owner struct{ uid, gid int }

func ownerOf(info fs.FileInfo) owner {
	stat := info.Sys().(*syscall.Stat_t)
	return owner{uid: int(stat.Uid), gid: int(stat.Gid)}
}

// become switches a process that runs as root to the node's user, so that new files belong to that user. There is no
// way back.
func (o owner) become() error {
	if os.Geteuid() != 0 || o.uid == 0 {
		return nil
	}
	return errors.Join(syscall.Setgroups(nil), syscall.Setgid(o.gid), syscall.Setuid(o.uid))
}

// Lock locks a metadata directory, which keeps its node from starting. The caller must be the node's user or root.
// Another user could not write the node's files, or would write files that the node cannot read.
func Lock(dir string) (*Directory, error) {
	file := filepath.Join(dir, checkpoint.MetadataDir)
	info, err := os.Stat(file)
	hasLog := !errors.Is(err, fs.ErrNotExist)
	if !hasLog {
		file = filepath.Join(dir, metaprops.FileName)
		info, err = os.Stat(file)
	}
	if err != nil {
		return nil, err
	}
	owner := ownerOf(info)
	if id := os.Geteuid(); id != 0 && id != owner.uid {
		what := fmt.Sprintf("%s belongs to user id %d, but this command runs as user id %d", file, owner.uid, id)
		return nil, newProblem(what, "", "run the command as root, or as the user of the node")
	}
	unlock, err := lock(disk.OS, dir)
	if err != nil {
		return nil, err
	}
	return &Directory{HasLog: hasLog, Unlock: unlock, owner: owner}, nil
}

func lock(fsys disk.FS, dir string) (unlock func(), err error) {
	unlock, failed := logdir.Lock(fsys, dir)
	switch {
	case failed == nil:
		return unlock, nil
	case errors.Is(failed, disk.ErrLocked):
		return nil, &problem.Problem{
			What:  "the node is running, or still stopping",
			Where: failed.Error(),
			Fix:   "stop it, and wait until it has exited. If it has a leader, the cluster needs no recovery",
			Err:   failed,
		}
	}
	return nil, &problem.Problem{
		What:  "cannot lock the node's directory",
		Where: failed.Error(),
		Fix:   "make the directory writable: a recovery adds a file to it",
		Err:   failed,
	}
}

// Write carries out a plan, as the node's user.
func (d *Directory) Write(p *Plan) error {
	const fix = "the node's files are unchanged: fix the cause and run the command again"
	if err := d.owner.become(); err != nil {
		return writeError(err, fix)
	}
	if err := p.write(disk.OS); err != nil {
		return writeError(err, fix)
	}
	return nil
}

// writeError explains why a plan could not be carried out, unless err does that already.
func writeError(err error, fix string) error {
	if _, explained := errors.AsType[*problem.Problem](err); explained {
		return err
	}
	return &problem.Problem{What: "cannot write the recovery", Where: err.Error(), Fix: fix, Err: err}
}
