package raftrpc

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
)

// BeginQuorumEpoch (KIP-595): the receiver's key and the leader's endpoints from 1 on (KIP-853).

func encodeBeginQuorumEpochRequest(r *raft.BeginQuorumEpochRequest) kmsg.Request {
	q := kmsg.NewPtrBeginQuorumEpochRequest()
	q.ClusterID = r.ClusterID
	q.VoterID = int32(r.Voter.NodeID)
	q.Topics = []kmsg.BeginQuorumEpochRequestTopic{{
		Topic: metadataTopic,
		Partitions: []kmsg.BeginQuorumEpochRequestTopicPartition{{
			VoterDirectoryID: r.Voter.DirectoryID,
			LeaderID:         int32(r.LeaderID),
			LeaderEpoch:      int32(r.Epoch),
		}},
	}}
	addListeners(&q.LeaderEndpoints, r.Endpoints)
	return q
}

func decodeBeginQuorumEpochRequest(q *kmsg.BeginQuorumEpochRequest, clusterID string) (raft.Request, raft.Response) {
	ok := len(q.Topics) == 1 && q.Topics[0].Topic == metadataTopic &&
		len(q.Topics[0].Partitions) == 1 && q.Topics[0].Partitions[0].Partition == 0
	if code := validatePartition(q.ClusterID, clusterID, ok); code != raft.NoError {
		return nil, &raft.BeginQuorumEpochResponse{Code: code}
	}
	p := q.Topics[0].Partitions[0]
	return &raft.BeginQuorumEpochRequest{
		ClusterID: q.ClusterID,
		Voter:     raft.ReplicaKey{NodeID: raft.NodeID(q.VoterID), DirectoryID: p.VoterDirectoryID}, // none in version 0
		LeaderID:  raft.NodeID(p.LeaderID),
		Epoch:     raft.Epoch(p.LeaderEpoch),
		Endpoints: endpointsOf(q.LeaderEndpoints),
	}, nil
}

func encodeBeginQuorumEpochResponse(out *kmsg.BeginQuorumEpochResponse, r *raft.BeginQuorumEpochResponse) {
	out.ErrorCode = int16(r.Code)
	if r.Code != raft.NoError {
		return
	}
	out.Topics = []kmsg.BeginQuorumEpochResponseTopic{{
		Topic: metadataTopic,
		Partitions: []kmsg.BeginQuorumEpochResponseTopicPartition{{
			ErrorCode:   int16(r.Partition),
			LeaderID:    int32(r.LeaderID),
			LeaderEpoch: int32(r.Epoch),
		}},
	}}
	if out.Version >= 1 {
		setLeaderEndpoint(&out.NodeEndpoints, r.LeaderView)
	}
}

func decodeBeginQuorumEpochResponse(r *kmsg.BeginQuorumEpochResponse) (raft.Response, error) {
	out := &raft.BeginQuorumEpochResponse{Code: raft.Code(r.ErrorCode)}
	if out.Code != raft.NoError {
		return out, nil
	}
	if len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
		return nil, errPartition
	}
	p := r.Topics[0].Partitions[0]
	out.Partition = raft.Code(p.ErrorCode)
	out.LeaderView = leaderView(p.LeaderID, p.LeaderEpoch, r.NodeEndpoints)
	return out, nil
}
