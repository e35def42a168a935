package health

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"kstorage/internal/evidence"
	"kstorage/internal/problem"
)

// StopRequest names the node that is to stop, and what the operator adds to the view.
type StopRequest struct {
	NodeID        int32
	MinISR        int  // min.insync.replicas in the files of the brokers, or NotSet
	AllowDowntime bool // a quorum of one or two voters may be without a leader meanwhile
}

// Stop says whether a node can stop.
type Stop struct {
	NodeID  int32  `json:"nodeId"`
	Allowed bool   `json:"allowed"`
	Reason  string `json:"reason"`

	NeedsMoreVoters bool     `json:"-"` // no wait helps, unless another controller joins
	Warnings        []string `json:"-"`
}

// CanStop judges whether a majority of caught-up voters remains without a node, and whether each of its partitions
// keeps a leader and min.insync.replicas. v is nil if no leader responds. The error is for an unknown id.
func CanStop(v *View, r StopRequest) (*Stop, error) {
	s := &Stop{NodeID: r.NodeID}
	if v == nil {
		s.Reason = NoLeader
		return s, nil
	}
	if doubt := v.doubt(); doubt != nil {
		s.Reason = doubt.What
		return s, nil
	}
	n := v.Nodes[r.NodeID]
	partitionsKnown := !v.Partitions.IsUnknown() // then so are the brokers
	if partitionsKnown && n == nil {
		return nil, v.unknownNode(r.NodeID)
	}
	// A broker that does not fetch may only be cut off from the controllers. It leads partitions until it is fenced.
	if partitionsKnown && !v.Watch.IsUp(r.NodeID) && n.Unfenced.IsNo() {
		s.Allowed = true
		s.Reason = "it is down already"
		return s, nil
	}

	obstacles := s.checkQuorum(v, r)
	partitionObstacles, cannotSpare := v.checkPartitions(r)
	obstacles = append(obstacles, partitionObstacles...)
	s.Warnings = append(s.Warnings, cannotSpare...)
	stale := v.staleReplicas(r.NodeID)
	obstacles = append(obstacles, stale...)
	if len(stale) > 0 && v.outOfService(n) != "" {
		obstacles = append(obstacles, "this node is out of service too, so neither can stop safely: if that lasts, "+
			"restart both without this check")
	}
	if len(obstacles) > 0 {
		s.Reason = strings.Join(obstacles, "; ")
		return s, nil
	}
	quorum := "a majority of the voters remains"
	if v.needsDowntime(r.NodeID) {
		quorum = "the quorum has no leader until it is back"
	}
	partitions := "its partitions keep a leader and min.insync.replicas"
	if len(cannotSpare) > 0 {
		partitions = "its partitions have all the replicas that they can keep"
	}
	s.Allowed = true
	s.Reason = quorum + ", and " + partitions
	return s, nil
}

func (v *View) unknownNode(id int32) error {
	return &problem.Problem{
		What:  fmt.Sprintf("there is no node %d", id),
		Where: fmt.Sprintf("the nodes are %v", slices.Sorted(maps.Keys(v.Nodes))),
	}
}

// needsDowntime reports whether the node is a voter of a quorum that can never spare one.
func (v *View) needsDowntime(id int32) bool { return v.Votes(id) && len(v.Watch.Last.Voters) <= 2 }

// checkQuorum returns the obstacles among the voters, and adds the warnings.
func (s *Stop) checkQuorum(v *View, r StopRequest) (obstacles []string) {
	// Two controllers with one id and auto-join keep removing each other, so the voter set is not the one in the view.
	for _, d := range v.Watch.Duplicates() {
		if d.NodeID != r.NodeID {
			obstacles = append(obstacles, d.String())
		}
	}
	s.Warnings = append(s.Warnings, v.handshakeWarnings()...)
	voters := v.Watch.Last.Voters
	remaining, doubts := v.votersWithout(r.NodeID)
	switch {
	case v.needsDowntime(r.NodeID) && !r.AllowDowntime:
		s.NeedsMoreVoters = true
		return append(obstacles, fmt.Sprintf("a quorum of %s has no majority without it: add voters, or pass "+
			"--allow-downtime to go without a leader meanwhile", problem.Counted(len(voters), "voter")))
	case v.needsDowntime(r.NodeID):
		return slices.Concat(obstacles, v.downtimeObstacles(), doubts)
	case !isMajority(len(remaining), len(voters)):
		obstacles = append(obstacles, fmt.Sprintf(
			"of the voters %v, only %v would be up, caught up and reachable, which is no majority",
			nodeIDs(voters), remaining))
		return append(obstacles, doubts...)
	}
	return obstacles
}

// downtimeObstacles is empty if every voter is caught up. A single voter that lags has records that it cannot sync.
func (v *View) downtimeObstacles() (obstacles []string) {
	for _, voter := range sortedVoters(v.Watch.Last) {
		if state := v.Watch.state(voter); state != Up {
			obstacles = append(obstacles, fmt.Sprintf("voter %d is %s", voter.NodeID, state))
		}
	}
	return obstacles
}

// votersWithout returns the voters that keep the quorum going when a node stops, and why it leaves out voters that are
// caught up.
func (v *View) votersWithout(id int32) (remaining []int32, doubts []string) {
	// The repair of an unreachable follower needs a restart. That starts no election, so the other followers need only
	// fetch. Otherwise two unreachable followers would keep each other from being repaired.
	isRepair := v.Votes(id) && id != v.Watch.Last.LeaderID && v.unreachable(id) != nil
	for _, voter := range sortedVoters(v.Watch.Last) {
		if voter.NodeID == id || v.Watch.state(voter) != Up {
			continue
		}
		if u := v.unreachable(voter.NodeID); u != nil && !isRepair {
			doubts = append(doubts, u.describe(voter.NodeID))
			continue
		}
		remaining = append(remaining, voter.NodeID)
	}
	return remaining, doubts
}

