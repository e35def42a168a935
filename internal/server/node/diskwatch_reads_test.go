package node

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/format"
	"kstorage/internal/base/disk"
	"kstorage/internal/config"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/memnet"
)

// slowReads delays the reads with which a node serves its snapshots, or its segments.
type slowReads struct {
	disk.FS
	delay      time.Duration
	ofSegments atomic.Bool
	reads      atomic.Int32
	onlyIn     atomic.Pointer[string] // if set, only reads in this directory are slow
}

func (d *slowReads) Open(name string) (disk.Reader, error) {
	f, err := d.FS.Open(name)
	if err != nil || !strings.HasSuffix(name, snapshot.Suffix) {
		return f, err
	}
	return slowSnapshot{f, d, name}, nil
}

type slowSnapshot struct {
	disk.Reader
	disk *slowReads
	path string
}

func (f slowSnapshot) ReadAt(p []byte, at int64) (int, error) {
	if !f.disk.ofSegments.Load() {
		f.disk.wait(f.path)
	}
	return f.Reader.ReadAt(p, at)
}

func (d *slowReads) wait(path string) {
	if dir := d.onlyIn.Load(); dir != nil && !strings.HasPrefix(path, *dir) {
		return
	}
	d.reads.Add(1)
	time.Sleep(d.delay)
}

func (d *slowReads) Create(name string, perm fs.FileMode) (disk.File, error) {
	f, err := d.FS.Create(name, perm)
	if err != nil || !strings.HasSuffix(name, ".log") {
		return f, err
	}
	return slowSegment{f, d, name}, nil
}

type slowSegment struct {
	disk.File
	disk *slowReads
	path string
}

func (f slowSegment) ReadAt(p []byte, at int64) (int, error) {
	if f.disk.ofSegments.Load() {
		f.disk.wait(f.path)
	}
	return f.File.ReadAt(p, at)
}

// slowReadQuorum is whole nodes with slowReads. Their log is too large to stay in memory.
type slowReadQuorum struct {
	t        *testing.T
	network  memnet.Network
	disk     *slowReads
	voters   []*slowReadVoter
	leader   *slowReadVoter // the first one
	epoch    raft.Epoch     // its epoch
	snapshot raft.SnapshotID
}

type slowReadVoter struct {
	host, dir string
	logged    lines
	options   Options
	stop      func() error
}

func startSlowReadQuorum(t *testing.T, count int, delay time.Duration) *slowReadQuorum {
	q := &slowReadQuorum{t: t, disk: &slowReads{FS: disk.OS, delay: delay}}
	var addresses []string
	for id := 1; id <= count; id++ {
		addresses = append(addresses, fmt.Sprintf("%d@127.0.0.%[1]d:9093", id))
	}
	for id := 1; id <= count; id++ {
		q.voters = append(q.voters, q.start(id, strings.Join(addresses, ",")))
	}
	// The nodes and their reads must end before the test removes their directories.
	t.Cleanup(func() { time.Sleep(time.Hour) })
	time.Sleep(10 * time.Second)
	for _, v := range q.voters {
		if strings.Contains(v.logged.String(), "Active controller") {
			q.leader = v
		}
	}
	q.growLog(200)
	time.Sleep(time.Second)
	files, err := filepath.Glob(q.leader.dir + "/d/*/*" + snapshot.Suffix)
	q.must(err)
	newest, _ := snapshot.ParseName(filepath.Base(files[len(files)-1]))
	q.epoch = raft.Epoch(newest.Epoch)
	q.snapshot = raft.SnapshotID{EndOffset: raft.Offset(newest.EndOffset), Epoch: q.epoch}
	return q
}

// growLog registers large brokers, so that what the log has so far leaves the memory.
func (q *slowReadQuorum) growLog(firstID int32) {
	c := q.newClient()
	defer c.Close()
	for id := range int32(30) {
		registration := cluster.BrokerRegistration(firstID + id)
		registration.Rack = new(strings.Repeat("r", 5000))
		_, err := c.Do(q.t.Context(), registration)
		q.must(err)
	}
}

