//go:build bench && linux

package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/cluster"
)

const (
	observerCount = 1000
	firstObserver = 1000 // its node id
	observerIdle  = 5 * time.Second

	fetchVersion         = 18 // Kafka 4.1 and newer
	fetchSnapshotVersion = 1
	fetchWait            = 500 // milliseconds

	reconnectBackoff = 50 * time.Millisecond
)

var (
	observerRounds = []rounds{{ours, 3}, {kafka, 2}}
	observerVoters = []int{1, 3}
)

// observerLoads has the loads under which propagation is measured: count commits, one each interval.
var observerLoads = []struct {
	name     string
	interval time.Duration
	count    int
}{
	{"5 commits/s", 200 * time.Millisecond, 25},
	{"100 commits/s", 10 * time.Millisecond, 500},
}

// observer fetches the log without a vote, on its own connection. It sends the same requests as a node of `kstorage
// start`, with long polls: it checks the batches that it receives, and its next Fetch acknowledges them. It has no
// process, no files and no consensus core, because a thousand of them would take the CPUs from the leader that is
// measured.
type observer struct {
	fetch raft.FetchRequest      // the next one
	read  func(raft.Batch) error // nil if it does not decode the records

	mu    sync.Mutex
	heard []heard // one entry for each Fetch response, in order
}

// heard records when an observer learned that records are committed.
type heard struct {
	at        time.Time
	committed int64 // all records below this offset are committed, and the observer has them
}

// observers are the observers of one leader.
type observers struct {
	all     []*observer
	running sync.WaitGroup
	ended   chan error // why one of them ended before close
	closing chan struct{}
}

// observe connects count observers to the leader at once, with ids from first on. It returns when all know of all
// earlier commits. With read, they skip those commits, and call it for each later batch.
func observe(leader *node, first, count int, read func(raft.Batch) error) (*observers, error) {
	committed, epoch, err := leader.committed()
	if err != nil {
		return nil, err
	}
	all := &observers{ended: make(chan error, count), closing: make(chan struct{})}
	for i := range count {
		key := raft.ReplicaKey{NodeID: raft.NodeID(first + i), DirectoryID: uuid.New()}
		o := &observer{fetch: firstFetch(key, epoch)}
		if read != nil {
			o.read, o.fetch.FetchOffset, o.fetch.LastFetchedEpoch = read, committed, epoch
		}
		all.all = append(all.all, o)
		all.running.Go(func() {
			if err := o.run(leader.Address, all.closing); err != nil {
				all.ended <- fmt.Errorf("observer %d: %w", o.fetch.Replica.NodeID, err)
			}
		})
	}
	if err := all.await(int64(committed)); err != nil {
		all.close()
		return nil, err
	}
	return all, nil
}

// committed returns the high watermark and the epoch of a leader.
func (n *node) committed() (end raft.Offset, epoch raft.Epoch, err error) {
	err = n.until(func(ctx context.Context) error {
		q, err := cluster.DescribeQuorum(ctx, n.client)
		if err == nil {
			end, epoch = raft.Offset(q.HighWatermark), raft.Epoch(q.LeaderEpoch)
		}
		return err
	})
	return end, epoch, err
}

// firstFetch returns the Fetch of a replica with an empty log.
func firstFetch(replica raft.ReplicaKey, epoch raft.Epoch) raft.FetchRequest {
	return raft.FetchRequest{
		ClusterID: new(clusterID), Replica: replica, MaxWaitMillis: fetchWait, MaxBytes: raft.DefaultConfig().FetchMaxBytes,
		Epoch: epoch, HighWatermark: raft.Unknown,
	}
}

func (o *observers) close() {
	close(o.closing)
	o.running.Wait()
}

// await waits until all observers know that all records below end are committed.
func (o *observers) await(end int64) error {
	deadline := time.Now().Add(limit)
	for _, one := range o.all {
		for one.committed() < end {
			select {
			case err := <-o.ended:
				return err
			case <-time.After(time.Millisecond):
			}
			if time.Now().After(deadline) {
				return fmt.Errorf("after %s, observer %d only knows of commits below offset %d, not %d",
					limit, one.fetch.Replica.NodeID, one.committed(), end)
			}
		}
	}
	return nil
}

func (o *observer) committed() int64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.heard) == 0 {
		return 0
	}
	return o.heard[len(o.heard)-1].committed
}

