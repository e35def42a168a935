package client

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/internal/base/problem"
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
	if server != nil && server.Config != nil && !d.search.isDynamic.Load() {
		entry, isVoter := server.Config.VoterAddress(leader.ID)
		if isVoter && entry != leader.Address {
			return d.reachListedVoter(ctx, leader, leader.at(entry))
		}
	}
	return d.reach(ctx, leader)
}

// reachListedVoter connects to a leader whose entry in controller.quorum.voters is not its advertised address. The
// entry applies only while the quorum is static, and may stay in the file afterwards. So the leader must describe the
// quorum at one of the two. The first round is brief, so that a silent address costs little.
func (d *discovery) reachListedVoter(ctx context.Context, advertised, listed Node) (Node, error) {
	var describeErr error
	for _, limit := range []time.Duration{slowAfter, d.remaining() / 3} {
		describeErr = nil
		for _, n := range []Node{listed, advertised} {
			limited, cancel := context.WithTimeout(ctx, limit)
			q, err := send(limited, d, n, idempotentRequest, describeQuorum)
			cancel()
			switch {
			case err != nil:
				describeErr = errors.Join(describeErr, err)
			case q.Dynamic():
				d.search.isDynamic.Store(true)
				return d.reach(ctx, advertised)
			default:
				return d.reach(ctx, listed)
			}
		}
		if !errors.Is(describeErr, context.DeadlineExceeded) {
			break
		}
	}
	listed, err := d.reach(ctx, listed)
	return listed, cmp.Or(err, problem.All(describeErr)[0])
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
	isDynamic atomic.Bool // the quorum was seen to be dynamic, which cannot be undone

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
	if !remote.IsPartitionRefusal(err) || d.search.fetchDenied.Load() {
		return 0, raft.Endpoint{}, false
	}
	probed, _ := d.connections.of(n).Probe(ctx, rendezvous.Status{}, nil) // a follower names its leader in the response
	r := probed.Running
	if r != nil && r.Code == raft.Code(kerr.ClusterAuthorizationFailed.Code) {
		d.search.fetchDenied.Store(true)
	}
	if r == nil || r.Endpoint.Host == "" {
		return 0, raft.Endpoint{}, false
	}
	id = int32(r.LeaderID)
	q, err = d.connections.of(n.other(id, r.Endpoint.Address())).DescribeQuorum(ctx)
	return id, r.Endpoint, err == nil && q.LeaderID == id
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
