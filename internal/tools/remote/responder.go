package remote

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/internal/base/nss"
	"kstorage/internal/config/addressing"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
)

// Responder finds out whether the leader of an epoch is at the client's address. Like a broker, it sends a Fetch, so it
// needs only the CLUSTER_ACTION permission.
func (c *Client) Responder(ctx context.Context, clusterID string, epoch raft.Epoch) addressing.Responder {
	response, err := c.SendRaft(ctx, &raft.FetchRequest{
		ClusterID:     &clusterID,
		Replica:       noReplica,
		Epoch:         epoch,
		HighWatermark: raft.NoHighWatermark,
	})
	gap := nss.Find(err)
	switch {
	case gap != nil && gap.LeadsHere():
		return addressing.Unchecked
	case gap != nil:
		return addressing.Unresolved
	case err != nil:
		return addressing.NoNode
	}
	decoded, _, err := raftrpc.DecodeResponse(response)
	if err != nil {
		return addressing.NoNode
	}
	r := decoded.(*raft.FetchResponse)
	switch {
	case r.Code == raft.Code(kerr.ClusterAuthorizationFailed.Code):
		return addressing.Unchecked
	case r.Code != raft.NoError || r.Partition == raft.Code(kerr.UnknownTopicID.Code): // another cluster, or a broker
		return addressing.NoNode
	case r.Partition == raft.NoError:
		return addressing.Leader
	case r.Partition == raft.NotLeaderOrFollower:
		return addressing.Follower
	}
	return addressing.Unchecked // an election is under way
}
