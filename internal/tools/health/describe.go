package health

import "kstorage/internal/kraft/raft"

// NewQuorum returns the quorum that a leader has described. The description has no cluster id.
func NewQuorum(d *raft.DescribeQuorumResponse) *Quorum {
	endpoints := map[raft.NodeID][]raft.Endpoint{}
	for _, n := range d.Nodes {
		endpoints[n.Key.NodeID] = append(endpoints[n.Key.NodeID], n.Endpoints...)
	}
	return &Quorum{
		LeaderID:      int32(d.LeaderID),
		LeaderEpoch:   int32(d.Epoch),
		HighWatermark: int64(d.HighWatermark),
		Voters:        newReplicas(d.Voters, endpoints),
		Observers:     newReplicas(d.Observers, endpoints),
	}
}

func newReplicas(states []raft.ReplicaState, endpoints map[raft.NodeID][]raft.Endpoint) []Replica {
	replicas := []Replica{}
	for _, s := range states {
		replicas = append(replicas, Replica{
			NodeID:       int32(s.Key.NodeID),
			DirectoryID:  s.Key.DirectoryID,
			LogEndOffset: int64(s.LogEnd),
			LastFetch:    int64(s.LastFetch),
			LastCaughtUp: int64(s.LastCaughtUp),
			Endpoints:    endpoints[s.Key.NodeID],
		})
	}
	return replicas
}
