package listener

import (
	"fmt"
	"net"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/evidence"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/kraft/wire"
)

// Call is what a request says about its sender. A value is unknown if the request does not have it.
type Call struct {
	API       kmsg.Key
	Host      string // the sender's IP address
	NodeID    evidence.Value[int32]
	ClusterID evidence.Value[string]
	LogEnd    evidence.Value[raft.EpochEnd] // of a Fetch: its offset, and the epoch of the sender's last record

	// These come with LogEnd.
	Epoch       raft.Epoch // the highest one that the sender knows
	DirectoryID uuid.UUID  // of the sender's metadata directory; uuid.Nil in an old version of Fetch

	// Restarted is set if a Fetch says that its sender knows no high watermark, so it has had no leader since its start.
	// The Fetch of Kafka before 4.1 does not have that field.
	Restarted bool
}

// Sender names the sender, in the same way for each of its connections.
func (c Call) Sender() string {
	if id, known := c.NodeID.Get(); known {
		return fmt.Sprintf("node %d at %s", id, c.Host)
	}
	return "a client at " + c.Host
}

func callOf(r *wire.Request) Call {
	c := Call{API: kmsg.Key(r.Body.Key()), Host: r.Remote.String()}
	if host, _, err := net.SplitHostPort(c.Host); err == nil {
		c.Host = host
	}
	switch q := r.Body.(type) {
	case *kmsg.FetchRequest:
		c.setCluster(q.ClusterID)
		c.setFetch(q)
	case *kmsg.FetchSnapshotRequest:
		c.setCluster(q.ClusterID)
		c.setNode(q.ReplicaID)
	case *kmsg.VoteRequest:
		c.setCluster(q.ClusterID)
		if len(q.Topics) > 0 && len(q.Topics[0].Partitions) > 0 {
			c.setNode(q.Topics[0].Partitions[0].CandidateID)
		}
	case *kmsg.BeginQuorumEpochRequest:
		c.setCluster(q.ClusterID)
		if len(q.Topics) > 0 && len(q.Topics[0].Partitions) > 0 {
			c.setNode(q.Topics[0].Partitions[0].LeaderID)
		}
	case *kmsg.EndQuorumEpochRequest:
		c.setCluster(q.ClusterID)
		if len(q.Topics) > 0 && len(q.Topics[0].Partitions) > 0 {
			c.setNode(q.Topics[0].Partitions[0].LeaderID)
		}
	case *kmsg.UpdateRaftVoterRequest:
		c.setCluster(q.ClusterID)
		c.setNode(q.VoterID)
	case *kmsg.AddRaftVoterRequest: // a tool may send it, so the voter need not be the sender
		c.setCluster(q.ClusterID)
	case *kmsg.RemoveRaftVoterRequest:
		c.setCluster(q.ClusterID)
	case *kmsg.BrokerRegistrationRequest:
		c.setCluster(&q.ClusterID)
		c.setNode(q.BrokerID)
	case *kmsg.BrokerHeartbeatRequest:
		c.setNode(q.BrokerID)
	case *kmsg.ControllerRegistrationRequest:
		c.setNode(q.ControllerID)
	}
	return c
}

func (c *Call) setFetch(q *kmsg.FetchRequest) {
	decoded, _ := raftrpc.DecodeRequest(q, "")
	fetch, ofMetadata := decoded.(*raft.FetchRequest)
	if !ofMetadata {
		return
	}
	c.setNode(int32(fetch.Replica.NodeID))
	c.LogEnd = evidence.Of(raft.EpochEnd{Epoch: fetch.LastFetchedEpoch, EndOffset: fetch.FetchOffset})
	c.Epoch = fetch.Epoch
	c.DirectoryID = fetch.Replica.DirectoryID
	c.Restarted = fetch.HighWatermark == raft.Unknown
}

func (c *Call) setCluster(id *string) {
	if id != nil && *id != "" {
		c.ClusterID = evidence.Of(*id)
	}
}

func (c *Call) setNode(id int32) {
	if id >= 0 {
		c.NodeID = evidence.Of(id)
	}
}
