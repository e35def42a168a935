package health

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/raft"
)

// QuorumRequest returns the DescribeQuorum request for the metadata log.
func QuorumRequest() kmsg.Request {
	q := kmsg.NewPtrDescribeQuorumRequest()
	q.Topics = []kmsg.DescribeQuorumRequestTopic{{
		Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{Partition: 0}},
	}}
	return q
}

// DecodeQuorum converts the response to QuorumRequest, which has no cluster id. It returns nil if the response has an
// error code or lacks the partition. Only the leader responds without an error code.
func DecodeQuorum(r *kmsg.DescribeQuorumResponse) *Quorum {
	if r.ErrorCode != 0 || len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
		return nil
	}
	p := r.Topics[0].Partitions[0]
	if p.ErrorCode != 0 {
		return nil
	}
	endpoints := map[int32][]raft.Endpoint{}
	for _, n := range r.Nodes {
		for _, l := range n.Listeners {
			endpoints[n.NodeID] = append(endpoints[n.NodeID], raft.Endpoint{Listener: l.Name, Host: l.Host, Port: l.Port})
		}
	}
	return &Quorum{
		LeaderID:      p.LeaderID,
		LeaderEpoch:   p.LeaderEpoch,
		HighWatermark: p.HighWatermark,
		Voters:        decodeReplicas(p.CurrentVoters, endpoints),
		Observers:     decodeReplicas(p.Observers, endpoints),
	}
}

type replicaState = kmsg.DescribeQuorumResponseTopicPartitionReplicaState

func decodeReplicas(states []replicaState, endpoints map[int32][]raft.Endpoint) []Replica {
	replicas := []Replica{}
	for _, s := range states {
		replicas = append(replicas, Replica{
			NodeID:       s.ReplicaID,
			DirectoryID:  s.ReplicaDirectoryID,
			LogEndOffset: s.LogEndOffset,
			LastFetch:    s.LastFetchTimestamp,
			LastCaughtUp: s.LastCaughtUpTimestamp,
			Endpoints:    endpoints[s.ReplicaID],
		})
	}
	return replicas
}
