package format

import (
	"io/fs"

	"kstorage/internal/base/disk"
	"kstorage/internal/storage/logdir"
)

// The permissions of the checkpoints, which may have SCRAM credentials. The server may run as another user than format,
// such as after sudo or an init container. Only the log directory shows which user that is.

const (
	checkpointPerm fs.FileMode = 0o400 // as in Kafka
	ofOthers       fs.FileMode = 0o007 // the permissions of users who neither own a file nor are in its group
	groupWrites    fs.FileMode = 0o020
)

// bootstrapPerm returns the mode of bootstrap.checkpoint in dir, less the umask. Unlike Kafka: other users may not read
// SCRAM credentials, unless any of them can be the server.
func (p *Plan) bootstrapPerm(dir string) fs.FileMode {
	info, err := p.disk.Stat(dir)
	anyUserCanServe := err == nil && disk.IsOpenToAll(info)
	if len(p.Users) == 0 || anyUserCanServe {
		return logdir.FilePerm
	}
	return logdir.FilePerm &^ ofOthers
}

// ownerFor returns who gets a new file with this mode, or nil if any user can read it.
func ownerFor(perm fs.FileMode) disk.ChooseOwner {
	if perm&ofOthers != 0 {
		return nil
	}
	return serverOf
}

// serverOf returns the owner of a directory, and its group if the server can use the directory through that group.
func serverOf(dir fs.FileInfo) disk.Owner {
	owner := disk.OwnerOf(dir)
	if dir.Mode()&groupWrites == 0 {
		owner.GID = disk.Keep
	}
	return owner
}
