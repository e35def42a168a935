package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/server/monitor"
	"kstorage/internal/server/node/lifecycle"
	"kstorage/internal/server/replica"
)

// statusServer serves the state of the node over HTTP. It queries the loops for each request. Between requests it costs
// only the meter of the raft loop.
type statusServer struct {
	events   monitor.Events
	server   *monitor.Server
	leader   *lifecycle.Channel // its own, so that clients' requests do not wait for the page's; nil until opened
	serving  sync.WaitGroup
	opened   atomic.Bool // the node has all its parts; until then, state must not use the loops
	stopping atomic.Bool // the node is shutting down
}

// newStatusServer returns the status server, which records what the node logs from now on. It leaves out the lines
// about connections, which could displace all other events.
func (n *node) newStatusServer() *statusServer {
	d := &statusServer{}
	n.Log = slog.New(d.events.Handler(n.Log.Handler()))
	d.server = monitor.NewServer(n.state, n.StatusAccess, n.trafficLog)
	return d
}

// serve serves in the background until close.
func (d *statusServer) serve(n *node) {
	n.Log.Info("Status page", "url", n.StatusAccess.URL(n.Status.Addr()))
	d.serving.Go(func() {
		if err := d.server.Serve(n.Status); err != nil && !errors.Is(err, net.ErrClosed) {
			n.Log.Error("Status page stopped", "error", err)
		}
	})
}

func (d *statusServer) close() {
	d.server.Close()
	d.serving.Wait()
	if d.leader != nil {
		d.leader.Close()
	}
}

// state returns the state of the node. With asksLeader, a follower adds the replicas as the leader reports them.
func (n *node) state(ctx context.Context, asksLeader bool) *monitor.State {
	now := n.clock.wall()
	s := &monitor.State{
		Now: now, Started: now.Add(-n.clock.uptime()), Version: n.Version,
		NodeID: raft.NodeID(n.settings.NodeID), Roles: n.roles(),
		ClusterID: n.storage.ClusterID(), Events: n.statusServer.events.Recent(), Disk: n.disk.oldest(),
		Operations: &n.operations, Certificates: n.certificateExpiry(),
	}
	s.ClusterIDFrom = n.clusterIDFrom("")
	if !n.statusServer.opened.Load() {
		s.Waits = "the recovery of its metadata log"
		return s
	}
	if n.broker != nil {
		state := n.broker.State()
		s.Broker = &monitor.Broker{State: state.String(), StateCode: state.Code()}
	}
	s.Waits = n.waitsFor(n.views.Load())
	if n.statusServer.stopping.Load() {
		s.Waits = "the end of its shutdown"
	}
	if err := n.readQuorum(ctx, s); err != nil {
		s.Fault = "the consensus layer does not respond: " + err.Error()
	} else if err := n.readCluster(ctx, s); err != nil {
		s.Fault = "the metadata layer does not respond: " + err.Error()
	} else if q := s.Quorum; asksLeader && q.Role != raft.Leader && q.LeaderID != raft.None {
		ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
		defer cancel()
		if response, err := n.statusServer.leader.Do(ctx, raftrpc.DescribeQuorumRequest()); err == nil {
			q.Replicas = replicasOf(s, raftrpc.DecodeDescribeQuorumResponse(response.(*kmsg.DescribeQuorumResponse)))
		}
	}
	return s
}

// clusterIDFrom describes how the node got its cluster id. source is the sender, or "" if it was known at the start.
func (n *node) clusterIDFrom(source string) string {
	file := n.storage.PropertiesFile()
	switch {
	case n.storage.ClusterID() == "":
		return ""
	case source != "":
		return fmt.Sprintf("learned from the cluster metadata (KIP-1262), received from %s, stored in %s", source, file)
	case n.storage.LearnedID():
		return "learned from the cluster metadata (KIP-1262), stored in " + file
	}
	return "given when the node was formatted, stored in " + file
}

