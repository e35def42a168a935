package recovery

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"kstorage/checkpoint"
	"kstorage/internal/config"
	"kstorage/internal/disk"
	"kstorage/internal/logdir"
	"kstorage/internal/problem"
	"kstorage/metaprops"
)

// RequireFormatted refuses a controller on an empty disk.
func RequireFormatted(conf *config.Config) error {
	dir := metaprops.Load(nil, conf.MetadataLogDir, nil).Dirs[0]
	if !conf.IsController || dir.State != metaprops.Empty {
		return nil
	}
	return &problem.Problem{
		What: "the metadata directory of the controller is not formatted", Where: dir.File(),
		Fix: "format it with the cluster id of the brokers, and do not start it before it is recovered:\n" +
			"kstorage format " + conf.Arguments + " --cluster-id ID --no-initial-controllers --ignore-formatted",
	}
}

// Directory is the locked metadata directory of the controller to recover.
type Directory struct {
	HasLog bool
	Unlock func()

	uid, gid int // of the node's user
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
	owner := info.Sys().(*syscall.Stat_t)
	if id := os.Geteuid(); id != 0 && id != int(owner.Uid) {
		return nil, newProblem(fmt.Sprintf("%s belongs to user id %d, and this is user id %d", file, owner.Uid, id), "",
			"run the command as root, or as the user of the node")
	}
	unlock, failed := logdir.Lock(disk.OS, dir)
	if failed == nil {
		return &Directory{hasLog, unlock, int(owner.Uid), int(owner.Gid)}, nil
	}
	p := &problem.Problem{What: "the node is running, or still stopping", Where: failed.Error(), Err: failed,
		Fix: "stop it, and wait until it has exited. If it has a leader, the cluster needs no recovery"}
	if !errors.Is(failed, disk.ErrLocked) {
		p.What, p.Fix = "cannot lock the node's directory", "make the directory writable: a recovery adds a file to it"
	}
	return nil, p
}

// Write carries out a plan. A process of root first becomes the node's user, for the rest of its life.
func (d *Directory) Write(p *Plan) (err error) {
	if os.Geteuid() != d.uid {
		err = errors.Join(syscall.Setgroups(nil), syscall.Setgid(d.gid), syscall.Setuid(d.uid))
	}
	if err == nil {
		err = p.write(disk.OS)
	}
	if err != nil {
		return &problem.Problem{What: "cannot write the recovery", Where: err.Error(), Err: err,
			Fix: "the node's files are unchanged: fix the cause and run the command again"}
	}
	return nil
}
