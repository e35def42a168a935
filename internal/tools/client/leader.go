package client

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/internal/config"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
	"kstorage/internal/tools/rendezvous"
)

// This file finds the active controller.

// ServerRoute makes a client reach the leader only where the server of a node does. A server cannot use a tunnel.
type ServerRoute struct {
	// Config is that of the node. It is nil if the user has named the bootstrap addresses, which may belong to another
	// listener than those in controller.quorum.voters.
	Config *config.Config
}

// responsible returns the node that takes requests for the cluster: the active controller, or a broker, which forwards
// them to it.
func (d *discovery) responsible(ctx context.Context) (Node, error) {
	n, err := d.find(ctx)
	if err != nil || !d.options.Controllers {
		return n, err
	}
	leader, isListed := n.leader()
	if !isListed {
		leader, err = d.unregisteredLeader(ctx, n)
		if err != nil {
			return Node{}, err
		}
	}
	server := d.options.Server
	if server != nil || !isListed {
		leader.member.MayBeAtTunnel = false
	}
	if server != nil && server.Config != nil {
		entry, isVoter := server.Config.VoterAddress(leader.ID)
		if isVoter && entry != leader.Address {
			return d.reachListedVoter(ctx, leader, entry)
		}
	}
	return d.reach(ctx, leader)
}

// reachListedVoter connects to a leader whose entry in controller.quorum.voters is not its advertised address. The
// entry applies only while the quorum is static, and may stay in the file afterwards.
func (d *discovery) reachListedVoter(ctx context.Context, leader Node, entry string) (Node, error) {
	isDynamic, isKnown := d.askQuorumKind(ctx, leader.at(entry), leader)
	if isDynamic {
		return d.reach(ctx, leader)
	}
	listed, err := d.reach(ctx, leader.at(entry))
	if err == nil && !isKnown {
		err = pendingf("%v does not describe the quorum", listed)
	}
	return listed, err
}

// askQuorumKind asks the leader at each of its addresses, first briefly, so that a silent one costs little. The result
// holds for the whole command.
func (d *discovery) askQuorumKind(ctx context.Context, addresses ...Node) (isDynamic, isKnown bool) {
	if known := d.search.isDynamic.Load(); known != nil {
		return *known, true
	}
	for _, limit := range []time.Duration{slowAfter, nodeTimeout} {
		for _, n := range addresses {
			limited, cancel := context.WithTimeout(ctx, limit)
			q, err := send(limited, d, n, idempotentRequest, describeQuorum)
			cancel()
			if err == nil {
				d.search.isDynamic.Store(new(q.Dynamic()))
				return q.Dynamic(), true
			}
		}
	}
	return false, false
}

// reach connects to the active controller. If that fails, no change has been sent.
func (d *discovery) reach(ctx context.Context, leader Node) (Node, error) {
	ctx, stop := d.whileActive(ctx, leader)
	defer stop()
	leader, err := d.locate(ctx, leader)
	if d.mayLackUser(err) {
		return leader, d.awaitUser(err)
	}
	if p := d.explainAddress(ctx, leader, err); p != nil {
		return leader, p
	}
	return leader, err
}

// leaderSearch is what the clients of one command know from their search for the leader.
type leaderSearch struct {
	isDynamic atomic.Pointer[bool] // nil: not known

	// These are for a leader that no controller lists.
	since       atomic.Pointer[time.Time] // when a controller first listed no leader
	fetchDenied atomic.Bool               // no further Fetch follows, because Kafka logs each denial
	found       atomic.Bool
}

// missesFollowers reports whether a controller that lists no leader may follow one without showing it.
func (s *leaderSearch) missesFollowers() bool { return s.found.Load() && s.fetchDenied.Load() }

// unregisteredLeader finds a leader that n does not list. Kafka 4.1.1 never repeats a registration that has timed out
// (KAFKA-20247). Other leaders register in a moment, and Kafka's tools need that, so the search begins after slowAfter.
func (d *discovery) unregisteredLeader(ctx context.Context, n Node) (Node, error) {
	unknown := pendingf("%v knows no active controller", n)
	if id := n.cluster.ControllerID; id >= 0 {
		unknown = pendingf("%v does not know the address of the active controller, node %d", n, id)
	}
	d.search.since.CompareAndSwap(nil, new(time.Now()))
	if time.Since(*d.search.since.Load()) < slowAfter {
		return Node{}, unknown
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	id, endpoint, found := d.askForLeader(ctx, n)
	if !found {
		return Node{}, unknown
	}
	d.search.found.Store(true)
	leader, _ := n.withLeader(id, endpoint).leader()
	return leader, nil
}

// askForLeader returns a node that has described the quorum, with its endpoint. That is n, or the node that n follows.
func (d *discovery) askForLeader(ctx context.Context, n Node) (id int32, _ raft.Endpoint, found bool) {
	q, err := d.connections.of(n).DescribeQuorum(ctx)
	if err == nil {
		endpoint, found := d.endpointOf(q, n)
		return q.LeaderID, endpoint, found
	}
	if !remote.IsPartitionRefusal(err) {
		return 0, raft.Endpoint{}, false
	}
	followed, follows := d.followedBy(ctx, n)
	if !follows {
		return 0, raft.Endpoint{}, false
	}
	id = int32(followed.LeaderID)
	q, err = d.connections.of(n.other(id, followed.Endpoint.Address())).DescribeQuorum(ctx)
	return id, followed.Endpoint, err == nil && q.LeaderID == id
}

// followedBy returns the leader that a controller names in its response to a Fetch.
func (d *discovery) followedBy(ctx context.Context, n Node) (_ raft.LeaderView, follows bool) {
	if d.search.fetchDenied.Load() {
		return raft.LeaderView{}, false
	}
	probed, err := d.connections.of(n).Probe(ctx, rendezvous.Status{}, nil)
	r := probed.Running
	if err != nil || r == nil {
		return raft.LeaderView{}, false
	}
	if r.Code == raft.Code(kerr.ClusterAuthorizationFailed.Code) {
		d.search.fetchDenied.Store(true)
	}
	return r.LeaderView, namesEpoch(r) && r.LeaderID != raft.None && r.Endpoint.Host != ""
}

// endpointOf returns the leader's endpoint for the listener on which it was asked. DescribeQuorum does not name that
// listener. Without a node's configuration, only the port shows it.
func (d *discovery) endpointOf(q *health.Quorum, asked Node) (raft.Endpoint, bool) {
	matches := func(e raft.Endpoint) bool { return samePort(e.Address(), asked.Address) }
	if server := d.options.Server; server != nil && server.Config != nil {
		matches = func(e raft.Endpoint) bool { return strings.EqualFold(e.Listener, server.Config.ControllerListener()) }
	}
	leader, _ := q.Leader()
	i := slices.IndexFunc(leader.Endpoints, matches)
	if i < 0 {
		return raft.Endpoint{}, false
	}
	return leader.Endpoints[i], true
}
