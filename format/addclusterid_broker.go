package format

import (
	"errors"
	"io/fs"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/storage/raftlog"
	"kstorage/metaprops"
)

// A broker that was formatted without a cluster id can learn the id only at features.KIP1262, and Kafka cannot read its
// meta.properties. So it gets a given id, and version 1, as long as it has stored nothing that may be of another
// cluster.

// identifyBroker decides which directories of a broker get the given cluster id.
func (p *planner) identifyBroker(lacking []string) {
	p.IDRefusal = p.checkBrokerCanTakeID(p.ensemble)
	if p.IDRefusal == nil && !p.options.Release.SupportsClusterID() {
		p.takeClusterID(lacking)
	}
}

// checkBrokerCanTakeID checks the directories without a cluster id. An interrupted run may have given it to the others.
func (p *Plan) checkBrokerCanTakeID(e metaprops.Ensemble) *Refusal {
	for _, d := range e.Dirs {
		if d.Properties.ClusterID != "" {
			continue
		}
		if obstacle, hint := p.findBrokerData(d); obstacle != "" {
			r := refuse(BrokerHasData, "broker %d was formatted without a cluster id, and cannot get one: %s",
				p.NodeID, obstacle)
			// With a given id, the same command would format a broker that has lost its replicas.
			r.Hint = hint + ". Then format it with --auto, which checks the node against the cluster"
			return r
		}
	}
	return nil
}

// findBrokerData returns why a directory is not known to be without data, and the way out. Both are "" if it is.
func (p *Plan) findBrokerData(d metaprops.Dir) (obstacle, hint string) {
	const repair = "repair the directory or remove it from log.dirs"
	if d.State == metaprops.Failed {
		return d.Err.Error(), repair
	}
	partitions, err := logdir.Partitions(p.disk, d.Path)
	if err != nil && !d.Missing {
		return err.Error(), repair
	}
	if len(partitions) > 0 {
		return d.Path + " has partitions, which may belong to another cluster",
			"restore the meta.properties that belongs to the partitions, or set log.dirs to empty directories"
	}
	logDir := disk.Join(d.Path, checkpoint.MetadataDir)
	switch unused, err := raftlog.Unused(p.disk, logDir, raft.NodeID(p.NodeID)); {
	case unused, errors.Is(err, fs.ErrNotExist):
		return "", ""
	case err != nil:
		return err.Error(), repair
	}
	return logDir + " has metadata, which may belong to another cluster",
		"stop the node, move " + logDir + " out of the log directories"
}
