package autoformat

import (
	"errors"
	"io/fs"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/storage/storedlog"
)

// hasLostRecords reports whether segments of the log are corrupt or gone. Kafka starts on such a log.
func (l ownLog) hasLostRecords() bool {
	corruption, ok := errors.AsType[*storedlog.Corruption](l.err)
	return ok && corruption.Kind == storedlog.LostRecords
}

// refuseUnreadable refuses a metadata log on which Kafka would stop too. No leader and no option could change that.
func (n *formattedNode) refuseUnreadable(log ownLog) error {
	if log.err == nil || log.hasLostRecords() {
		return nil
	}
	corruption, isCorrupt := errors.AsType[*storedlog.Corruption](log.err)
	if !isCorrupt {
		return unreadable("the metadata log of this broker", n.dirs.MetadataDir, log.err)
	}
	return &problem.Problem{
		What:  "a file of the metadata log is corrupt, and Kafka would not start",
		Where: corruption.Error(),
		Fix:   n.fixCorruption(corruption),
	}
}

func (n *formattedNode) fixCorruption(corruption *storedlog.Corruption) string {
	remove := shell.Program("rm", "-f", shell.Path(corruption.File)).String()
	switch {
	case corruption.Kind == storedlog.Unloadable && n.Config.IsController:
		return logdir.FixLostVoterLog(n.dirs.MetadataDir)
	case corruption.Kind == storedlog.Unloadable:
		return logdir.FixBrokerLog(disk.Join(n.dirs.MetadataDir, checkpoint.MetadataDir))
	case corruption.Kind == storedlog.CorruptState && n.Config.IsController && !n.isOnlyVoter():
		return "the file had this node's vote, and a second vote could elect two leaders. " +
			"Only while the other voters have a leader, run: " + remove + "\notherwise see docs/disaster-recovery.md"
	}
	return "the other files have all records, so delete this one: " + remove
}

// isOnlyVoter also asks the log, because a quorum may have outgrown the list of its first voter.
func (n *formattedNode) isOnlyVoter() bool {
	if len(n.peers()) > 0 {
		return false
	}
	if voters, known := readVoters(n.dirs.MetadataDir).Get(); known {
		return len(voters) == 1
	}
	// Once retention has deleted the last election, only the configuration has the voters of a static quorum.
	listed := n.Config.QuorumVoters
	isListedAlone := len(listed) == 1 && listed[0].NodeID == n.Config.NodeID
	return isListedAlone && showsStaticQuorum(disk.Join(n.dirs.MetadataDir, checkpoint.MetadataDir))
}

// unreadable returns the error for something in the log directory dir that the system does not let the command read.
func unreadable(what, dir string, err error) error {
	p := &problem.Problem{
		What:  "cannot read " + what,
		Where: disk.Reason(err),
		Fix:   "if the disk has failed, see docs/replace-a-disk.md",
	}
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		p.Where = failed.Path + ": " + p.Where
	}
	if errors.Is(err, disk.ErrSpecial) {
		p.Fix = "put back the file that Kafka has written there; if it is lost, see docs/replace-a-disk.md"
	}
	if errors.Is(err, fs.ErrPermission) {
		p.Fix = "run the command as the server's user. If this is that user, " + logdir.FixOwner(disk.OS, dir)
	}
	return p
}

// refuseForbidden refuses a broker whose user may not read the list of a data directory. Kafka would take the disk for
// a failed one. The caller needs the list to judge a missing replica.
func (d directories) refuseForbidden() error {
	var errs []error
	for _, dir := range d.usable() {
		c := d.contents[dir.Path]
		if c.forData && errors.Is(c.heldErr, fs.ErrPermission) {
			errs = append(errs, unreadable("which partitions this broker has had", dir.Path, c.heldErr))
		}
	}
	return errors.Join(errs...)
}