// run fetches until closing is closed. If too many connect at once, the server resets connections. Then run connects
// again, as a node does.
func (o *observer) run(address string, closing <-chan struct{}) error {
	for {
		err := o.connection(address, closing)
		if o.committed() > 0 || !errors.Is(err, syscall.ECONNRESET) {
			return err
		}
		time.Sleep(reconnectBackoff)
	}
}

func (o *observer) connection(address string, closing <-chan struct{}) error {
	conn, err := wire.Dial(context.Background(), address)
	if err != nil {
		return err
	}
	done := make(chan struct{})
	defer close(done)
	go func() {
		select {
		case <-closing:
		case <-done:
		}
		conn.Close()
	}()
	err = o.loop(conn)
	select {
	case <-closing:
		return nil
	default:
		return err
	}
}

func (o *observer) loop(conn net.Conn) error {
	c, err := o.greet(conn)
	for err == nil {
		err = o.fetchOnce(c)
	}
	return err
}

// fetchConn is the connection of an observer.
type fetchConn struct {
	net.Conn
	reader         *bufio.Reader
	self           wire.Self
	request, frame []byte
}

// greet sends the ApiVersions request with which a node begins. The leader takes the observer for a Kafka node.
func (o *observer) greet(conn net.Conn) (*fetchConn, error) {
	self := wire.Self{ClientID: fmt.Sprintf("raft-client-%d", o.fetch.Replica.NodeID), InstanceID: uuid.New()}
	c := &fetchConn{Conn: conn, reader: bufio.NewReader(conn), self: self}
	versions := kmsg.NewPtrApiVersionsRequest()
	versions.Version, versions.ClientSoftwareName, versions.ClientSoftwareVersion = 3, "bench", "1"
	_, err := c.exchange(versions)
	return c, err
}

func (c *fetchConn) exchange(q kmsg.Request) (_ kmsg.Response, err error) {
	c.request = wire.AppendRequest(c.request[:0], q, c.self, 0)
	if _, err := c.Write(c.request); err != nil {
		return nil, err
	}
	c.frame, err = wire.ReadFrame(c.reader, wire.MaxFrame, c.frame)
	if err != nil {
		return nil, err
	}
	r, _, err := wire.DecodeResponse(q, c.frame)
	return r, err
}

// call returns the response to a request, and a payload that is valid until the next call.
func (c *fetchConn) call(request raft.Request, version int16) (raft.Response, []byte, error) {
	q, err := raftrpc.EncodeRequest(request, version)
	if err != nil {
		return nil, nil, err
	}
	r, err := c.exchange(q)
	if err != nil {
		return nil, nil, err
	}
	return raftrpc.DecodeResponse(r)
}

func (o *observer) fetchOnce(c *fetchConn) error {
	response, payload, err := c.call(&o.fetch, fetchVersion)
	if err != nil {
		return err
	}
	return o.take(response.(*raft.FetchResponse), payload)
}

// take checks a response and counts its batches as appended.
func (o *observer) take(r *raft.FetchResponse, payload []byte) error {
	if r.Code != raft.NoError || r.Partition != raft.NoError || r.Diverging != nil || r.SnapshotID != nil {
		return fmt.Errorf("response to a Fetch from offset %d: %+v", o.fetch.FetchOffset, r)
	}
	batches, err := raft.DecodeBatches(payload) // with their checksums
	if err != nil {
		return err
	}
	for _, b := range batches {
		if b.BaseOffset != o.fetch.FetchOffset {
			return fmt.Errorf("a batch begins at offset %d, not %d", b.BaseOffset, o.fetch.FetchOffset)
		}
		o.fetch.FetchOffset, o.fetch.LastFetchedEpoch = b.LastOffset+1, b.Epoch
		if o.read != nil {
			if err := o.read(b); err != nil {
				return err
			}
		}
	}
	if r.HighWatermark < o.fetch.HighWatermark {
		return fmt.Errorf("the high watermark goes back from %d to %d", o.fetch.HighWatermark, r.HighWatermark)
	}
	o.fetch.HighWatermark = min(r.HighWatermark, o.fetch.FetchOffset)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.heard = append(o.heard, heard{time.Now(), int64(o.fetch.HighWatermark)})
	return nil
}

// commit is a record that a client has written.
type commit struct {
	sent      time.Time // when the request was due
	responded time.Time
	offset    int64
	err       error
}

