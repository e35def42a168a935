package node

import (
	"slices"

	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/server/node/lifecycle"
	"kstorage/internal/server/node/nodedirs"
	"kstorage/internal/storage/logdir"
)

// keepsRunningWithReplicas reports whether a node outlives a replica on its broker. One new topic could otherwise stop
// all voters. A node whose directories may have partitions has replaced a Kafka broker by mistake.
func keepsRunningWithReplicas(fsys disk.FS, node *nodedirs.Config) bool {
	mayHavePartitions := func(dir string) bool { return logdir.MayHavePartitions(fsys, dir) }
	return node.IsController && !slices.ContainsFunc(node.LogDirs, mayHavePartitions)
}

// checkReplicas returns what a broker with replicas would report as soon as it has caught up.
func checkReplicas(image *metadata.Image, node *nodedirs.Config) (warnings []string, err error) {
	replicas := image.Replicas(node.NodeID)
	if !node.IsBroker || replicas == 0 {
		return nil, nil
	}
	keepsRunning := keepsRunningWithReplicas(disk.OS, node)
	p := lifecycle.ReplicasProblem(node.NodeID, replicas, keepsRunning, node.Arguments)
	if keepsRunning {
		return []string{p.Warning()}, nil
	}
	return nil, p
}
