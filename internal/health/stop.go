package health

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"kstorage/internal/problem"
)

// Stop says whether a node can stop.
type Stop struct {
	NodeID   int32    `json:"nodeId"`
	Allowed  bool     `json:"allowed"`
	Reason   string   `json:"reason"`
	Warnings []string `json:"-"` // about partitions that can never spare a replica
}

// CanStop judges whether a majority of caught-up voters remains without a node, and whether each of its partitions
// keeps a leader and min.insync.replicas. assumedMinISR stands for the value in the files of the brokers, or is 0. v is
// nil if no leader responds. The error is for an unknown id.
func CanStop(v *View, id int32, assumedMinISR int) (*Stop, error) {
	s := &Stop{NodeID: id}
	if v == nil {
		s.Reason = noLeader
		return s, nil
	}
	n := v.Nodes[id]
	switch doubt := v.doubt(); {
	case doubt != nil:
		s.Reason = doubt.What
		return s, nil
	case v.Partitions == nil:
		s.Reason = partitionsUnseen
		return s, nil
	case n == nil:
		return nil, v.unknownNode(id)
	}
	// A broker that does not fetch may only be cut off from the controllers. It leads partitions until it is fenced.
	if !v.Watch.IsUp(id) && (!n.Broker || n.Fenced) {
		s.Allowed, s.Reason = true, "it is down already"
		return s, nil
	}
	obstacles := slices.Concat(v.quorumWithout(id), s.checkPartitions(v, assumedMinISR))
	if s.Allowed, s.Reason = obstacles == nil, strings.Join(obstacles, "; "); s.Allowed {
		s.Reason = "a majority of the voters remains, and its partitions have all the replicas that they can keep"
		if s.Warnings == nil {
			s.Reason = "a majority of the voters remains, and its partitions keep a leader and min.insync.replicas"
		}
	}
	return s, nil
}

func (v *View) unknownNode(id int32) error {
	return &problem.Problem{
		What:  fmt.Sprintf("there is no node %d", id),
		Where: fmt.Sprintf("the nodes are %v", slices.Sorted(maps.Keys(v.Nodes))),
	}
}

func (v *View) quorumWithout(id int32) (obstacles []string) {
	voters := v.Watch.Last.Voters
	remaining := slices.DeleteFunc(slices.Clone(voters), func(r Replica) bool {
		return r.NodeID == id || v.Watch.state(r) != Up
	})
	if 2*len(remaining) > len(voters) {
		return nil
	}
	return []string{fmt.Sprintf("of the voters %v, only %v would be up and caught up, which is no majority",
		nodeIDs(voters), nodeIDs(remaining))}
}

// checkPartitions returns the obstacles among the partitions of the node, and adds the warnings.
func (s *Stop) checkPartitions(v *View, assumedMinISR int) (obstacles []string) {
	minimums := map[int32]int{} // of the other brokers that are in service; 0: not known
	var absent []string
	for _, n := range v.sortedNodes() {
		switch why := v.outOfService(n); {
		case !n.Broker || n.ID == s.NodeID:
		case why == "":
			minimums[n.ID] = v.minISR(n, assumedMinISR)
		case n.storesTopics():
			absent = append(absent, fmt.Sprintf("broker %d %s", n.ID, why))
		}
	}
	var leaderless, short, unknown, single, tight Tally
	for p := range v.Partitions {
		if !p.Replicas.Contains(s.NodeID) {
			continue
		}
		others := p.Replicas.Len() - 1
		inSync, minimum := p.remaining(minimums)
		switch {
		case others == 0:
			single.add(p)
		case inSync == 0:
			leaderless.add(p)
		case minimum == 0 && (assumedMinISR == 0 || inSync < others): // all other replicas in sync meet any minimum
			unknown.add(p)
		case inSync < min(minimum, others):
			short.add(p)
		case others < minimum:
			tight.add(p)
		}
	}
	report := func(to *[]string, t Tally, text string) {
		if t.Count > 0 {
			*to = append(*to, t.describe("partition")+" "+text)
		}
	}
	report(&obstacles, leaderless, "would have no leader")
	report(&obstacles, short, "would be below min.insync.replicas")
	if obstacles != nil {
		obstacles = append(obstacles, absent...)
	}
	report(&obstacles, unknown, "would depend on an unknown min.insync.replicas: "+
		"let the client describe the configurations of brokers and topics, or pass --min-insync-replicas")
	report(&s.Warnings, single, fmt.Sprintf("with one replica will be offline while node %d is down", s.NodeID))
	report(&s.Warnings, tight, fmt.Sprintf("with no replica beyond min.insync.replicas will refuse acks=all while "+
		"node %d is down", s.NodeID))
	return obstacles
}

// remaining returns how many of these brokers are in the ISR, and the highest minimum that one of them would apply as
// the leader; 0: not known.
func (p *Partition) remaining(minimums map[int32]int) (inSync, minimum int) {
	known := true
	for i := range p.ISR.Len() {
		if own, ok := minimums[p.ISR.At(i)]; ok {
			inSync, minimum, known = inSync+1, max(minimum, own), known && own > 0
		}
	}
	switch {
	case p.MinISR > 0:
		return inSync, p.MinISR
	case p.MinISR == UnknownMinISR || !known:
		return inSync, 0
	}
	return inSync, minimum
}
