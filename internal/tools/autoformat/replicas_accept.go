package autoformat

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	"kstorage/internal/base/disk"
	"kstorage/internal/storage/logdir"
	"kstorage/metaprops"
)

// acceptedName is the file in the metadata directory that records --accept-lost-replicas. The operator runs that
// command by hand, and the service then runs --auto again before the server starts. The file has a hash of the node's
// state, so it covers no later loss.
const acceptedName = "auto-format.accepted"

// acceptCommand returns the command with which the node starts although it has lost replicas.
func (n *node) acceptCommand() string {
	return n.command().With("--accept-lost-replicas").String()
}

// accept formats the new data directories of a formatted broker without asking the leader.
func (n *formattedNode) accept(l *loss) (Result, error) {
	n.warn("broker %d %s, and starts because of --accept-lost-replicas", n.Config.NodeID, l.verb())
	if n.Config.IsController && !l.hasRecords.IsYes() {
		n.warn("if node %d is a voter, it votes without the records of its metadata log: start it only while all other "+
			"voters are up and caught up", n.Config.NodeID)
	}
	if err := n.forgetCleanShutdown(); err != nil {
		return Result{}, err
	}
	result, err := n.finishFormatted()
	if err != nil || !n.AcceptLostReplicas {
		return result, err
	}
	return result, n.storeAcceptance()
}

// storeAcceptance records the state that the run has left, if the next run would not pass with it.
func (n *node) storeAcceptance() error {
	if n.DryRun || !n.Config.IsBroker {
		return nil
	}
	dirs, log := readBroker(readDirectories(n.Config), n.Config.NodeID)
	if dirs.hasReplicas(log, n.Config.NodeID).IsYes() {
		return nil
	}
	return n.store.Write(acceptedName, fingerprint(dirs, log))
}

// wasAccepted reports whether there is proof that the operator has accepted the present state.
func (n *formattedNode) wasAccepted(log ownLog) bool {
	stored, err := disk.OS.ReadFile(n.store.Path(acceptedName))
	return err == nil && bytes.Equal(stored, fingerprint(n.dirs, log))
}

func (n *formattedNode) dropAcceptance() error {
	if n.DryRun {
		return nil
	}
	return n.store.Remove(acceptedName)
}

// fingerprint changes when the broker fetches a record, or when a directory or a partition comes or goes.
func fingerprint(d directories, log ownLog) []byte {
	hash := sha256.New()
	for _, dir := range d.Dirs {
		fmt.Fprintln(hash, dir.State, dir.Properties.DirectoryID)
	}
	end, known := log.end.Get()
	fmt.Fprintln(hash, known, end)
	fmt.Fprintln(hash, slices.Sorted(maps.Keys(d.partitions())))
	return fmt.Appendf(nil, "%x\n", hash.Sum(nil))
}

// forgetCleanShutdown makes the broker register as after a crash. The controller then takes it out of the eligible
// leader replicas. Otherwise it would elect the broker for a replica that is lost, and take that for a clean election.
func (n *node) forgetCleanShutdown() error {
	if n.DryRun {
		return nil
	}
	// A directory that has lost only its meta.properties still has the file.
	for _, dir := range slices.Concat(n.dirs.Usable(), n.dirs.In(metaprops.Empty)) {
		if err := logdir.Folder(dir.Path).Remove(logdir.CleanShutdownName); err != nil {
			return err
		}
	}
	return nil
}
