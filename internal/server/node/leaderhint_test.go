package node

import (
	"log/slog"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/security"
	"kstorage/internal/server/acl"
	"kstorage/internal/server/replica"
)

func handlerOf(t *testing.T, n *labNode, image *metadata.Image) func(*wire.Request, raft.Request) kmsg.Response {
	h := &quorumHandler{
		raftLoop: n.q, views: viewsOf(replica.View{ClusterID: "lab", Image: image}), rules: &acl.Rules{},
		log: slog.New(slog.DiscardHandler),
	}
	return func(r *wire.Request, q raft.Request) (response kmsg.Response) {
		var err error
		r.Body, err = raftrpc.EncodeRequest(q, kmsg.RequestForKey(int16(raftrpc.Key(q))).MaxVersion())
		if err != nil {
			t.Fatal(err)
		}
		return h.Handle(t.Context(), r)
	}
}

// A static quorum has the voters' addresses on the first listener only.
func TestLeaderIsNamedOnlyWithItsAddress(t *testing.T) {
	l := newLab(t)
	follower := l.start(labConfig(1, 1, 2), disk.OS, t.TempDir(), func(r *raft.Recovered) {
		r.QuorumState.Epoch, r.QuorumState.LeaderID = 1, 2
	})
	t.Cleanup(func() { kill(follower) })
	registration := &record.RegisterController{ControllerID: 2}
	registration.Endpoints = []record.Endpoint{{Name: "SECOND", Host: "second", Port: 9094}}
	ask := handlerOf(t, follower, imageOf(t, registration))
	for listener, want := range map[string]raft.LeaderView{
		"CONTROLLER": {LeaderID: 2, Epoch: 1, Endpoint: raft.Endpoint{Host: "lab", Port: 2}},
		"SECOND":     {LeaderID: 2, Epoch: 1, Endpoint: raft.Endpoint{Host: "second", Port: 9094}},
		"THIRD":      {LeaderID: raft.None, Epoch: 1},
	} {
		fetch := &raft.FetchRequest{Replica: raft.ReplicaKey{NodeID: 9}}
		r, _, err := raftrpc.DecodeResponse(ask(&wire.Request{Listener: listener, Software: raftrpc.Software}, fetch))
		if err != nil || r.(*raft.FetchResponse).LeaderView != want {
			t.Errorf("%s: %+v, %v", listener, r, err)
		}
	}
}

// Node 1 does not know node 4, and has just started. It follows the address in the request if the sender is known.
func TestAuthorizedLeaderIsFollowedAtOnce(t *testing.T) {
	l := newLab(t)
	cfg := labConfig(1, 1, 2, 3)
	cfg.FetchTimeoutMillis = 3_600_000 // so that it never stays without a leader
	voter, leader := l.start(cfg, disk.OS, t.TempDir()), l.start(labConfig(4, 4), disk.OS, t.TempDir())
	t.Cleanup(func() { kill(voter, leader) })
	l.leader(leader)
	ask := handlerOf(t, voter, metadata.NewImage())
	begin := func(sender security.Principal, address raft.NodeID) {
		ask(&wire.Request{Listener: "CONTROLLER", Principal: sender}, &raft.BeginQuorumEpochRequest{
			Voter: raft.ReplicaKey{NodeID: 1}, LeaderID: address, Epoch: 1, Endpoints: []raft.Endpoint{labEndpoint(address)},
		})
	}
	forger := l.start(labConfig(5, 5), disk.OS, t.TempDir())
	t.Cleanup(func() { kill(forger) })
	l.leader(forger)
	begin(security.Anonymous, 5)
	l.until("a leader", func() bool {
		begin(security.Principal{Type: "User", Name: "node4"}, 4)
		return voter.status().LeaderID != raft.None
	})
	if id := voter.status().LeaderID; id != 4 {
		t.Errorf("it follows node %d", id)
	}
}
