package node

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/format"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/memnet"
)

// These tests stall a client in the middle of a response. They run whole nodes, because the log and the connection
// handle such a client correctly only if the node passes them the high watermark, the time and the voters.

// isolableQuorum is a static quorum on a network in memory.
type isolableQuorum struct {
	t        *testing.T
	network  memnet.Network
	voters   []*securedController
	isolated atomic.Pointer[securedController] // the other voters cannot reach it, but clients can
}

func startIsolableQuorum(t *testing.T, size int, settings ...string) *isolableQuorum {
	q := &isolableQuorum{t: t}
	var voters []string
	for id := 1; id <= size; id++ {
		voters = append(voters, fmt.Sprintf("%d@127.0.0.%[1]d:9093", id))
	}
	for _, voter := range voters {
		id, address, _ := strings.Cut(voter, "@")
		c := &securedController{t: t, dir: t.TempDir(), address: address, network: &q.network}
		c.protocol = "PLAINTEXT"
		c.dial = q.dialerOf(c)
		c.own = strings.Join(append([]string{
			"node.id=" + id, "listeners=CONTROLLER://" + address, "log.dirs=" + c.dir + "/data",
			"controller.quorum.voters=" + strings.Join(voters, ","),
			"metadata.max.idle.interval.ms=0", "connections.max.idle.ms=86400000",
		}, settings...), "\n") + "\n"
		c.format(func(o *format.Options) { o.Scram = nil })
		c.start()
		q.voters = append(q.voters, c)
	}
	for _, c := range q.voters {
		c.await("the registrations", func() bool { return len(c.views.Load().Image.Controllers()) == size })
	}
	return q
}

func (q *isolableQuorum) must(err error) {
	q.t.Helper()
	if err != nil {
		q.t.Fatal(err)
	}
}

func (q *isolableQuorum) dialerOf(c *securedController) wire.DialFunc {
	return func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := q.network.Dial(ctx, address)
		if err != nil {
			return nil, err
		}
		return isolableConn{conn, func() bool {
			isolated := q.isolated.Load()
			return isolated != nil && (isolated == c || isolated.address == address)
		}}, nil
	}
}

// isolableConn loses the responses that arrive while it is cut.
type isolableConn struct {
	net.Conn
	isCut func() bool
}

func (c isolableConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.isCut() {
		return 0, net.ErrClosed
	}
	return n, err
}

// leader waits for a leader that is not isolated.
func (q *isolableQuorum) leader() *securedController {
	leads := func(c *securedController) bool {
		v := c.views.Load()
		return c != q.isolated.Load() && int32(v.Leader.LeaderID) == c.Config.NodeID && v.CaughtUp
	}
	found := -1
	q.must(cluster.Until("a leader", func() bool {
		found = slices.IndexFunc(q.voters, leads)
		return found >= 0
	}))
	return q.voters[found]
}

// writeQuotas appends about 500 KB, which is more than a log keeps in memory. The records are full of letter.
func (q *isolableQuorum) writeQuotas(leader *securedController, letter string) error {
	request := kmsg.NewPtrAlterClientQuotasRequest()
	for i := range 500 {
		user := fmt.Sprint(strings.Repeat(letter, 1000), i)
		request.Entries = append(request.Entries, kmsg.AlterClientQuotasRequestEntry{
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: &user}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1000}},
		})
	}
	client := wire.NewClient(leader.address, wire.Self{}, q.network.Dial)
	defer client.Close()
	response, err := client.Do(q.t.Context(), request)
	if err == nil {
		_, err = cluster.Accepted(response)
	}
	return err
}

// largeSnapshot makes the leader write a snapshot, and returns its path and a request for all of it.
func (q *isolableQuorum) largeSnapshot(leader *securedController) (string, *raft.FetchSnapshotRequest) {
	q.must(q.writeQuotas(leader, "a"))
	time.Sleep(time.Second)
	v := leader.views.Load()
	id := snapshot.ID{EndOffset: int64(v.Image.Offset + 1), Epoch: int32(v.Image.Epoch)}
	return filepath.Join(leader.storage.PartitionDir(), id.String()), &raft.FetchSnapshotRequest{
		Replica: stalledBroker, MaxBytes: 1 << 20, Epoch: v.Leader.Epoch,
		SnapshotID: raft.SnapshotID{EndOffset: v.Image.Offset + 1, Epoch: v.Image.Epoch},
	}
}

const snapshotAfterQuotas = "metadata.log.max.record.bytes.between.snapshots=100000"