func (q *slowReadQuorum) start(id int, voters string) *slowReadVoter {
	v := &slowReadVoter{host: fmt.Sprint("127.0.0.", id), dir: q.t.TempDir()}
	file := filepath.Join(v.dir, "server.properties")
	q.must(cluster.WriteProperties(file, "process.roles=controller", fmt.Sprint("node.id=", id),
		"listeners=CONTROLLER://"+v.host+":9093", "controller.listener.names=CONTROLLER",
		"controller.quorum.voters="+voters, "log.dirs="+filepath.Join(v.dir, "d"),
		"metadata.max.idle.interval.ms=0", "metadata.log.max.record.bytes.between.snapshots=100000"))
	options, err := format.ReadOptions(file)
	q.must(err)
	options.ClusterID = new(cluster.ID)
	plan, err := format.New(options)
	q.must(err)
	q.must(plan.Apply())

	o := Options{
		FS: q.disk, Random: rand.Reader, Now: time.Now, Notify: func(string) {},
		Listen: q.network.Listen, Dial: q.network.Dial, Log: slog.New(slog.NewTextHandler(&v.logged, nil)),
	}
	o.Config, err = config.Load(file, func(string) (string, bool) { return "", false })
	q.must(err)
	v.options = o
	q.run(v)
	return v
}

func (q *slowReadQuorum) run(v *slowReadVoter) {
	status, err := q.network.Listen(v.host + ":9404")
	q.must(err)
	o := v.options
	o.Status = status
	ctx, cancel := context.WithCancel(q.t.Context())
	ended := make(chan error, 1)
	go func() { ended <- Run(ctx, o) }()
	v.stop = func() error {
		cancel()
		return <-ended
	}
}

func (q *slowReadQuorum) must(err error) {
	q.t.Helper()
	if err != nil {
		q.t.Fatal(err)
	}
}

func (q *slowReadQuorum) newClient() *wire.Client {
	return wire.NewClient(q.leader.host+":9093", wire.Self{}, q.network.Dial)
}

// fetch returns the payload that a broker gets from a voter within its request timeout.
func (q *slowReadQuorum) fetch(v *slowReadVoter, request raft.Request, version int16) []byte {
	encoded, err := raftrpc.EncodeRequest(request, version)
	q.must(err)
	ctx, cancel := context.WithTimeout(q.t.Context(), 2*time.Second)
	defer cancel()
	c := wire.NewClient(v.host+":9093", wire.Self{}, q.network.Dial)
	defer c.Close()
	response, err := c.Do(ctx, encoded)
	if err != nil {
		return nil
	}
	_, payload, err := raftrpc.DecodeResponse(response)
	q.must(err)
	return payload
}

// retryFor lets a new broker ask for the snapshot every two seconds.
func (q *slowReadQuorum) retryFor(d time.Duration) {
	for range d / (2 * time.Second) {
		next := time.After(2 * time.Second)
		q.servesSnapshot()
		<-next
	}
	synctest.Wait()
}

func (q *slowReadQuorum) servesSnapshot() bool {
	request := &raft.FetchSnapshotRequest{
		Replica: raft.ReplicaKey{NodeID: 101}, Epoch: q.epoch, SnapshotID: q.snapshot, MaxBytes: 1 << 20,
	}
	return len(q.fetch(q.leader, request, 1)) > 0
}

// servesLog reports whether the first leader still sends its log to another broker.
func (q *slowReadQuorum) servesLog() bool {
	request := &raft.FetchRequest{
		Replica: raft.ReplicaKey{NodeID: 100}, Epoch: q.epoch, FetchOffset: 1, LastFetchedEpoch: q.epoch, MaxBytes: 1 << 20,
	}
	return len(q.fetch(q.leader, request, 18)) > 20_000
}

