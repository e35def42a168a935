package node

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/server/acl"
	"kstorage/internal/server/replica"
)

// A node whose leader is dead, and that finds no other one, keeps it for its leader; it is not ready all the same.
func TestWaitForSilentLeader(t *testing.T) {
	leader := raft.LeaderChanged{LeaderID: 2, Endpoint: raft.Endpoint{Host: "h", Port: 9}}
	v := replica.View{Leader: leader, CaughtUp: true, ClusterID: "x", Image: imageOf(t)}
	for _, tt := range []struct {
		reason string
		id     raft.NodeID
		ago    time.Duration
		want   string
	}{
		{"it has responded", 1, 3 * time.Second, ""},
		{"it has not", 1, 5 * time.Second,
			"a response from the leader, node 2 at h:9, silent for 5s. " +
				"Check that a majority of the controllers is running and reachable"},
		{"it is this node", 2, time.Hour, ""},
	} {
		t.Run(tt.reason, func(t *testing.T) {
			n := &node{raftLoop: &raftLoop{}, peers: &wire.Peers{}, clock: clock{start: time.Now().Add(-10 * time.Hour)}}
			n.settings.Raft = raft.DefaultConfig()
			n.settings.Raft.NodeID = tt.id
			n.raftLoop.lastFetchAt.Store(int64(n.clock.Now()) - tt.ago.Milliseconds())
			if got := n.waitsFor(&v); !strings.HasPrefix(got, tt.want) || (got == "") != (tt.want == "") {
				t.Errorf("it waits for %q, want %q", got, tt.want)
			}
		})
	}
}

// TestWaitForAuthorization: an unauthorized node reports that, and not a network problem.
func TestWaitForAuthorization(t *testing.T) {
	for _, test := range []struct {
		code  raft.Code
		rules *acl.Rules
		want  bool
	}{
		{raft.ClusterAuthorization, nil, true},
		{raft.UnknownServerError, &acl.Rules{}, true}, // an ACL is all that it has, and there is no leader
		{raft.UnknownServerError, nil, false},
		{raft.NotLeaderOrFollower, &acl.Rules{}, false},
	} {
		n := &node{peers: &wire.Peers{}}
		n.raftLoop = &raftLoop{logger: slog.New(slog.DiscardHandler)}
		n.Config = &config.Config{ControllerListenerNames: []string{"CONTROLLER"}}
		n.settings.Rules = test.rules
		n.raftLoop.AfterEffect(raft.Notice{From: 2, Code: test.code})
		got := n.waitsFor(&replica.View{Leader: raft.LeaderChanged{LeaderID: raft.None}, Image: imageOf(t)})
		if strings.Contains(got, "super.users") != test.want {
			t.Errorf("after %d it waits for %q", test.code, got)
		}
	}
}

// A controller that adds only its own user leaves the quorum without a leader if another voter has only ACLs.
func TestRefusedControllerIsToldOfAllControllers(t *testing.T) {
	for _, isController := range []bool{true, false} {
		n := &node{}
		n.Config = &config.Config{IsController: isController, ControllerListenerNames: []string{"CONTROLLER"}}
		fix := n.fixOwnSuperUser()
		for _, part := range []string{"the users of all controllers", "while a voter is down, an ACL"} {
			if strings.Contains(fix, part) != isController {
				t.Errorf("is a controller: %t, and gets the fix %q", isController, fix)
			}
		}
	}
}

// TestWaitForCertificate: a node whose certificate is refused says by whom, and which one it is.
func TestWaitForCertificate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for alert, want := range map[string]string{
			"tls: expired certificate": "other nodes to accept its certificate. It is refused by h:9 (TLS: " +
				"expired certificate). The certificate is ../../security/testdata/keystore.p12 (",
			"x509: that of the other node has expired": "Check that a majority of the controllers is running",
		} {
			tried := make(chan raft.Input)
			dial := func(context.Context, string) (net.Conn, error) {
				return nil, &wire.AuthError{TLS: true, Err: errors.New(alert)}
			}
			n := &node{raftLoop: &raftLoop{}}
			n.peers = wire.NewPeers(wire.Self{}, dial, slog.New(slog.DiscardHandler), func(in raft.Input) { tried <- in })
			n.settings = mustLoadSettings(t, combined+`listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SSL
ssl.keystore.location=../../security/testdata/keystore.p12
ssl.keystore.password=changeit
`)
			n.peers.Send(raft.Send{
				To:      raft.Destination{NodeID: raft.None - 1, Endpoint: raft.Endpoint{Host: "h", Port: 9}},
				Request: &raft.VoteRequest{}, TimeoutMillis: 1000,
			})
			<-tried
			got := n.waitsFor(&replica.View{Leader: raft.LeaderChanged{LeaderID: raft.None}, Image: metadata.NewImage()})
			if !strings.Contains(got, want) {
				t.Errorf("after %q it waits for %q", alert, got)
			}
			n.peers.Close()
		}
	})
}

// TestWaitForLeader: only a node that has no metadata yet can be one of a new cluster.
func TestWaitForLeader(t *testing.T) {
	n := &node{raftLoop: &raftLoop{}, peers: &wire.Peers{}}
	n.settings.Raft.BootstrapServers = []raft.Endpoint{{Host: "h", Port: 9}}
	for image, isNew := range map[*metadata.Image]bool{metadata.NewImage(): true, imageOf(t): false} {
		got := n.waitsFor(&replica.View{Leader: raft.LeaderChanged{LeaderID: raft.None}, Image: image})
		if !strings.HasPrefix(got, "a leader of the quorum: none found through h:9. ") ||
			strings.Contains(got, "new cluster") != isNew {
			t.Errorf("with metadata.version %d it waits for %q", image.MetadataVersion(), got)
		}
	}
}