var stalledBroker = raft.ReplicaKey{NodeID: 100}

// stall sends a request, and reads the first bytes of its response. resume reads the rest, and returns the payload.
func (q *isolableQuorum) stall(c *securedController, r raft.Request) (resume func() ([]byte, error)) {
	q.t.Helper()
	version := map[kmsg.Key]int16{kmsg.Fetch: 17, kmsg.FetchSnapshot: 1}[raftrpc.Key(r)]
	request, err := raftrpc.EncodeRequest(r, version)
	q.must(err)
	conn, err := q.network.Dial(q.t.Context(), c.address)
	q.must(err)
	q.t.Cleanup(func() { conn.Close() })
	_, err = conn.Write(wire.AppendRequest(nil, request, wire.Self{}, 1))
	q.must(err)
	in := bufio.NewReader(conn)
	_, err = in.Peek(1)
	q.must(err)
	return func() ([]byte, error) {
		frame, err := wire.ReadFrame(in, wire.MaxFrame, nil)
		if err != nil {
			return nil, err
		}
		response, _, err := wire.DecodeResponse(request, frame)
		q.must(err)
		_, payload, err := raftrpc.DecodeResponse(response)
		q.must(err)
		return payload, nil
	}
}

// A deposed leader must not finish a response with the bytes that have overwritten its uncommitted batches.
func TestTruncationDisconnectsStalledClient(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		q := startIsolableQuorum(t, 3)
		old := q.leader()
		committed := old.views.Load()
		q.isolated.Store(old)
		go q.writeQuotas(old, "a") // it fails when the leader resigns
		time.Sleep(100 * time.Millisecond)
		resume := q.stall(old, &raft.FetchRequest{
			Replica: stalledBroker, MaxBytes: 1 << 20, Epoch: committed.Leader.Epoch,
			FetchOffset: committed.Image.Offset + 1, LastFetchedEpoch: committed.Image.Epoch,
		})

		q.must(cluster.Poll(time.Second, func(context.Context) error { return q.writeQuotas(q.leader(), "b") }))
		q.isolated.Store(nil)
		old.await("the new leader's records", func() bool { return old.views.Load().Image.HasQuotas() })
		time.Sleep(time.Second) // they reach the file

		if payload, err := resume(); err == nil {
			t.Errorf("the client gets %d bytes, of which about %d are the new leader's",
				len(payload), strings.Count(string(payload), "b"))
		}
	})
}

// A deleted file takes space as long as it is open, so a client has only one to three minutes to finish.
func TestStalledClientLosesDeletedSnapshot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		q := startIsolableQuorum(t, 1, snapshotAfterQuotas, "metadata.max.retention.ms=1")
		leader := q.leader()
		path, request := q.largeSnapshot(leader)
		want, err := os.ReadFile(path)
		q.must(err)
		early := q.stall(leader, request)
		late := q.stall(leader, request)
		q.must(q.writeQuotas(leader, "b"))
		time.Sleep(4 * time.Minute) // retention spares the last five
		leader.await("the deletion", func() bool {
			_, err := os.Stat(path)
			return errors.Is(err, fs.ErrNotExist)
		})

		time.Sleep(59 * time.Second)
		if got, err := early(); err != nil || !slices.Equal(got, want) {
			t.Errorf("within a minute, a client gets %d of %d bytes: %v", len(got), len(want), err)
		}
		time.Sleep(122 * time.Second)
		if _, err := late(); err == nil {
			t.Error("the node still reads the snapshot three minutes after its deletion")
		}
	})
}

// Commits wait for the voters, so only the responses to brokers shrink under load.
func TestStalledClientsDoNotSlowVoters(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		q := startIsolableQuorum(t, 2, snapshotAfterQuotas)
		leader := q.leader()
		path, request := q.largeSnapshot(leader)
		whole, err := os.ReadFile(path)
		q.must(err)
		for range 100 {
			q.stall(leader, request)
			request.Replica.NodeID++
		}
		ofBroker, err := q.stall(leader, request)()
		q.must(err)
		request.Replica.NodeID = raft.NodeID(3 - leader.Config.NodeID) // the follower
		ofVoter, err := q.stall(leader, request)()
		q.must(err)
		if len(ofBroker) == len(whole) || len(ofVoter) != len(whole) {
			t.Errorf("of %d bytes, a broker gets %d, and a voter %d", len(whole), len(ofBroker), len(ofVoter))
		}
	})
}
