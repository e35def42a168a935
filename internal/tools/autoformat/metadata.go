package autoformat

import (
	"context"
	"errors"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/tools/remote"
)

// readMetadata fetches the committed metadata, up to the high watermark that the leader reports first. Unlike a backup,
// it sends only the requests of a replica, which every node may send. Each read continues where the last one has ended.
func (n *joiningNode) readMetadata(ctx context.Context, leader *remote.Client, r report) (metadata.Outline, error) {
	if n.log.ClusterID != r.ClusterID {
		n.log = remote.LogReader{ClusterID: r.ClusterID, Tolerant: true}
	}
	err := n.log.CatchUp(ctx, remote.LogSource{Epoch: r.epoch, Send: leader.SendRaft}, raft.Unknown)
	if err == nil {
		return n.log.Outline(), nil
	}
	n.log = remote.LogReader{}
	if errors.As(err, new(remote.StallError)) { // without its offset, so that the text is the same for each attempt
		err = errors.New("no committed records")
	}
	return metadata.Outline{}, err
}
