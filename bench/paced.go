//go:build bench && linux

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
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
	// paceSlack is how far a reader may be ahead of its pace or behind it. Shorter sleeps would take processor time from
	// the leader.
	paceSlack = 20 * time.Millisecond
)

// pacedConn reads no faster than its share of a link, so the sender's socket fills up.
type pacedConn struct {
	net.Conn
	bytesPerSecond float64
	due            time.Time // when the link has carried all that was read
}

func (c *pacedConn) Read(p []byte) (int, error) {
	if ahead := time.Until(c.due); ahead > paceSlack {
		time.Sleep(ahead)
	}
	n, err := c.Conn.Read(p[:min(len(p), pacedReadBytes)])
	if idleSince := time.Now().Add(-paceSlack); c.due.Before(idleSince) {
		c.due = idleSince
	}
	c.due = c.due.Add(time.Duration(float64(n) / c.bytesPerSecond * float64(time.Second)))
	return n, err
}

func (c *pacedConn) dial(ctx context.Context, address string) (_ net.Conn, err error) {
	d := net.Dialer{Control: func(_, _ string, socket syscall.RawConn) (err error) {
		closed := socket.Control(func(fd uintptr) {
			err = errors.Join(
				syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, receiveBufferBytes),
				syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG, segmentBytes))
		})
		return errors.Join(closed, err)
	}}
	c.Conn, err = d.DialContext(ctx, "tcp", address)
	return c, err
}

// pacedReader is the part of a broker that fetches metadata.
type pacedReader struct {
	observer
	link pacedConn
	conn *fetchConn
}

// connectReader connects a broker that has the log up to end.
func connectReader(leader *node, broker int32, end raft.Offset, epoch raft.Epoch) (*pacedReader, error) {
	r := &pacedReader{link: pacedConn{bytesPerSecond: linkBytesPerSecond}}
	r.fetch = firstFetch(raft.ReplicaKey{NodeID: raft.NodeID(broker), DirectoryID: uuid.New()}, epoch)
	r.fetch.FetchOffset, r.fetch.LastFetchedEpoch = end, epoch
	conn, err := wire.Secure(leader.security, wire.Self{}, r.link.dial)(context.Background(), leader.Address)
	if err != nil {
		return nil, err
	}
	r.conn, err = r.greet(conn)
	if err != nil {
		conn.Close()
		return nil, err
	}
	// Otherwise all readers would grow their buffers at once, and the page faults would delay the measured writes.
	r.conn.frame = bytes.Repeat([]byte{1}, largestFrameBytes)
	return r, nil
}

// startReaders lets each reader run first, unless that is nil, and then fetch until the result is closed.
func startReaders(readers []*pacedReader, bytesPerSecond float64, first func(*pacedReader) error) *observers {
	all := &observers{ended: make(chan error, len(readers)), closing: make(chan struct{})}
	for _, r := range readers {
		r.link.bytesPerSecond = bytesPerSecond
		all.all = append(all.all, &r.observer)
		all.running.Go(func() {
			if err := r.run(first, all.closing); err != nil {
				all.ended <- fmt.Errorf("broker %d: %w", r.fetch.Replica.NodeID, err)
			}
		})
	}
	return all
}

func (r *pacedReader) run(first func(*pacedReader) error, closing <-chan struct{}) (err error) {
	if first != nil {
		err = first(r)
	}
	for err == nil {
		select {
		case <-closing:
			return nil
		default:
			err = r.fetchOnce(r.conn)
		}
	}
	return err
}

// download fetches a snapshot, and drops it.
func (r *pacedReader) download(id raft.SnapshotID) error {
	q := raft.FetchSnapshotRequest{
		ClusterID: r.fetch.ClusterID, Replica: r.fetch.Replica, Epoch: r.fetch.Epoch, SnapshotID: id,
		MaxBytes: raft.DefaultConfig().SnapshotMaxBytes,
	}
	for {
		response, payload, err := r.conn.call(&q, fetchSnapshotVersion)
		if err != nil {
			return err
		}
		chunk := response.(*raft.FetchSnapshotResponse)
		if chunk.Code != raft.NoError || chunk.Partition != raft.NoError || len(payload) == 0 {
			return fmt.Errorf("response to a FetchSnapshot from byte %d: %+v", q.Position, chunk)
		}
		q.Position += int64(len(payload))
		if q.Position == chunk.SizeBytes {
			return nil
		}
	}
}
