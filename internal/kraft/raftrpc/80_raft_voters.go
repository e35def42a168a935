package raftrpc

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
)

// AddRaftVoter, RemoveRaftVoter and UpdateRaftVoter (80, 81, 82; KIP-853). AckWhenCommitted came with AddRaftVoter 1
// (KIP-1186).

func encodeAddRaftVoterRequest(r *raft.AddVoterRequest, version int16) (kmsg.Request, error) {
	if version == 0 && !r.AckWhenCommitted {
		// The response could wait for a Fetch of this node, which waits for the response.
		return nil, fmt.Errorf("AddRaftVoter without AckWhenCommitted in version %d: %w", version, ErrUnsupported)
	}
	q := kmsg.NewPtrAddRaftVoterRequest()
	q.ClusterID = r.ClusterID
	q.TimeoutMillis = int32(r.TimeoutMillis)
	q.VoterID = int32(r.Voter.NodeID)
	q.VoterDirectoryID = r.Voter.DirectoryID
	addListeners(&q.Listeners, r.Endpoints)
	q.AckWhenCommitted = r.AckWhenCommitted
	return q, nil
}

func decodeAddRaftVoterRequest(q *kmsg.AddRaftVoterRequest) raft.Request {
	return &raft.AddVoterRequest{
		ClusterID:        q.ClusterID,
		TimeoutMillis:    raft.Millis(q.TimeoutMillis),
		Voter:            raft.ReplicaKey{NodeID: raft.NodeID(q.VoterID), DirectoryID: q.VoterDirectoryID},
		Endpoints:        endpointsOf(q.Listeners),
		AckWhenCommitted: q.Version == 0 || q.AckWhenCommitted,
	}
}

func encodeRemoveRaftVoterRequest(r *raft.RemoveVoterRequest) kmsg.Request {
	q := kmsg.NewPtrRemoveRaftVoterRequest()
	q.ClusterID = r.ClusterID
	q.VoterID = int32(r.Voter.NodeID)
	q.VoterDirectoryID = r.Voter.DirectoryID
	return q
}

func decodeRemoveRaftVoterRequest(q *kmsg.RemoveRaftVoterRequest) raft.Request {
	return &raft.RemoveVoterRequest{
		ClusterID: q.ClusterID,
		Voter:     raft.ReplicaKey{NodeID: raft.NodeID(q.VoterID), DirectoryID: q.VoterDirectoryID},
	}
}

func encodeUpdateRaftVoterRequest(r *raft.UpdateVoterRequest) kmsg.Request {
	q := kmsg.NewPtrUpdateRaftVoterRequest()
	q.ClusterID = r.ClusterID
	q.CurrentLeaderEpoch = int32(r.Epoch)
	q.VoterID = int32(r.Voter.NodeID)
	q.VoterDirectoryID = r.Voter.DirectoryID
	addListeners(&q.Listeners, r.Endpoints)
	q.KRaftVersionFeature.MinSupportedVersion = r.MinKRaftVersion
	q.KRaftVersionFeature.MaxSupportedVersion = r.MaxKRaftVersion
	return q
}

func decodeUpdateRaftVoterRequest(q *kmsg.UpdateRaftVoterRequest) raft.Request {
	return &raft.UpdateVoterRequest{
		ClusterID:       q.ClusterID,
		Epoch:           raft.Epoch(q.CurrentLeaderEpoch),
		Voter:           raft.ReplicaKey{NodeID: raft.NodeID(q.VoterID), DirectoryID: q.VoterDirectoryID},
		Endpoints:       endpointsOf(q.Listeners),
		MinKRaftVersion: q.KRaftVersionFeature.MinSupportedVersion,
		MaxKRaftVersion: q.KRaftVersionFeature.MaxSupportedVersion,
	}
}

func encodeUpdateRaftVoterResponse(out *kmsg.UpdateRaftVoterResponse, r *raft.UpdateVoterResponse) {
	out.ErrorCode = int16(r.Code)
	if r.Code == raft.InconsistentClusterID {
		return
	}
	out.CurrentLeader.LeaderID = int32(r.LeaderID)
	out.CurrentLeader.LeaderEpoch = int32(r.Epoch)
	out.CurrentLeader.Host = r.Endpoint.Host
	out.CurrentLeader.Port = int32(r.Endpoint.Port)
}

func decodeUpdateRaftVoterResponse(r *kmsg.UpdateRaftVoterResponse) raft.Response {
	l := r.CurrentLeader
	out := &raft.UpdateVoterResponse{Code: raft.Code(r.ErrorCode)}
	out.LeaderID, out.Epoch = raft.NodeID(l.LeaderID), raft.Epoch(l.LeaderEpoch)
	addEndpoint(&out.LeaderView, l.LeaderID, l.Host, l.Port)
	return out
}
