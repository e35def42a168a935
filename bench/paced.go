//go:build bench && linux

package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/google/uuid"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/wire"
)

const (
	receiveBufferBytes = 102400 // Kafka's socket.receive.buffer.bytes
	segmentBytes       = 1448   // as on Ethernet; the loopback's segments would be half of that buffer

	largestFrameBytes = 1400 << 10
	pacedReadBytes    = 32 << 10
	// paceSlack is how much idle time the link makes up for, because the readers share the processors with the leader.
	paceSlack = 20 * time.Millisecond

	gigabit        = 1e9 / 8         // bytes
	requestTimeout = 2 * time.Second // Kafka's controller.quorum.request.timeout.ms
)

// link is the leader's network link. It carries the bytes of all readers, in the order in which they read.
type link struct {
	bytesPerSecond float64

	mu  sync.Mutex
	due time.Time // when it has carried all that was read
}

// carry returns when the link will have carried sizeBytes more.
func (l *link) carry(sizeBytes int) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	if idleSince := time.Now().Add(-paceSlack); l.due.Before(idleSince) {
		l.due = idleSince
	}
	l.due = l.due.Add(time.Duration(float64(sizeBytes) / l.bytesPerSecond * float64(time.Second)))
	return l.due
}

// pacedConn gets its bytes only when the link has carried them, so the sender's socket fills up.
type pacedConn struct {
	net.Conn
	link     *link
	deadline time.Time // zero: none
}

func (c *pacedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p[:min(len(p), pacedReadBytes)])
	if err != nil {
		return n, err
	}
	arrival := c.link.carry(n)
	if !c.deadline.IsZero() && arrival.After(c.deadline) {
		time.Sleep(time.Until(c.deadline))
		return 0, os.ErrDeadlineExceeded
	}
	time.Sleep(time.Until(arrival))
	return n, nil
}

func (c *pacedConn) SetDeadline(t time.Time) error {
	c.deadline = t
	return c.Conn.SetDeadline(t)
}

func (l *link) dial(ctx context.Context, address string) (net.Conn, error) {
	d := net.Dialer{Control: func(_, _ string, socket syscall.RawConn) (err error) {
		closed := socket.Control(func(fd uintptr) {
			err = errors.Join(
				syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, receiveBufferBytes),
				syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG, segmentBytes))
		})
		return errors.Join(closed, err)
	}}
	conn, err := d.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	return &pacedConn{Conn: conn, link: l}, nil
}

// pacedReader is the part of a broker that fetches metadata. As in Kafka, it drops a request and its connection after
// requestTimeout, even while bytes arrive, and then repeats the request.
type pacedReader struct {
	observer
	leader   *node
	link     *link
	conn     *fetchConn
	frame    []byte                     // the buffer of each connection
	download *raft.FetchSnapshotRequest // the next one; nil: the reader fetches the log
	delay    time.Duration              // before its first request
	timeouts int
}

// connectReader connects a broker that has the log up to end.
func connectReader(leader *node, over *link, broker int32, end raft.Offset, epoch raft.Epoch) (*pacedReader, error) {
	// Otherwise all readers would grow their buffers at once, and the page faults would delay the measured writes.
	frame := bytes.Repeat([]byte{1}, largestFrameBytes)
	r := &pacedReader{leader: leader, link: over, frame: frame}
	r.fetch = firstFetch(raft.ReplicaKey{NodeID: raft.NodeID(broker), DirectoryID: uuid.New()}, epoch)
	r.fetch.FetchOffset, r.fetch.LastFetchedEpoch = end, epoch
	return r, r.connect()
}

func (r *pacedReader) connect() error {
	conn, err := wire.Secure(r.leader.security, wire.Self{}, r.link.dial)(context.Background(), r.leader.Address)
	if err != nil {
		return err
	}
	conn.SetDeadline(time.Now().Add(requestTimeout))
	r.conn, err = r.greet(conn)
	r.conn.reader = bufio.NewReaderSize(conn, pacedReadBytes)
	r.conn.frame = r.frame
	return err
}

func (r *pacedReader) disconnect() {
	if r.conn != nil {
		r.conn.Close()
		r.conn = nil
	}
}

// startReaders lets each reader fetch until the result is closed.
func startReaders(readers []*pacedReader) *observers {
	all := &observers{ended: make(chan error, len(readers)), closing: make(chan struct{})}
	for _, r := range readers {
		all.all = append(all.all, &r.observer)
		all.running.Go(func() {
			if err := r.run(all.closing); err != nil {
				all.ended <- fmt.Errorf("broker %d: %w", r.fetch.Replica.NodeID, err)
			}
		})
	}
	return all
}

func (r *pacedReader) run(closing <-chan struct{}) error {
	time.Sleep(r.delay)
	for {
		select {
		case <-closing:
			return nil
		default:
		}
		connecting := r.conn == nil
		switch err := r.request(); {
		case err == nil:
			continue
		case errors.Is(err, os.ErrDeadlineExceeded):
			r.timeouts++
		case !connecting: // a server may reset new connections if too many come at once
			return err
		}
		r.disconnect()
		time.Sleep(reconnectBackoff)
	}
}

func (r *pacedReader) request() error {
	if r.conn == nil {
		return r.connect()
	}
	r.conn.SetDeadline(time.Now().Add(requestTimeout))
	if r.download != nil {
		return r.fetchChunk()
	}
	return r.fetchOnce(r.conn)
}

// needSnapshot makes the reader download a snapshot before it fetches the log again.
func (r *pacedReader) needSnapshot(id raft.SnapshotID) {
	r.download = &raft.FetchSnapshotRequest{
		ClusterID: r.fetch.ClusterID, Replica: r.fetch.Replica, Epoch: r.fetch.Epoch, SnapshotID: id,
		MaxBytes: raft.DefaultConfig().SnapshotMaxBytes,
	}
}

// fetchChunk fetches the next part of the snapshot, and drops it.
func (r *pacedReader) fetchChunk() error {
	q := r.download
	response, payload, err := r.conn.call(q, fetchSnapshotVersion)
	if err != nil {
		return err
	}
	chunk := response.(*raft.FetchSnapshotResponse)
	if chunk.Code != raft.NoError || chunk.Partition != raft.NoError || len(payload) == 0 {
		return fmt.Errorf("response to a FetchSnapshot from byte %d: %+v", q.Position, chunk)
	}
	q.Position += int64(len(payload))
	if q.Position == chunk.SizeBytes {
		r.download = nil
	}
	return nil
}
