package raftrpc

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
)

// DescribeQuorum (KIP-595, KIP-836): times from 1 on, directory ids and the voters' endpoints from 2 on (KIP-853). The
// core serves it, but never sends it. The tools and the status page do.

// DescribeQuorumRequest returns the request for the metadata log.
func DescribeQuorumRequest() *kmsg.DescribeQuorumRequest {
	q := kmsg.NewPtrDescribeQuorumRequest()
	q.Topics = []kmsg.DescribeQuorumRequestTopic{{
		Topic: metadataTopic, Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{Partition: 0}},
	}}
	return q
}

// DecodeDescribeQuorumResponse converts the response to DescribeQuorumRequest. Its times are milliseconds since the
// Unix epoch, by the leader's clock. It returns nil if the response has an error code or lacks the partition. Only the
// leader responds without an error code.
func DecodeDescribeQuorumResponse(r *kmsg.DescribeQuorumResponse) *raft.DescribeQuorumResponse {
	if r.ErrorCode != 0 || len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
		return nil
	}
	p := r.Topics[0].Partitions[0]
	if p.ErrorCode != 0 {
		return nil
	}
	out := &raft.DescribeQuorumResponse{
		LeaderID:      raft.NodeID(p.LeaderID),
		Epoch:         raft.Epoch(p.LeaderEpoch),
		HighWatermark: raft.Offset(p.HighWatermark),
		Voters:        decodeReplicaStates(p.CurrentVoters),
		Observers:     decodeReplicaStates(p.Observers),
	}
	for _, n := range r.Nodes {
		key := raft.ReplicaKey{NodeID: raft.NodeID(n.NodeID)}
		out.Nodes = append(out.Nodes, raft.Voter{Key: key, Endpoints: endpointsOf(n.Listeners)})
	}
	return out
}

func decodeReplicaStates(rows []kmsg.DescribeQuorumResponseTopicPartitionReplicaState) (states []raft.ReplicaState) {
	for _, row := range rows {
		states = append(states, raft.ReplicaState{
			Key:          raft.ReplicaKey{NodeID: raft.NodeID(row.ReplicaID), DirectoryID: row.ReplicaDirectoryID},
			LogEnd:       raft.Offset(row.LogEndOffset),
			LastFetch:    raft.Millis(row.LastFetchTimestamp),
			LastCaughtUp: raft.Millis(row.LastCaughtUpTimestamp),
		})
	}
	return states
}

func decodeDescribeQuorumRequest(q *kmsg.DescribeQuorumRequest) (raft.Request, raft.Response) {
	if len(q.Topics) != 1 || q.Topics[0].Topic != metadataTopic ||
		len(q.Topics[0].Partitions) != 1 || q.Topics[0].Partitions[0].Partition != 0 {
		return nil, &raft.DescribeQuorumResponse{Partition: raft.UnknownTopicOrPartition}
	}
	return &raft.DescribeQuorumRequest{}, nil
}

func encodeDescribeQuorumResponse(
	out *kmsg.DescribeQuorumResponse, r *raft.DescribeQuorumResponse, q *kmsg.DescribeQuorumRequest,
	wall func(raft.Millis) int64,
) {
	replicas := func(states []raft.ReplicaState) []kmsg.DescribeQuorumResponseTopicPartitionReplicaState {
		rows := []kmsg.DescribeQuorumResponseTopicPartitionReplicaState{}
		for _, s := range states {
			row := kmsg.NewDescribeQuorumResponseTopicPartitionReplicaState()
			row.ReplicaID = int32(s.Key.NodeID)
			row.ReplicaDirectoryID = s.Key.DirectoryID
			row.LogEndOffset = int64(s.LogEnd)
			if s.LastFetch >= 0 { // else never: -1, the default
				row.LastFetchTimestamp = wall(s.LastFetch)
			}
			if s.LastCaughtUp >= 0 {
				row.LastCaughtUpTimestamp = wall(s.LastCaughtUp)
			}
			rows = append(rows, row)
		}
		return rows
	}
	out.ErrorMessage = kmsg.StringPtr("")
	topic := metadataTopic
	if len(q.Topics) == 1 {
		topic = q.Topics[0].Topic
	}
	out.Topics = []kmsg.DescribeQuorumResponseTopic{{
		Topic: topic,
		Partitions: []kmsg.DescribeQuorumResponseTopicPartition{{
			ErrorCode:     int16(r.Partition),
			ErrorMessage:  kmsg.StringPtr(""),
			LeaderID:      int32(r.LeaderID),
			LeaderEpoch:   int32(r.Epoch),
			HighWatermark: int64(r.HighWatermark),
			CurrentVoters: replicas(r.Voters),
			Observers:     replicas(r.Observers),
		}},
	}}
	for _, v := range r.Nodes {
		node := kmsg.DescribeQuorumResponseNode{NodeID: int32(v.Key.NodeID)}
		addListeners(&node.Listeners, v.Endpoints)
		out.Nodes = append(out.Nodes, node)
	}
}
