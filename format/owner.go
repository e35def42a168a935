package format

import (
	"io/fs"
	"slices"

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
// SCRAM credentials, unless the server may need that. It reads the file only in its metadata directory.
func (p *Plan) bootstrapPerm(dir string) fs.FileMode {
	isOpen := p.opensCredentials && dir == p.options.MetadataLogDir
	if len(p.Users) == 0 || isOpen {
		return logdir.FilePerm
	}
	return logdir.FilePerm &^ ofOthers
}

// mustOpenCredentials reports whether any user can be the server, and only a private bootstrap.checkpoint would stop
// it. A zero checkpoint stops such a server in any case, and so does an earlier run's directory for one.
func (p *planner) mustOpenCredentials() bool {
	dir := p.options.MetadataLogDir
	writesBootstrap := p.forOlderServer && (p.formats(dir) || slices.Contains(p.Rewritten, dir))
	if len(p.Users) == 0 || !writesBootstrap || p.zeroCheckpoint || p.keepsLogDirectory() {
		return false
	}
	info, err := p.disk.Stat(dir)
	return err == nil && disk.IsOpenToAll(info)
}

// keepsLogDirectory reports whether the directory of the metadata log exists, and Apply does not remove it.
func (p *planner) keepsLogDirectory() bool {
	isCleared := slices.ContainsFunc(p.dirs, func(d directory) bool {
		return d.Path == p.options.MetadataLogDir && logdir.OnlyStarted(d.Dir)
	})
	_, err := p.disk.Stat(p.metadataLog())
	return err == nil && !isCleared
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
