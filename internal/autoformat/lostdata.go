package autoformat

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"kstorage/format"
	"kstorage/internal/autoformat/rendezvous"
	"kstorage/internal/disk"
	"kstorage/internal/problem"
	"kstorage/internal/storedlog"
)

// lostReplicas reports whether a broker lacks a replicated partition that its own metadata log assigns to it. An empty
// data directory then replaces a lost disk. If the log cannot be read, that must be assumed.
func (d directories) lostReplicas(broker int32) bool {
	log, err := storedlog.Read(disk.OS, d.MetadataDir)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	image := log.Image
	if log.ReplayErr != nil {
		return true
	}
	kept := d.partitions()
	for topic := range image.AllTopics() {
		for p := range image.Partitions(topic.ID) {
			if p.Replicas.Len() > 1 && p.Replicas.Contains(broker) && !kept[fmt.Sprintf("%s-%d", topic.Name, p.ID)] {
				return true
			}
		}
	}
	return false
}

// replaceData formats the empty data directories of a broker that has lost replicas, once it could lead none of them.
func (n *node) replaceData(ctx context.Context) (Result, error) {
	plan, err := format.New(n.addOptions())
	if err != nil {
		return Result{}, err
	}
	n.lostData, n.required = true, plan.ClusterID
	if len(n.peers()) == 0 {
		return Result{}, &problem.Problem{
			What:  fmt.Sprintf("broker %d has lost replicas, and as their leader it would truncate the others", plan.NodeID),
			Where: "a data directory is empty, and the node knows no other controller that could elect leaders",
			Fix:   fixLostData,
		}
	}
	return n.runRendezvous(ctx, nil, rendezvous.State{}, Result{})
}

// fixLostData is for a broker with lost replicas that finds no quorum.
const fixLostData = "check that the disk is mounted. If it is lost, and the quorum needs this node, format without " +
	"--auto: --ignore-formatted --no-initial-controllers\n" +
	"a partition whose last replica in sync was on that disk then loses its data, so first copy its other replicas"