// commits registers count brokers with ids from first on, one each interval. It does not wait for earlier responses.
func commits(leader *node, first, count int, interval time.Duration) ([]commit, error) {
	all := make([]commit, count)
	due := make(chan int, count)
	var clients sync.WaitGroup
	for range 32 {
		clients.Go(func() {
			client := wire.NewClient(leader.Address, wire.Self{ClientID: "bench"}, nil)
			defer client.Close()
			ctx, cancel := context.WithTimeout(context.Background(), limit)
			defer cancel()
			for i := range due {
				c := &all[i]
				c.offset, c.err = register(ctx, client, int32(first+i))
				c.responded = time.Now()
			}
		})
	}
	began := time.Now()
	for i := range all {
		all[i].sent = began.Add(time.Duration(i) * interval)
		time.Sleep(time.Until(all[i].sent))
		due <- i
	}
	close(due)
	clients.Wait()
	var err error
	for _, c := range all {
		err = errors.Join(err, c.err)
	}
	return all, err
}

// responseTimes returns how long the clients waited for their responses, in milliseconds.
func responseTimes(all []commit) (took []float64) {
	for _, c := range all {
		took = append(took, milliseconds(c.responded.Sub(c.sent)))
	}
	return took
}

// propagation returns the times from the request of each commit until each observer knew of it, in milliseconds.
func (o *observers) propagation(all []commit) ([]float64, error) {
	last := slices.MaxFunc(all, func(a, b commit) int { return int(a.offset - b.offset) })
	if err := o.await(last.offset + 1); err != nil {
		return nil, err
	}
	var took []float64
	for _, one := range o.all {
		one.mu.Lock()
		for _, c := range all {
			i, _ := slices.BinarySearchFunc(one.heard, c.offset+1, func(h heard, end int64) int {
				return int(h.committed - end)
			})
			took = append(took, milliseconds(one.heard[i].at.Sub(c.sent)))
		}
		one.mu.Unlock()
	}
	return took, nil
}

func measureObservers(l *lab) ([]*figure, error) {
	var all figures
	for _, voters := range observerVoters {
		for _, r := range observerRounds {
			for range r.count {
				err := l.observed(r.system, voters, func(name, unit string, limit, sample float64) {
					all.add(r.system, sample, figure{
						name: fmt.Sprintf("%d voters, %d observers: %s", voters, observerCount, name),
						unit: unit, limit: limit, rivals: []rival{{kafka, 0}},
					})
				})
				if err != nil {
					return nil, fmt.Errorf("%s: %w", r.system, err)
				}
			}
		}
	}
	return all, nil
}

// observed measures the leader of a quorum once.
func (l *lab) observed(s system, voters int, add func(name, unit string, limit, sample float64)) error {
	nodes, err := l.startCluster(s, voters)
	if err != nil {
		return err
	}
	defer removeAll(nodes)
	leader, err := caughtUp(nodes)
	if err != nil {
		return err
	}
	time.Sleep(time.Second) // for work that a node does after its start

	began := time.Now()
	all, err := observe(leader, firstObserver, observerCount, nil)
	if err != nil {
		return err
	}
	defer all.close()
	add("all connect at once, until they have the log", "ms", 0, milliseconds(time.Since(began)))

	broker := 1000
	for _, load := range observerLoads {
		done, err := commits(leader, broker, load.count, load.interval)
		if err != nil {
			return err
		}
		broker += load.count
		took, err := all.propagation(done)
		if err != nil {
			return err
		}
		p99 := quantile(took, 0.99)
		add(fmt.Sprintf("p99 until an observer knows of a commit, at %s", load.name), "ms", 100, p99)
		fmt.Fprintf(os.Stderr, "bench: %s, %d voters, %s: an observer knows after %.3g ms (median), %.3g (p99), "+
			"%.3g (worst), the client after %.3g (median), %.3g (p99)\n", s, voters, load.name,
			quantile(took, 0.5), p99, slices.Max(took), quantile(responseTimes(done), 0.5), quantile(responseTimes(done), 0.99))
	}

	before, err := leader.cpuTime()
	if err != nil {
		return err
	}
	time.Sleep(observerIdle)
	after, err := leader.cpuTime()
	if err != nil {
		return err
	}
	add("CPU time of the leader when idle, a second", "ms", 0, milliseconds(after-before)/observerIdle.Seconds())
	rss, err := leader.memory()
	if err != nil {
		return err
	}
	add("memory of the leader, RSS", "MiB", 0, rss)

	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	began = time.Now()
	q, err := cluster.DescribeQuorum(ctx, leader.client)
	if err != nil {
		return err
	}
	add("DescribeQuorum", "ms", 0, milliseconds(time.Since(began)))
	if len(q.Observers) != observerCount {
		return fmt.Errorf("DescribeQuorum lists %d observers, not %d", len(q.Observers), observerCount)
	}
	return nil
}
