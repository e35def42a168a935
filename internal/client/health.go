package client

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
)

// Status is the health of a cluster. Without a leader, its numbers are -1 and its lists are empty.
type Status struct {
	Healthy       bool             `json:"healthy"` // there is a leader, and every voter is Up
	Reason        string           `json:"reason"`
	ClusterID     string           `json:"clusterId"`
	LeaderID      int32            `json:"leaderId"`
	LeaderEpoch   int32            `json:"leaderEpoch"`
	HighWatermark int64            `json:"highWatermark"`
	Voters        []NodeStatus     `json:"voters"`
	Brokers       []NodeStatus     `json:"brokers"`
	Observers     []NodeStatus     `json:"observers"` // that are not known as brokers
	Features      []features.Level `json:"features"`
}

// NodeStatus is a node as the leader sees it. Its numbers are -1 if it has not fetched from this leader.
type NodeStatus struct {
	NodeID         int32     `json:"nodeId"`
	State          NodeState `json:"state"`
	Lag            int64     `json:"lag"` // committed records that it lacks
	FetchAgeMillis int64     `json:"lastFetchAgeMs"`
}

// NodeState is the verdict on one node.
type NodeState string

// The states of a node.
const (
	Up      NodeState = "up"
	Down    NodeState = "down"    // it does not fetch the log
	Lagging NodeState = "lagging" // a voter that fetches, but lacks records committed before the check
	Fenced  NodeState = "fenced"
)

func leaderlessStatus() *Status {
	return &Status{
		Reason: "no leader responds", LeaderID: -1, LeaderEpoch: -1, HighWatermark: -1,
		Voters: []NodeStatus{}, Brokers: []NodeStatus{}, Observers: []NodeStatus{}, Features: []features.Level{},
	}
}

// provingFetches is how many new fetches show that a voter is up. One is too few: a Kafka leader records a waiting
// Fetch again when it responds, even if the voter was killed meanwhile.
const provingFetches = 2

// observation judges the voters by a series of descriptions from one leader. It uses only that leader's clock.
type observation struct {
	first, last *Quorum
	fetches     map[int32]int // by voter: how many intervals between two descriptions had a fetch
}

func newObservation(first *Quorum) *observation {
	return &observation{first: first, last: first, fetches: map[int32]int{}}
}

func (o *observation) add(q *Quorum) {
	for _, v := range q.Voters {
		if v.LastFetch > o.last.now() {
			o.fetches[v.NodeID]++
		}
	}
	o.last = q
}

func (o *observation) state(v Replica) NodeState {
	switch {
	case v.NodeID == o.last.LeaderID:
		return Up
	case o.fetches[v.NodeID] < provingFetches:
		return Down
	case v.LogEndOffset < o.first.HighWatermark: // under load, a healthy voter may always trail the newest one
		return Lagging
	}
	return Up
}

func (o *observation) status() *Status {
	q, s := o.last, leaderlessStatus()
	s.ClusterID, s.LeaderID, s.LeaderEpoch, s.HighWatermark = q.ClusterID, q.LeaderID, q.LeaderEpoch, q.HighWatermark
	var faults []string
	for _, v := range byNodeID(q.Voters) {
		n := q.nodeStatus(v)
		if n.State = o.state(v); n.State != Up {
			faults = append(faults, fmt.Sprintf("voter %d is %s", n.NodeID, n.State))
		}
		s.Voters = append(s.Voters, n)
	}
	s.Healthy, s.Reason = faults == nil, cmp.Or(strings.Join(faults, ", "), "every voter is up and caught up")
	return s
}

// addObservers takes each observer for a broker unless it is a registered controller: controllers do not list brokers.
func (s *Status) addObservers(q *Quorum, controllers []Node) {
	for _, r := range byNodeID(q.Observers) {
		if slices.ContainsFunc(controllers, func(n Node) bool { return n.ID == r.NodeID }) {
			s.Observers = append(s.Observers, q.nodeStatus(r))
		} else {
			s.Brokers = append(s.Brokers, q.nodeStatus(r))
		}
	}
}

// addBrokers adds the registered brokers, and the other observers.
func (s *Status) addBrokers(q *Quorum, brokers []kmsg.DescribeClusterResponseBroker) {
	replicas, fenced := slices.Concat(q.Voters, q.Observers), map[int32]bool{}
	for _, b := range brokers {
		fenced[b.NodeID] = b.IsFenced
		replicas = append(replicas, Replica{NodeID: b.NodeID, LogEndOffset: -1, LastFetch: -1})
	}
	for _, r := range byNodeID(replicas) {
		n := q.nodeStatus(r)
		if fenced[r.NodeID] && n.State == Up {
			n.State = Fenced
		}
		if _, registered := fenced[r.NodeID]; registered {
			s.Brokers = append(s.Brokers, n)
		} else if slices.Contains(nodeIDs(q.Observers), r.NodeID) {
			s.Observers = append(s.Observers, n)
		}
	}
}

// byNodeID sorts replicas. Of a node whose disk was replaced, it keeps the one that fetched last.
func byNodeID(replicas []Replica) []Replica {
	sorted := slices.SortedFunc(slices.Values(replicas), func(a, b Replica) int {
		return cmp.Or(cmp.Compare(a.NodeID, b.NodeID), cmp.Compare(b.LastFetch, a.LastFetch))
	})
	return slices.CompactFunc(sorted, func(a, b Replica) bool { return a.NodeID == b.NodeID })
}

// nodeStatus judges a replica by the age of its last fetch alone.
func (q *Quorum) nodeStatus(r Replica) NodeStatus {
	if r.LastFetch < 0 {
		return NodeStatus{r.NodeID, Down, -1, -1}
	}
	n := NodeStatus{r.NodeID, Up, max(0, q.HighWatermark-r.LogEndOffset), max(0, q.now()-r.LastFetch)}
	if n.FetchAgeMillis > liveTimeout.Milliseconds() {
		n.State = Down
	}
	return n
}

// now returns the time of the description by the leader's clock.
func (q *Quorum) now() int64 {
	leader, _ := q.Leader()
	return leader.LastFetch
}
