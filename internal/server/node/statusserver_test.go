package node

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/server/monitor"
	"kstorage/internal/server/node/nodedirs"
	"kstorage/internal/server/replica"
	"kstorage/internal/testing/crashdisk"
	"kstorage/metaprops"
)

// TestNoStatusServer: a node without a status listener keeps no events, no meter and no server.
func TestNoStatusServer(t *testing.T) {
	log := slog.New(slog.DiscardHandler)
	n := newNode(Options{Log: log})
	if n.statusServer != nil || n.Log != log || n.trafficLog != log {
		t.Errorf("%+v", n)
	}
}

// TestStatusServer: client traffic is no event. A node that is opening, or whose loops hang, reports that in time.
func TestStatusServer(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	n := newNode(Options{Log: slog.New(slog.NewTextHandler(io.Discard, nil)), Now: time.Now, Status: listener})
	defer n.statusServer.close()
	n.Config = &config.Config{}
	dirs := nodedirs.Config{MetadataDir: "/d1"}
	n.storage, err = nodedirs.Open(crashdisk.New(), dirs, rand.Reader, time.Now, n.trafficLog)
	if err != nil {
		t.Fatal(err)
	}
	n.trafficLog.Info("a client")
	n.Log.Info("an event")
	s := n.state(t.Context(), true)
	if len(s.Events) != 1 || s.Events[0].Text != "an event" || s.Waits == "" || s.Fault != "" || s.Quorum != nil {
		t.Errorf("while it is opened: %+v", s)
	}

	n.metadataLoop = &metadataLoop{box: newMailbox()}
	n.raftLoop = &raftLoop{box: newMailbox(), pending: map[raft.RequestID]chan replica.Response{}}
	n.views = viewsOf(replica.View{Leader: raft.LeaderChanged{LeaderID: 1}, Image: metadata.NewImage()})
	n.statusServer.opened.Store(true)
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	if s := n.state(ctx, true); s.Fault == "" || s.Quorum != nil {
		t.Errorf("with loops that stand still: %+v", s)
	}
}

// TestStatusServerOfFailedStart: the listener is closed also if the node fails before it serves.
func TestStatusServerOfFailedStart(t *testing.T) {
	dir := t.TempDir()
	options := aloneIn(t, dir)
	if err := os.WriteFile(filepath.Join(dir, "d", metaprops.FileName), []byte("version=x"), 0o600); err != nil {
		t.Fatal(err)
	}
	var err error
	options.Status, err = net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if err := Run(t.Context(), options); err == nil {
		t.Fatal("the node ran with a corrupt meta.properties")
	}
	if err := options.Status.Close(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("the listener was open: %v", err)
	}
}

// TestReplicasOf: ages do not depend on the leader's clock, and a response that is not from the leader, or has no
// times, is ignored.
func TestReplicasOf(t *testing.T) {
	type replicaState = kmsg.DescribeQuorumResponseTopicPartitionReplicaState
	const ahead = 1 << 40 // what the leader's clock shows
	row := func(id int32, fetched int64) replicaState {
		r := kmsg.NewDescribeQuorumResponseTopicPartitionReplicaState()
		r.ReplicaID, r.LogEndOffset, r.LastFetchTimestamp, r.LastCaughtUpTimestamp = id, 7, fetched, fetched-1000
		return r
	}
	type partition = kmsg.DescribeQuorumResponseTopicPartition
	for name, c := range map[string]struct {
		change func(*partition)
		used   bool
	}{
		"the leader":         {func(*partition) {}, true},
		"a former leader":    {func(p *partition) { p.ErrorCode = kerr.NotLeaderForPartition.Code }, false},
		"another leader":     {func(p *partition) { p.LeaderID = 2 }, false},
		"without the leader": {func(p *partition) { p.CurrentVoters = p.CurrentVoters[1:] }, false},
		"without times":      {func(p *partition) { p.CurrentVoters[0].LastFetchTimestamp = -1 }, false},
	} {
		t.Run(name, func(t *testing.T) {
			p := partition{
				LeaderID:      9,
				CurrentVoters: []replicaState{row(9, ahead), row(2, ahead-5000)}, Observers: []replicaState{row(3, -1)},
			}
			c.change(&p)
			r := &kmsg.DescribeQuorumResponse{Topics: []kmsg.DescribeQuorumResponseTopic{{Partitions: []partition{p}}}}
			s := &monitor.State{Now: time.Now(), Quorum: &monitor.Quorum{Status: raft.Status{LeaderID: 9}}}
			got := replicasOf(s, raftrpc.DecodeDescribeQuorumResponse(r))
			if !c.used {
				if got != nil {
					t.Errorf("%+v", got)
				}
				return
			}
			want := []monitor.Replica{
				{Key: raft.ReplicaKey{NodeID: 9}, Voter: true, LogEnd: 7, LastFetch: s.Now, LastCaughtUp: s.Now.Add(-time.Second)},
				{Key: raft.ReplicaKey{NodeID: 2}, Voter: true, LogEnd: 7,
					LastFetch: s.Now.Add(-5 * time.Second), LastCaughtUp: s.Now.Add(-6 * time.Second)},
				{Key: raft.ReplicaKey{NodeID: 3}, LogEnd: 7},
			}
			if !slices.Equal(got, want) {
				t.Errorf("%+v, want %+v", got, want)
			}
		})
	}
}