// checkPartitions returns the obstacles among the partitions of the node, and warnings about those that can never spare
// a replica.
func (v *View) checkPartitions(r StopRequest) (obstacles, cannotSpare []string) {
	partitions, known := v.Partitions.Get()
	if !known {
		return []string{v.partitionsUnseen()}, nil
	}
	minimums, absent := v.otherBrokers(r)
	var leaderless, short, unknown, single, tight Tally
	for p := range partitions {
		if !p.Replicas.Contains(r.NodeID) {
			continue
		}
		others := p.Replicas.Len() - 1
		inSync, needed := p.remaining(minimums)
		minimum, minimumKnown := needed.Get()
		// The operator has given a minimum, and no wait could bring more replicas in sync.
		vouchedFor := r.MinISR != NotSet && inSync == others
		switch {
		case others == 0:
			single.add(p)
		case inSync == 0:
			leaderless.add(p)
		case !minimumKnown && vouchedFor:
		case !minimumKnown:
			unknown.add(p)
		case inSync < min(minimum, others):
			short.add(p)
		case others < minimum:
			tight.add(p)
		}
	}
	obstacles = slices.Concat(
		leaderless.sentence("would have no leader"),
		short.sentence("would be below min.insync.replicas"))
	if len(obstacles) > 0 {
		obstacles = append(obstacles, absent...)
	}
	wayOut := "let the client describe the configurations of brokers and topics, or pass --min-insync-replicas"
	if r.MinISR != NotSet {
		wayOut = "let the client describe the configurations of topics, or wait until all replicas are in sync"
	}
	obstacles = append(obstacles, unknown.sentence("would depend on an unknown min.insync.replicas: "+wayOut)...)
	meanwhile := fmt.Sprintf(" while node %d is down", r.NodeID)
	return obstacles, slices.Concat(
		single.sentence("with one replica will be offline"+meanwhile),
		tight.sentence("with no replica beyond min.insync.replicas will refuse acks=all"+meanwhile))
}

// staleReplicas describes each broker that is out of service, but still unfenced and in an ISR with the stopping
// node. The controller may elect that broker, which would not learn of it. If it leads already, it would miss the
// smaller ISR, and acks=all would wait for the node that has stopped.
func (v *View) staleReplicas(stopping int32) (obstacles []string) {
	partitions, known := v.Partitions.Get()
	if !known { // an obstacle of its own
		return nil
	}
	stale := map[int32]*Tally{}
	for _, n := range v.Nodes {
		mayBeElected := n.Broker.IsYes() && !n.Unfenced.IsNo() && !n.ShuttingDown.IsYes()
		if n.ID != stopping && mayBeElected && v.outOfService(n) != "" {
			stale[n.ID] = new(Tally)
		}
	}
	if len(stale) == 0 {
		return nil
	}
	for p := range partitions {
		if !p.ISR.Contains(stopping) {
			continue
		}
		for i := range p.ISR.Len() {
			if shared := stale[p.ISR.At(i)]; shared != nil {
				shared.add(p)
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(stale)) {
		if shared := stale[id]; shared.Count > 0 {
			obstacles = append(obstacles, fmt.Sprintf("broker %d %s, but is not fenced and may lead %s: stop or repair "+
				"that broker", id, v.outOfService(v.Nodes[id]), shared.describe("partition")))
		}
	}
	return obstacles
}

// sentence returns one sentence about the partitions, or none if there are none.
func (t Tally) sentence(predicate string) []string {
	if t.Count == 0 {
		return nil
	}
	return []string{t.describe("partition") + " " + predicate}
}

// otherBrokers returns the min.insync.replicas of each other broker that is in service, and why the rest are not.
func (v *View) otherBrokers(r StopRequest) (minimums map[int32]evidence.Value[int], absent []string) {
	minimums = map[int32]evidence.Value[int]{}
	for _, n := range v.sortedNodes() {
		if !n.Broker.IsYes() || n.ID == r.NodeID {
			continue
		}
		if why := v.outOfService(n); why == "" {
			minimums[n.ID] = v.minISR(n, r.MinISR)
		} else if n.storesTopics() {
			absent = append(absent, fmt.Sprintf("broker %d %s", n.ID, why))
		}
	}
	return minimums, absent
}

// remaining returns how many of these brokers are in the ISR, and the highest minimum that one of them would apply as
// the leader.
func (p *Partition) remaining(minimums map[int32]evidence.Value[int]) (inSync int, minimum evidence.Value[int]) {
	ofBrokers := evidence.Of(NotSet)
	for i := range p.ISR.Len() {
		if own, inService := minimums[p.ISR.At(i)]; inService {
			inSync++
			ofBrokers = higher(ofBrokers, own)
		}
	}
	if ofTopic, known := p.MinISR.Get(); known && ofTopic == NotSet {
		return inSync, ofBrokers
	}
	return inSync, p.MinISR
}

// higher returns the higher of two values, or the one that is unknown.
func higher(a, b evidence.Value[int]) evidence.Value[int] {
	x, known := a.Get()
	if !known {
		return a
	}
	y, known := b.Get()
	if !known {
		return b
	}
	return evidence.Of(max(x, y))
}