// wholeLog returns what a broker at offset 1 fetches from the leader of an epoch, until nothing more comes.
func (q *slowReadQuorum) wholeLog(v *slowReadVoter, epoch raft.Epoch) (log []byte) {
	request := &raft.FetchRequest{
		Replica: raft.ReplicaKey{NodeID: 100}, Epoch: epoch, FetchOffset: 1, LastFetchedEpoch: q.epoch, MaxBytes: 1 << 20,
	}
	for {
		payload := q.fetch(v, request, 18)
		if len(payload) == 0 {
			return log
		}
		log = append(log, payload...)
		for len(payload) > 0 {
			batch, err := record.DecodeBatch(payload)
			q.must(err)
			request.FetchOffset = raft.Offset(batch.LastOffset() + 1)
			request.LastFetchedEpoch = raft.Epoch(batch.LeaderEpoch)
			payload = payload[batch.Size:]
		}
	}
}

// createTopic registers and unfences a broker at a voter, and creates a topic on it.
func (q *slowReadQuorum) createTopic(v *slowReadVoter, name string) {
	c := wire.NewClient(v.host+":9093", wire.Self{}, q.network.Dial)
	defer c.Close()
	ask := func(request kmsg.Request) kmsg.Response {
		response, err := c.Do(q.t.Context(), request)
		q.must(err)
		_, err = cluster.Accepted(response)
		q.must(err)
		return response
	}
	epoch := ask(cluster.BrokerRegistration(100)).(*kmsg.BrokerRegistrationResponse).BrokerEpoch
	ask(&kmsg.BrokerHeartbeatRequest{BrokerID: 100, BrokerEpoch: epoch, CurrentMetadataOffset: epoch})
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: 1, ReplicationFactor: 1}}
	ask(create)
}

func (q *slowReadQuorum) isReady() bool { return q.isVoterReady(q.leader) }

func (q *slowReadQuorum) isVoterReady(v *slowReadVoter) bool {
	response, err := q.network.HTTPClient().Get("http://" + v.host + ":9404/readyz")
	q.must(err)
	defer response.Body.Close()
	io.Copy(io.Discard, response.Body)
	return response.StatusCode == http.StatusOK
}

func (q *slowReadQuorum) hasLogged(text string) bool {
	return strings.Contains(q.leader.logged.String(), text)
}

func (q *slowReadQuorum) expect(what string, ok bool) {
	q.t.Helper()
	if !ok {
		q.t.Fatalf("expected %s, after %d reads:\n%s", what, q.disk.reads.Load(), q.leader.logged.String())
	}
}

func TestHangingReadOnOnlyVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := startSlowReadQuorum(t, 1, 10*time.Minute)
		q.retryFor(4 * time.Second)
		q.expect("no alarm yet", q.isReady() && !q.hasLogged("hangs"))
		q.expect("responses from the log", q.servesLog())
		q.retryFor(2 * time.Second)
		q.expect("an alarm", !q.isReady() && q.hasLogged("A read hangs: check the disk"))
		descriptors := q.network.OpenEnds()
		q.retryFor(time.Minute)
		q.expect("no further read", q.disk.reads.Load() == 1)
		q.expect("no further descriptor", q.network.OpenEnds() <= descriptors)
		q.expect("responses from the log", q.servesLog())
		began := time.Now()
		err := q.leader.stop()
		q.expect("a quick stop with an error", err != nil && time.Since(began) < 10*time.Second)
	})
}

func TestHangingReadChangesLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := startSlowReadQuorum(t, 3, 30*time.Second)
		q.retryFor(14 * time.Second)
		q.expect("the same leader", q.servesLog())
		q.retryFor(4 * time.Second)
		q.expect("another leader", q.hasLogged("a read of its disk hangs") && q.hasLogged("self=false"))
		time.Sleep(15 * time.Second)
		q.expect("a ready follower", q.isReady() && q.hasLogged("The read has returned"))
	})
}

func TestHangingReadOfSegment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := startSlowReadQuorum(t, 3, time.Minute)
		q.disk.ofSegments.Store(true)
		for range 4 {
			q.expect("no response from the segment", !q.servesLog())
			q.expect("responses from the snapshot", q.servesSnapshot())
		}
		q.expect("one read, and an alarm", q.disk.reads.Load() == 1 && !q.isReady())
		time.Sleep(resignAfterRead) // the election may need the second successor
		q.expect("another leader", q.hasLogged("a read of its disk hangs") && q.hasLogged("self=false"))
	})
}

