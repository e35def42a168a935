package recovery

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"kstorage/checkpoint"
	"kstorage/internal/disk"
	"kstorage/internal/logdir"
	"kstorage/internal/problem"
	"kstorage/metaprops"
)

// Directory is the locked metadata directory of the controller to recover.
type Directory struct {
	HasLog bool
	Unlock func()

	owner owner
}

// owner is the node's user.
type owner struct{ uid, gid int }

func ownerOf(info fs.FileInfo) owner {
	stat := info.Sys().(*syscall.Stat_t)
	return owner{int(stat.Uid), int(stat.Gid)}
}

// become makes a process of root the node's user, for the rest of its life.
func (o owner) become() error {
	if os.Geteuid() != 0 || o.uid == 0 {
		return nil
	}
	return errors.Join(syscall.Setgroups(nil), syscall.Setgid(o.gid), syscall.Setuid(o.uid))
}

// Lock keeps the node from starting. The caller must be the node's user or root: any other user cannot write the node's
// files, or writes files that the node cannot read.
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
		return nil, newProblem(fmt.Sprintf("%s belongs to user id %d, and this is user id %d", file, owner.uid, id), "",
			"run the command as root, or as the user of the node")
	}
	unlock, err := lock(disk.OS, dir)
	if err != nil {
		return nil, err
	}
	return &Directory{hasLog, unlock, owner}, nil
}

func lock(fsys disk.FS, dir string) (unlock func(), err error) {
	unlock, failed := logdir.Lock(fsys, dir)
	switch {
	case failed == nil:
		return unlock, nil
	case errors.Is(failed, disk.ErrLocked):
		return nil, &problem.Problem{What: "the node is running, or still stopping", Where: failed.Error(), Err: failed,
			Fix: "stop it, and wait until it has exited. If it has a leader, the cluster needs no recovery"}
	}
	return nil, &problem.Problem{What: "cannot lock the node's directory", Where: failed.Error(), Err: failed,
		Fix: "make the directory writable: a recovery adds a file to it"}
}

// Write carries out a plan, as the node's user.
func (d *Directory) Write(p *Plan) error {
	err := d.owner.become()
	if err == nil {
		err = p.write(disk.OS)
	}
	if err != nil {
		return &problem.Problem{What: "cannot write the recovery", Where: err.Error(), Err: err,
			Fix: "the node's files are unchanged: fix the cause and run the command again"}
	}
	return nil
}
