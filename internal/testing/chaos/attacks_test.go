//go:build linux

package chaos

import (
	"context"
	"net"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/nodetest"
	"kstorage/internal/testing/tier"
)

// Bounds for a node under attack. Other nodes stay far below them.
const (
	descriptors = 256       // that a node may have open
	maxLog      = 512 << 10 // bytes that a node writes to its log
	maxMemory   = 512 << 20 // without the race detector
)

// attacked is the shape of the clusters. If an attack succeeds, they don't work as long as it lasts.
var attacked = shape{program: plain, controllers: 3, snapshotBytes: 5 << 20, steady: true}

// TestAttacks lets attackers attack all controllers at once. Meanwhile the leader is killed and comes back, and honest
// clients ask for what they need.
func TestAttacks(t *testing.T) {
	tier.Long(t)
	runAttacks(t, attacked, attacks)
}

// TestSecuredAttacks does the same where everybody must log in. The attackers cannot.
func TestSecuredAttacks(t *testing.T) {
	tier.Long(t)
	s := attacked
	s.secured = true
	runAttacks(t, s, securedAttacks)
}

func runAttacks(t *testing.T, s shape, attacks []attack) {
	for _, a := range attacks {
		t.Run(a.name, func(t *testing.T) {
			t.Parallel()
			s := s
			if a.before == nil {
				s.descriptors = descriptors // the others take memory instead
			}
			c := newTestbed(t, s)
			if a.before != nil {
				requireEventually(t, "the preparation", func(context.Context) bool { return a.before(t.Context(), c, c.leader()) })
			}
			end := startAttack(c, a, c.nodes...)
			defer end()
			time.Sleep(time.Second) // the attackers take what they can get
			c.eventually("the attack reaches its limit", func() bool { return a.reached(c) })

			old := c.leader()
			requireWithinLimits(t, old)
			c.crash(old)
			requireEventually(t, "a broker registers with a new leader", func(ctx context.Context) bool {
				return registerAtLeader(ctx, c)
			})
			for _, n := range c.nodes {
				if n != old {
					requireHealthy(t, n)
				}
			}
			requireEventually(t, "kstorage quorum describe succeeds", func(ctx context.Context) bool {
				args := []string{"quorum", "--bootstrap-controller", strings.Join(c.addresses, ",")}
				if c.config != "" {
					args = append(args, "--command-config", c.config)
				}
				return exec.CommandContext(ctx, c.program, append(args, "describe", "--status")...).Run() == nil
			})
			c.start(old)
			requireHealthy(t, old)
			end()
			requireOneLeader(t, c)
			for _, n := range c.nodes {
				requireWithinLimits(t, n)
			}
			if t.Failed() {
				c.fatalf("%s", a.name)
			}
		})
	}
}