func (n *node) readQuorum(ctx context.Context, s *monitor.State) error {
	response, _, err := n.raftLoop.call(ctx, "", &raft.DescribeQuorumRequest{})
	if err != nil {
		return err
	}
	q := &monitor.Quorum{}
	if err := n.raftLoop.box.do(ctx, func() {
		q.Status, q.Rates = n.raftLoop.consensus.Core.Status(), n.raftLoop.meter.Rates(n.clock.uptime())
	}); err != nil {
		return err
	}
	s.Quorum = q
	if v := n.views.Load(); v.Leader.LeaderID == q.LeaderID && v.Leader.Endpoint.Host != "" {
		q.LeaderAddress, q.LeaderSilent = v.Leader.Endpoint.Address(), n.leaderSilence(v)
	}
	if q.Leaderless() {
		for _, s := range n.peers.Silent() {
			q.Silent = append(q.Silent, s.ID)
		}
	}
	if d := response.(*raft.DescribeQuorumResponse); q.Role == raft.Leader && d.Partition == raft.NoError {
		q.Replicas = replicasOf(s, d)
	}
	return nil
}

// leaderTimeout is how long the status page waits for the leader.
const leaderTimeout = time.Second

// replicasOf returns the replicas in a description of the quorum, or nil if there is none from this node's leader.
func replicasOf(s *monitor.State, d *raft.DescribeQuorumResponse) (out []monitor.Replica) {
	if d == nil || d.LeaderID != s.Quorum.LeaderID {
		return nil
	}
	replicas := slices.Concat(d.Voters, d.Observers)
	leader := slices.IndexFunc(replicas, func(r raft.ReplicaState) bool { return r.Key.NodeID == d.LeaderID })
	if leader < 0 || replicas[leader].LastFetch < 0 {
		return nil
	}
	// All times are by the leader's clock. The leader reports its current time as its own last fetch.
	leaderNow := replicas[leader].LastFetch
	for i, r := range replicas {
		out = append(out, monitor.Replica{
			Key:          r.Key,
			Voter:        i < len(d.Voters),
			LogEnd:       r.LogEnd,
			LastFetch:    wallTime(s.Now, leaderNow, r.LastFetch),
			LastCaughtUp: wallTime(s.Now, leaderNow, r.LastCaughtUp),
		})
	}
	return out
}

// wallTime converts the time t of another clock, which reads clockNow at now. A negative t means never.
func wallTime(now time.Time, clockNow, t raft.Millis) time.Time {
	if t < 0 {
		return time.Time{}
	}
	return now.Add(-time.Duration(clockNow-t) * time.Millisecond)
}

func (n *node) readCluster(ctx context.Context, s *monitor.State) error {
	var stats replica.Stats
	if err := n.metadataLoop.box.do(ctx, func() { stats = n.metadataLoop.metadata.Stats() }); err != nil {
		return err
	}
	v := n.views.Load()
	image := v.Image
	s.Metadata = &monitor.Metadata{
		Offset: image.Offset, Timestamp: image.Timestamp, Version: image.MetadataVersion(), Levels: v.Levels,
		Brokers: image.Brokers(), Loads: stats.SnapshotLoads,
		Offline: image.Leads(metadata.NoLeader), Unbalanced: image.Unbalanced(),
		Stale: v.Leader.LeaderID == raft.None || n.leaderSilence(v) > 0 || !v.CaughtUp,
	}
	s.Metadata.Topics, s.Metadata.Partitions = image.Topics()
	s.Metadata.SnapshotFailures, s.Metadata.CleanupFailures = stats.Failures.Snapshots, stats.Failures.Cleanups
	if last := stats.LastSnapshot; last.SizeBytes > 0 {
		s.Metadata.Snapshot = monitor.Snapshot{SizeBytes: last.SizeBytes, Written: time.UnixMilli(last.WallMillis)}
	}
	if stats.Leaders > 0 {
		s.Quorum.LeaderSince = s.Now.Add(n.clock.until(stats.LeaderSince))
	}
	if n.settings.IsController {
		s.Controller = &monitor.Controller{Active: stats.Active, Claims: stats.Leaders, Counts: stats.Counts}
	}
	s.ClusterIDFrom = n.clusterIDFrom(stats.ClusterIDSource)
	return nil
}
