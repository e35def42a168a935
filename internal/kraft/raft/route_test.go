package raft

import (
	"fmt"
	"testing"
)

// advertisedEndpoint is a second address of a test node, beside its entry testEndpoint.
func advertisedEndpoint(id NodeID) Endpoint {
	return Endpoint{"CONTROLLER", fmt.Sprintf("n%d.advertised", id), 9093}
}

// startTwoAddressVoters starts three static voters that do not advertise their entries. Node 1 is elected first.
func startTwoAddressVoters(t *testing.T, drops ...Endpoint) *cluster {
	cl := newCluster(t.Fatalf)
	cl.drops = drops
	for id := NodeID(1); id <= 3; id++ {
		cl.addNode(id, 3, nil, false).cfg.Listeners = []Endpoint{advertisedEndpoint(id)}
	}
	for _, n := range cl.nodes {
		cl.start(n)
	}
	return cl
}

// awaitCommit returns the time until a leader of a later epoch has committed a record of its own.
func (cl *cluster) awaitCommit(after Epoch) Millis {
	began := cl.now
	for cl.now < began+20_000 {
		cl.tick(1, true)
		for _, n := range cl.nodes {
			if n.core != nil && n.last.Role == Leader && n.last.Epoch > after && n.last.HighWatermark == n.last.LogEnd {
				return cl.now - began
			}
		}
	}
	cl.failed("no leader commits after epoch %d", after)
	return never
}

// freeze makes the host of a node silent.
func (cl *cluster) freeze(id NodeID) {
	for _, n := range cl.nodes {
		cl.cuts = append(cl.cuts, [2]NodeID{id, n.id})
	}
}

func TestAdvertisedAddressesDropPackets(t *testing.T) {
	cl := startTwoAddressVoters(t, advertisedEndpoint(1), advertisedEndpoint(2), advertisedEndpoint(3))
	requireEpoch := func(epoch Epoch, nodes []*testNode) {
		t.Helper()
		cl.tick(60_000, true)
		for _, n := range nodes {
			if s := n.last; s.Epoch != epoch || s.LeaderID == None || s.HighWatermark != s.LogEnd {
				t.Fatalf("node %d does not keep the leader of epoch %d: %+v", n.id, epoch, s)
			}
		}
	}
	requireEpoch(1, cl.nodes)
	cl.crash(cl.node(1))
	requireEpoch(2, cl.nodes[1:])
}

// The timers decide how long a failover takes. Trying the leader's second address must add nothing to that.
func TestFailoverWithTwoAddresses(t *testing.T) {
	crash := func(cl *cluster) { cl.crash(cl.node(1)) }
	freeze := func(cl *cluster) { cl.freeze(1) }
	leaderEntry := []Endpoint{testEndpoint(1)}
	successorEntry := []Endpoint{testEndpoint(2)} // no request for a vote reaches that node
	for _, test := range []struct {
		name  string
		drops []Endpoint
		fault func(*cluster)
		after Millis // from the first commit to the fault
		want  Millis
	}{
		{"crash", nil, crash, 10_000, earlyDelayMillis},
		{"crash, the leader's entry is wrong", leaderEntry, crash, 10_000, earlyDelayMillis},
		{"crash, the successor's entry is wrong", successorEntry, crash, 10_000, 1005},
		{"freeze", nil, freeze, 10_000, 2000},
		{"freeze, the leader's entry is wrong", leaderEntry, freeze, 10_000, 2000},
		{"freeze, the successor's entry is wrong", successorEntry, freeze, 10_000, 2600},
		{"freeze of a new leader", nil, freeze, 0, 2000},
		{"freeze of a new leader whose entry is wrong", leaderEntry, freeze, 0, 2000},
	} {
		t.Run(test.name, func(t *testing.T) {
			cl := startTwoAddressVoters(t, test.drops...)
			cl.awaitCommit(0)
			cl.tick(test.after, true)
			test.fault(cl)
			if got := cl.awaitCommit(1); got != test.want {
				t.Errorf("the failover takes %d ms, expected %d", got, test.want)
			}
		})
	}
}

// followAdvertised returns a new follower of node 2, and its Fetch to the advertised address.
func followAdvertised(t *testing.T) (*lone, RequestID) {
	l := inRole(t, "unattached")
	leader := LeaderView{LeaderID: 2, Epoch: 4, Endpoint: advertisedEndpoint(2)}
	l.step(Responded{l.sentFetch(), &FetchResponse{Partition: FencedLeaderEpoch, LeaderView: leader}})
	first := l.sent(2)
	if first.To.Endpoint != leader.Endpoint {
		t.Fatalf("the first Fetch goes to %v", first.To.Endpoint)
	}
	return l, first.ID
}

func TestLeaderFreezesBeforeFirstFetch(t *testing.T) {
	l, _ := followAdvertised(t)
	l.after(1999)
	if role := l.core.Role(); role != Follower {
		t.Fatalf("the role is %v before the fetch timeout", role)
	}
	l.after(1)
	if role := l.core.Role(); role != Prospective {
		t.Errorf("the role is %v after the fetch timeout", role)
	}
}

// The first address to serve a Fetch is kept, so a slow link to the advertised one has the whole timeout.
func TestEntryProbe(t *testing.T) {
	served := &FetchResponse{LeaderView: view(4, 2), HighWatermark: 5}
	otherCluster := &FetchResponse{Code: InconsistentClusterID}
	for name, test := range map[string]struct {
		atEntry func(RequestID) Input
		want    Endpoint
	}{
		"the entry serves":       {func(id RequestID) Input { return Responded{id, served} }, testEndpoint(2)},
		"the entry is silent":    {func(RequestID) Input { return Tick{} }, advertisedEndpoint(2)},
		"the entry refuses":      {func(id RequestID) Input { return SendFailed{id, Refused} }, advertisedEndpoint(2)},
		"the entry has an error": {func(id RequestID) Input { return Responded{id, otherCluster} }, advertisedEndpoint(2)},
	} {
		t.Run(name, func(t *testing.T) {
			l, first := followAdvertised(t)
			l.after(1000)
			l.step(test.atEntry(l.sent(l.core.entryProbeID()).ID))
			if test.want != testEndpoint(2) {
				l.after(999)
				l.step(Responded{first, served})
			}
			if got := l.sent(2).To.Endpoint; got != test.want {
				t.Errorf("the next Fetch goes to %v, expected %v", got, test.want)
			}
			l.after(1999)
			if len(l.effects) > 0 {
				t.Errorf("the address is settled, but the follower does %v", l.effects)
			}
		})
	}
}

// The probe must not keep a follower from the bootstrap servers, which may know the next leader.
func TestEntryProbeEndsWithFailure(t *testing.T) {
	l, first := followAdvertised(t)
	l.after(1000)
	l.step(SendFailed{first, Refused})
	l.step(SendFailed{l.sent(2).ID, Refused})
	if s, _ := effect[Send](l); s.To.NodeID >= None {
		t.Errorf("no bootstrap server is asked: %v", l.effects)
	}
}