// TestFalseNodes lets an attacker send what only nodes of the quorum should send.
func TestFalseNodes(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := newTestbed(t, attacked)
	requireOneLeader(t, c)
	ids := identities(c)
	before := view(c.nodes[0])
	leader := c.nodes[before.LeaderID-1]
	ask := func(n *node, r raft.Request) raft.Response {
		t.Helper()
		client := wire.NewClient(n.listener, wire.Self{ClientID: "attacker"}, nil)
		defer client.Close()
		response, err := send(context.Background(), client, r)
		if err != nil {
			c.fatalf("%s does not respond to %+v: %v", n.Name(), r, err)
		}
		return response
	}
	askAll := func(requests []raft.Request) {
		t.Helper()
		for _, r := range requests {
			for _, n := range c.nodes {
				ask(n, r)
			}
		}
	}
	keepsLeader := func(cause string) {
		t.Helper()
		for _, n := range c.nodes {
			if now := view(n); now != before {
				c.fatalf("%s changed the leader of %s: it was %+v, and is %+v", cause, n.Name(), before, now)
			}
		}
	}

	// The leader asks no node that has never fetched.
	listener, err := net.Listen("tcp", cluster.Loopback()+":0")
	must(t, err)
	var asked atomic.Bool
	go func() {
		if conn, err := listener.Accept(); err == nil {
			asked.Store(true)
			conn.Close()
		}
	}()
	code := ask(leader, newVoter(listener.Addr().(*net.TCPAddr).Port)).(*raft.ChangeVoterResponse).Code
	listener.Close()
	if code == raft.NoError || asked.Load() {
		t.Errorf("a made-up voter got error code %d; the leader connected to it: %v", code, asked.Load())
	}

	// A recovery from a lost majority raises the epoch by a million.
	next := []raft.Epoch{before.Epoch, before.Epoch + 1, before.Epoch + 1_000_000}
	last := []raft.Epoch{lastEpoch / 2, lastEpoch - 1, lastEpoch}
	for _, epoch := range slices.Concat(next, last) {
		askAll(electionRequests(ids[0], epoch))
	}
	keepsLeader("a node that is no voter")
	for _, id := range ids[1:] {
		for _, epoch := range next {
			askAll(electionRequests(id, epoch)[:2]) // the votes: the others can be true
		}
		for _, epoch := range last {
			askAll(electionRequests(id, epoch))
		}
	}
	for _, id := range slices.Concat(ids[1:], ids[1:]) { // the leader seems to resign, and to propose each voter
		askAll([]raft.Request{&raft.EndQuorumEpochRequest{
			LeaderID: before.LeaderID, Epoch: before.Epoch, Successors: []raft.ReplicaKey{id},
		}})
	}
	keepsLeader("a node with the id of a voter")

	// Each node hears of another leader of the next epoch, first at the right address, then at that of the attacker.
	for _, at := range [][]raft.Endpoint{nil, falseNode(t)} {
		for _, n := range c.nodes {
			ask(n, &raft.BeginQuorumEpochRequest{
				Voter: raft.ReplicaKey{NodeID: raft.None}, LeaderID: falseLeader(n.ID), Epoch: view(n).Epoch + 1, Endpoints: at,
			})
		}
		requireOneLeader(t, c)
	}

	// Nor does the leader believe that voters have moved there. Otherwise no voter could replace it.
	leader = c.nodes[view(c.nodes[0]).LeaderID-1]
	at := falseNode(t)
	for _, id := range slices.Concat(ids[1:], ids[1:]) {
		ask(leader, &raft.UpdateVoterRequest{Epoch: view(leader).Epoch, Voter: id, Endpoints: at, MaxKRaftVersion: 1})
	}
	c.crash(leader)
	requireEventually(t, "a broker registers with a new leader", func(ctx context.Context) bool {
		return registerAtLeader(ctx, c)
	})
	c.start(leader)
	requireOneLeader(t, c)

	// No epoch near the last one has reached a disk.
	for _, n := range c.nodes {
		c.crash(n)
	}
	for _, n := range c.nodes {
		c.start(n)
	}
	requireOneLeader(t, c)
	if now := view(c.nodes[0]); now.Epoch > before.Epoch+1000 {
		t.Errorf("the epoch is %d, and was %d", now.Epoch, before.Epoch)
	}
}

// falseLeader returns the leader that an attacker names to a voter: another one to each.
func falseLeader(voter int) raft.NodeID { return raft.NodeID(1 + voter%3) }

// falseNode starts a server of the attacker, and returns its address. Its responses ask a node to give up.
func falseNode(t *testing.T) []raft.Endpoint {
	f := nodetest.StartFake(t, &nodetest.Fake{Respond: func(q kmsg.Request) kmsg.Response {
		switch q := q.(type) {
		case *kmsg.ApiVersionsRequest:
			r := kmsg.NewPtrApiVersionsResponse()
			for _, a := range append(slices.Clone(wire.RaftAPIs), wire.API{Key: q.Key(), Max: 4}) {
				r.ApiKeys = append(r.ApiKeys,
					kmsg.ApiVersionsResponseApiKey{ApiKey: a.Key, MinVersion: a.Min, MaxVersion: a.Max})
			}
			return r
		case *kmsg.FetchRequest:
			epoch := raft.Epoch(q.Topics[0].Partitions[0].CurrentLeaderEpoch)
			return raftrpc.EncodeResponse(q, &raft.FetchResponse{
				LeaderView: raft.LeaderView{LeaderID: falseLeader(int(q.ReplicaState.ID)), Epoch: epoch},
				Diverging:  &raft.EpochEnd{}, // the log has diverged at its beginning
			}, nil, nil)
		}
		return errorcode.Response(q, int16(raft.ClusterAuthorization), "")
	}})
	return []raft.Endpoint{{Listener: "CONTROLLER", Host: "127.0.0.1", Port: uint16(f.Port())}}
}

