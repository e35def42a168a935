package replica

import (
	"cmp"
	"fmt"
	"log/slog"

	"kstorage/features"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/storage/logdir"
)

// OtherClusterFix is the way out for a node that meets another cluster. Its log may be the last copy of its own.
const OtherClusterFix = "if the controllers have lost their disks, keep this node's directories and see " +
	"docs/disaster-recovery.md\nto move this node to the other cluster, give it other log directories\n" +
	logdir.KeepClusterID

// identity is the cluster id of a node, which it may have to learn from the metadata (KIP-1262).
type identity struct {
	storage   Storage
	logger    *slog.Logger
	clusterID string // "" as long as the node has none
	source    string // where it was learned from; "": it was known at the start
}

// learn takes the cluster id from the image, or fails if this node belongs to another cluster. The id is durable before
// the core or a view has it.
func (i *identity) learn(image *metadata.Image, from *quorumState, core Quorum) error {
	_, dropped := image.Downgrade()
	id := cmp.Or(image.ClusterID(), dropped)
	if id == "" || id == i.clusterID {
		return nil
	}
	if i.clusterID != "" {
		return &problem.Problem{
			What: fmt.Sprintf("this node has cluster id %s, but the cluster metadata has cluster id %s (from %s, offset %d)",
				i.clusterID, id, from.source(), image.Offset),
			Where: i.storage.PropertiesFile(),
			Fix: "format the first controllers of a cluster either all with the same --cluster-id or all without\n" +
				OtherClusterFix,
		}
	}
	if err := i.storage.PersistClusterID(id); err != nil {
		return err
	}
	i.clusterID, i.source = id, from.source()
	i.logger.Info("Cluster id learned", "clusterId", id, "from", i.source)
	core.Input(raft.ClusterIDLearned{ClusterID: id})
	return nil
}

// checkLevel stops a voter that has no cluster id and cannot learn one at this level.
func (i *identity) checkLevel(version features.MetadataVersion) error {
	if i.clusterID != "" || !version.Known() || version.SupportsClusterID() {
		return nil
	}
	return &problem.Problem{
		What: fmt.Sprintf("this node was not formatted with a cluster id, and cannot learn it: "+
			"the cluster's metadata.version %s does not include it", version),
		Where: i.storage.PropertiesFile(),
		Fix: "run " + shell.Kstorage("format").String() + " again, with the --cluster-id of the other controllers: " +
			"it adds the id and keeps the metadata log",
	}
}
