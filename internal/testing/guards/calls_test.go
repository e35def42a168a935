package guards

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/kraft/wire"
)

const (
	requestMillis = 2000   // controller.quorum.request.timeout.ms
	longestSearch = 24_000 // milliseconds between two calls at one controller; the most that Kafka was seen to need
)

// search is how a node without a vote looks for a leader. It has one Fetch in flight, and picks each controller at
// random. A silent machine holds it up until the request times out.
type search struct {
	heldUntil raft.Millis
	lastRound raft.Millis // when it last had time for all controllers
	held      bool        // it gets to no running controller in this tick
}

// silentContacts returns the controllers that hold up the search of a node.
func (w *world) silentContacts(n *node) []*node {
	if n.power != running || n.leader != nil || n.isAmong(w.votersOf(n)) {
		return nil
	}
	return slices.DeleteFunc(w.contactsOf(n), func(other *node) bool { return other.nameGone || w.routes(n, other) })
}

// chooseContacts advances the search of each node by one tick.
func (w *world) chooseContacts() {
	for _, n := range w.nodes {
		silent := len(w.silentContacts(n))
		switch {
		case silent == 0:
			n.search = search{lastRound: w.now()}
		case w.now() < n.heldUntil:
			n.held = true
		case oneIn(w.random, 1+silent), w.now()-n.lastRound >= longestSearch:
			n.search = search{lastRound: w.now(), heldUntil: w.now() + requestMillis}
		default:
			n.held = true
			n.heldUntil = w.now() + requestMillis
		}
	}
}

// callOf returns the request that a running node keeps sending to the address of a stopped controller, or nil.
func (w *world) callOf(from, to *node) raft.Request {
	hidden := from.nameGone // the name server has dropped it, because this side cannot reach it
	if from.power != running || from.stale || hidden || to.deaf || !w.routes(from, to) {
		return nil
	}
	clusterID := from.clusterID()
	voters := w.votersOf(from)
	i := slices.IndexFunc(voters, func(v raft.Voter) bool { return v.Endpoints[0].Host == to.host })
	last := from.log().last()
	switch {
	case from.leads() && i >= 0:
		return &raft.BeginQuorumEpochRequest{
			ClusterID: &clusterID, Voter: voters[i].Key, LeaderID: raft.NodeID(from.id), Epoch: from.leader.epoch,
			Endpoints: []raft.Endpoint{from.endpoint()},
		}
	case from.leader != nil:
		return nil
	case from.isAmong(voters) && i >= 0:
		return &raft.VoteRequest{
			ClusterID: &clusterID, Voter: voters[i].Key, ReplicaEpoch: from.metadata().epoch, Replica: from.key(),
			LastEpoch: last.epoch, LastOffset: last.end,
		}
	case !from.isAmong(voters) && slices.Contains(from.list, to.id) && to.host == hostOf(to.id):
		return &raft.FetchRequest{
			ClusterID: &clusterID, Replica: from.key(), MaxBytes: 1 << 20, Epoch: from.metadata().epoch,
			FetchOffset: last.end, LastFetchedEpoch: last.epoch, HighWatermark: from.highWatermark(),
		}
	}
	return nil
}

// highWatermark is the one that a node sends in its Fetch.
func (n *node) highWatermark() raft.Offset {
	if !n.hasHadLeader {
		return raft.Unknown
	}
	return n.applied.end
}

// callListeners sends these requests to the listeners of the shipping code. As in Kafka, the connections stay open.
func (w *world) callListeners() {
	for _, to := range w.nodes {
		l := w.network.listeners[to]
		if l == nil {
			continue
		}
		for _, from := range w.nodes {
			if request := w.callOf(from, to); request != nil && !from.held {
				client := l.clientOf(from)
				w.tasks.Go(func() { call(w.ctx, client, request) })
			}
		}
	}
}

// call sends a request, and ignores its result: the listener knows no leader.
func call(ctx context.Context, client *wire.Client, request raft.Request) {
	ctx, cancel := context.WithTimeout(ctx, tickTime/2)
	defer cancel()
	key := raftrpc.Key(request)
	client.Call(ctx, key.Int16(), key.Request().MaxVersion(), func(version int16) (kmsg.Request, error) {
		return raftrpc.EncodeRequest(request, version)
	})
}
