package lostreplicas

import (
	"slices"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/record"
	"kstorage/internal/storage/storedlog"
	"kstorage/internal/tools/autoformat/inventory"
	"kstorage/internal/tools/health"
)

// WarnOfLostBrokerRole warns a formatted node whose process.roles lacks broker, if its metadata log still assigns
// replicas to it. Kafka starts without a word, and the replicas stay offline. self returns the options with which a
// printed command reaches the node, and is called only for the warning.
func WarnOfLostBrokerRole(dirs inventory.Directories, self func() shell.Target, warn func(format string, args ...any)) {
	id := dirs.NodeID
	if !hasRegisteredBroker(dirs.MetadataDir, id) {
		return
	}
	view, known := readOwnLog(dirs, id, nil).current()
	if !known {
		return
	}
	replicas := replicasOf(view)
	if len(replicas) == 0 {
		return
	}
	warn("process.roles lacks broker, but node %d still has replicas, which stay offline: %s. Put the role back, and "+
		"reassign them to other brokers. Then remove the role, and run: %v",
		id, abbreviate(replicas), health.BrokerOnlyCommand(self(), id))
}

// hasRegisteredBroker reports whether the log in a metadata directory has a registration of a broker. Unlike an image,
// the scan needs no memory, so a node that has always been a controller pays little for it.
func hasRegisteredBroker(dir string, id int32) bool {
	files, _ := storedlog.List(disk.OS, disk.Join(dir, checkpoint.MetadataDir)) // only a warning depends on the result
	newest := files.Snapshots[max(len(files.Snapshots)-1, 0):]
	scan := storedlog.Scan{Skip: storedlog.SkipAll, Types: []*record.Message{record.RegisterBrokerMessage}}
	for r := range scan.Files(disk.OS, slices.Concat(newest, files.Tail)...) {
		if r.(*record.RegisterBroker).BrokerID == id {
			return true
		}
	}
	return false
}