// attemptTimeout is how long a client waits before it tries again: a busy system loses what asks for a connection.
const attemptTimeout = 10 * time.Second

// requireEventually fails the test unless ok returns true at some time. Its context is for one try.
func requireEventually(t *testing.T, what string, ok func(context.Context) bool) {
	t.Helper()
	began := time.Now()
	err := cluster.Until(what, func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), attemptTimeout)
		defer cancel()
		return ok(ctx)
	})
	if err != nil {
		t.Error(err)
		return
	}
	t.Logf("after %v: %s", time.Since(began).Round(time.Millisecond), what)
}

// requireOneLeader fails the test unless all controllers soon follow one leader, and no node has ended.
func requireOneLeader(t *testing.T, c *testbed) {
	t.Helper()
	requireEventually(t, "all nodes follow one leader", func(context.Context) bool {
		first := view(c.nodes[0])
		return first.LeaderID != raft.None &&
			!slices.ContainsFunc(c.controllers(), func(n *node) bool { return view(n) != first })
	})
	c.alive()
}

// view asks a controller for the leader and its epoch, by a pre-vote that no voter grants.
func view(n *node) raft.LeaderView {
	client := wire.NewClient(n.listener, wire.Self{ClientID: "test"}, n.dial)
	defer client.Close()
	r, err := send(context.Background(), client, &raft.VoteRequest{
		Voter: raft.ReplicaKey{NodeID: raft.None}, Replica: raft.ReplicaKey{NodeID: fakeNodeID}, PreVote: true,
	})
	if err != nil {
		return raft.LeaderView{LeaderID: raft.None}
	}
	v := r.(*raft.VoteResponse).LeaderView
	v.Endpoint = raft.Endpoint{}
	return v
}

// registerAtLeader registers a broker with a request of 4 KB at the active controller, whichever node that is.
func registerAtLeader(ctx context.Context, c *testbed) bool {
	var asked sync.WaitGroup
	var accepted atomic.Int32
	for _, n := range c.nodes {
		asked.Go(func() { accepted.Add(int32(register(ctx, c, n, firstBroker+n.ID, 1, 500))) })
	}
	asked.Wait()
	return accepted.Load() > 0
}

// requireHealthy fails the test unless a node soon passes its health check.
func requireHealthy(t *testing.T, n *node) {
	t.Helper()
	must(t, cluster.Get("http://"+n.status+"/healthz", func(code int, _ []byte) bool { return code == http.StatusOK }))
}

var peak = regexp.MustCompile(`VmHWM:\s*(\d+) kB`)

// requireWithinLimits fails the test if a node has used much memory, or has written much to its log.
func requireWithinLimits(t *testing.T, n *node) {
	t.Helper()
	status, _ := os.ReadFile("/proc/" + strconv.Itoa(n.PID()) + "/status")
	m := peak.FindSubmatch(status)
	if m == nil {
		t.Errorf("%s has ended", n.Name())
		return
	}
	kib, err := strconv.Atoi(string(m[1]))
	t.Logf("%s has used %d MB", n.Name(), kib>>10)
	if err != nil || kib > maxMemory>>10 {
		t.Errorf("%s has used more than %d MB", n.Name(), maxMemory>>20)
	}
	if log, _ := n.Read(); len(log) > maxLog {
		t.Errorf("%s has written %d bytes to its log, want at most %d", n.Name(), len(log), maxLog)
	}
}
