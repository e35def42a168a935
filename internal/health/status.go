package health

import (
	"fmt"
	"strings"

	"kstorage/features"
	"kstorage/internal/metadata"
	"kstorage/internal/problem"
)

// Requirements are what a healthy cluster needs beside a leader and voters that are all up and caught up.
type Requirements struct {
	Voters     int  // at least so many
	Partitions bool // no broker is fenced or down, and no partition is offline or under-replicated
}

// Status is the health of a cluster. Without a leader, its numbers are -1 and its lists are empty.
type Status struct {
	Healthy       bool             `json:"healthy"`
	Reason        string           `json:"reason"`
	Covers        string           `json:"covers"` // what Healthy is about
	ClusterID     string           `json:"clusterId"`
	LeaderID      int32            `json:"leaderId"`
	LeaderEpoch   int32            `json:"leaderEpoch"`
	HighWatermark int64            `json:"highWatermark"`
	Voters        []NodeStatus     `json:"voters"`
	Brokers       []NodeStatus     `json:"brokers"`
	Observers     []NodeStatus     `json:"observers"` // that are not known as brokers
	Features      []features.Level `json:"features"`
	Partitions    *PartitionStatus `json:"partitions,omitempty"`
}

// NodeStatus is a node as the leader sees it. Its numbers are -1 if it has not fetched from this leader.
type NodeStatus struct {
	NodeID         int32     `json:"nodeId"`
	State          NodeState `json:"state"`
	Lag            int64     `json:"lag"` // committed records that it lacks
	FetchAgeMillis int64     `json:"lastFetchAgeMs"`
}

// PartitionStatus counts the partitions. An offline one does not also count as under-replicated.
type PartitionStatus struct {
	Total           int   `json:"total"`
	Offline         Tally `json:"offline"`
	UnderReplicated Tally `json:"underReplicated"`
}

// Tally counts partitions, and keeps the names of the first few.
type Tally struct {
	Count int      `json:"count"`
	Names []string `json:"names"`
}

const tallyNames = 5

func (t *Tally) add(p *Partition) {
	if t.Count++; t.Count <= tallyNames {
		t.Names = append(t.Names, fmt.Sprintf("%s-%d", p.Topic, p.ID))
	}
}

// describe returns the count with a noun such as "offline partition", and the names.
func (t Tally) describe(noun string) string {
	names := strings.Join(t.Names, ", ")
	if t.Count > len(t.Names) {
		names += ", ..."
	}
	return fmt.Sprintf("%s (%s)", problem.Counted(t.Count, noun), names)
}

const noLeader = "no leader responds"

// NewStatus judges the health of a cluster. v is nil if no leader responds.
func NewStatus(v *View, r Requirements) *Status {
	s := &Status{
		Reason: noLeader, Covers: "the quorum", LeaderID: -1, LeaderEpoch: -1, HighWatermark: -1,
		Voters: []NodeStatus{}, Brokers: []NodeStatus{}, Observers: []NodeStatus{}, Features: []features.Level{},
	}
	if v == nil {
		return s
	}
	q := v.Watch.Last
	s.ClusterID, s.LeaderID, s.LeaderEpoch, s.HighWatermark = q.ClusterID, q.LeaderID, q.LeaderEpoch, q.HighWatermark
	s.Features = append(s.Features, v.Levels...)
	s.addNodes(v)
	faults := s.quorumFaults(v, r)
	s.Reason, s.Covers = "every voter is up and caught up", "the quorum of "+problem.Counted(len(q.Voters), "voter")
	if r.Partitions {
		faults = append(faults, s.addPartitions(v)...)
		which := ""
		if v.FencedUnlisted {
			which = " with replicas"
		}
		s.Reason += ", every broker" + which + " is up, and every partition is fully replicated"
		s.Covers += ", the brokers" + which + " and the partitions"
	} else {
		s.Covers += ", but no brokers or partitions"
	}
	if s.Healthy = faults == nil; !s.Healthy {
		s.Reason = strings.Join(faults, ", ")
	}
	return s
}

func (s *Status) addNodes(v *View) {
	w := v.Watch
	for _, voter := range sortedVoters(w.Last) {
		s.Voters = append(s.Voters, w.nodeStatus(voter, w.state(voter)))
	}
	for _, n := range v.sortedNodes() {
		r := w.replica(n.ID)
		voter, votes := w.Last.Voter(n.ID)
		switch {
		case n.Broker:
			s.Brokers = append(s.Brokers, w.nodeStatus(r, v.state(n)))
		case r.LastFetch >= 0 && (!votes || voter.key() != r.key()):
			s.Observers = append(s.Observers, w.nodeStatus(r, v.state(n)))
		}
	}
}

// state is Up, Down or Fenced.
func (v *View) state(n *Node) NodeState {
	switch {
	case !v.Watch.IsUp(n.ID):
		return Down
	case n.Fenced:
		return Fenced
	}
	return Up
}

func (w *Watch) nodeStatus(r Replica, state NodeState) NodeStatus {
	if r.LastFetch < 0 {
		return NodeStatus{r.NodeID, state, -1, -1}
	}
	return NodeStatus{r.NodeID, state, max(0, w.Last.HighWatermark-r.LogEndOffset), max(0, w.Last.now()-r.LastFetch)}
}

func (s *Status) quorumFaults(v *View, r Requirements) (faults []string) {
	if split := v.Split(); split != nil {
		faults = append(faults, split.What)
	}
	for _, voter := range s.Voters {
		if voter.State != Up {
			faults = append(faults, fmt.Sprintf("voter %d is %s", voter.NodeID, voter.State))
		}
	}
	if len(s.Voters) < r.Voters {
		faults = append(faults, fmt.Sprintf("the quorum has %s, not %d", problem.Counted(len(s.Voters), "voter"), r.Voters))
	}
	return faults
}

// outOfService returns why a broker does not serve its partitions, or "".
func (v *View) outOfService(n *Node) string {
	switch state := v.state(n); {
	case state == Down && n.Fenced:
		return "is down and fenced"
	case state != Up:
		return "is " + string(state)
	case n.Stopping:
		return "is shutting down"
	case n.Unreachable:
		return "does not respond"
	}
	return ""
}

const partitionsUnseen = "the partitions could not be read"

// addPartitions counts the partitions, and returns the faults of brokers and partitions.
func (s *Status) addPartitions(v *View) (faults []string) {
	for _, n := range v.sortedNodes() {
		if why := v.outOfService(n); n.storesTopics() && why != "" {
			faults = append(faults, fmt.Sprintf("broker %d %s", n.ID, why))
		}
	}
	if v.Partitions == nil {
		return append(faults, partitionsUnseen)
	}
	counts := &PartitionStatus{Offline: Tally{Names: []string{}}, UnderReplicated: Tally{Names: []string{}}}
	for p := range v.Partitions {
		switch counts.Total++; {
		case p.Leader == metadata.NoLeader:
			counts.Offline.add(p)
		case p.ISR.Len() < p.Replicas.Len():
			counts.UnderReplicated.add(p)
		}
	}
	if s.Partitions = counts; counts.Offline.Count > 0 {
		faults = append(faults, counts.Offline.describe("offline partition"))
	}
	if counts.UnderReplicated.Count > 0 {
		faults = append(faults, counts.UnderReplicated.describe("under-replicated partition"))
	}
	return faults
}
