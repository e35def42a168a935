package recovery

import (
	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/internal/storage/logdir"
	"kstorage/metaprops"
)

// requireOwnDirectories refuses directories on which the node would not start. The partitions on another node's disk
// would count as this node's replicas.
func requireOwnDirectories(dirs metaprops.Ensemble, conf *config.Config) error {
	err := dirs.Verify(metaprops.Expect{NodeID: conf.NodeID, NodeIDFrom: conf.Source("node.id")})
	return problem.Explain(err, explainMismatch)
}

// explainMismatch adds the fix to one error of metaprops.Ensemble.Verify. Unlike start, it never advises the node id on
// the disk, because during a recovery the disks of other nodes are often mounted on this machine.
func explainMismatch(err error) error {
	const fixMounts = "mount only this node's own disks at its log directories"
	p := &problem.Problem{What: err.Error(), Err: err}
	switch err := err.(type) {
	case *metaprops.NodeIDError:
		p.Fix = "check node.id, and " + fixMounts
	case *metaprops.ClusterIDError:
		p.Fix = fixMounts + "\n" + fixNewClusterOnEmptyDisk + "\n" + logdir.KeepClusterID
	case *metaprops.DirectoryIDError:
		p.Fix = logdir.FixDirectoryID(err)
	}
	return p
}