// followersOfHangingLeader lets only the segments of the first leader hang, and returns the other two voters.
func (q *slowReadQuorum) followersOfHangingLeader() (a, b *slowReadVoter) {
	q.disk.onlyIn.Store(&q.leader.dir)
	q.disk.ofSegments.Store(true)
	others := slices.DeleteFunc(slices.Clone(q.voters), func(v *slowReadVoter) bool { return v == q.leader })
	return others[0], others[1]
}

// writeFor registers ten brokers a second at the first leader.
func (q *slowReadQuorum) writeFor(d time.Duration) {
	var writers sync.WaitGroup
	for id := range int32(d / (100 * time.Millisecond)) {
		writers.Go(func() {
			c := q.newClient()
			defer c.Close()
			c.Do(q.t.Context(), cluster.BrokerRegistration(1000+id)) // it fails after the resignation
		})
		time.Sleep(100 * time.Millisecond)
	}
	writers.Wait()
}

func TestVoterThatNeedsHangingFileCatchesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := startSlowReadQuorum(t, 3, time.Minute)
		returning, successor := q.followersOfHangingLeader()
		q.must(returning.stop())
		q.growLog(300)
		q.run(returning)
		q.writeFor(10 * time.Second)
		q.expect("a voter that waits for the file", !q.isVoterReady(returning))
		q.writeFor(10 * time.Second)
		q.expect("another leader", strings.Contains(successor.logged.String(), "Active controller"))
		q.expect("a voter that has caught up", q.isVoterReady(returning))
	})
}

func TestHangingReadWithOneVoterDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := startSlowReadQuorum(t, 3, time.Minute)
		down, successor := q.followersOfHangingLeader()
		q.must(down.stop())
		q.expect("no response from the segment", !q.servesLog())
		q.writeFor(18 * time.Second)
		q.expect("a resignation", q.hasLogged("a read of its disk hangs"))
		q.createTopic(successor, "new-orders")
		q.expect("the new topic at a broker", bytes.Contains(q.wholeLog(successor, q.epoch+1), []byte("new-orders")))
	})
}

func TestSlowReadsKeepLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := startSlowReadQuorum(t, 3, 14*time.Second)
		q.retryFor(time.Minute)
		q.expect("the same leader", q.servesLog() && q.disk.reads.Load() > 3)
	})
}

func TestStalledClientIsNoHangingRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := startSlowReadQuorum(t, 1, 0)
		request, err := raftrpc.EncodeRequest(
			&raft.FetchSnapshotRequest{Epoch: q.epoch, SnapshotID: q.snapshot, MaxBytes: 1 << 20}, 1)
		q.must(err)
		c, err := q.network.Dial(t.Context(), q.leader.host+":9093")
		q.must(err)
		defer c.Close()
		c.Write(wire.AppendRequest(nil, request, wire.Self{}, 1))
		time.Sleep(time.Minute)
		q.expect("a read, and no alarm", q.disk.reads.Load() == 1 && q.isReady() && !q.hasLogged("hangs"))
	})
}

// sendfile reads a snapshot or a segment through its descriptor.
func TestSendfileCountsAsRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &watchedFS{FS: disk.OS, log: slog.New(slog.DiscardHandler)}
		path := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		reader, _ := w.Open(path)
		segment, _ := w.OpenAppend(path)
		for _, file := range []io.Closer{reader, segment} {
			defer file.Close()
			descriptor, err := file.(syscall.Conn).SyscallConn()
			if err != nil {
				t.Fatal(err)
			}
			var during time.Duration
			descriptor.Control(func(uintptr) {
				time.Sleep(time.Minute)
				during = w.longestRead()
			})
			if during != time.Minute || w.longestRead() != 0 {
				t.Errorf("%T: the longest read was %v, and is %v", file, during, w.longestRead())
			}
		}
	})
}
