// Package netfault runs a command again and again, and each time disturbs another of its connections or requests. It
// is for tests on fake time, and for connections without TLS.
package netfault

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"kstorage/internal/kraft/wire"
)

// Fault is what happens to one connection or request.
type Fault struct {
	Lost          bool          // a connection is refused, or is closed in place of a response
	Before, After time.Duration // the delays on the way to the node, and back
}

// Faults has a loss, a delay as long as a watch of the quorum, and a delay beyond the limit of a probe.
var Faults = []Fault{{Lost: true}, {Before: 3 * time.Second}, {After: 3 * time.Second}, {After: 6 * time.Second}}

// Wrap returns a dialer whose connections and requests may be disturbed, until ctx ends.
type Wrap func(ctx context.Context, dial wire.DialFunc) wire.DialFunc

// Sweep calls run for each of Faults at each connection and request, up to the number limit, or until run has no more.
// name describes the call.
func Sweep(limit int, run func(name string, wrap Wrap)) {
	for _, fault := range Faults {
		for target := 1; target <= limit; target++ {
			var count atomic.Int64
			next := func() Fault {
				if count.Add(1) == int64(target) {
					return fault
				}
				return Fault{}
			}
			run(fmt.Sprintf("%+v at step %d", fault, target), link{next}.wrap)
			if count.Load() < int64(target) {
				break
			}
		}
	}
}

// link has the fault of each new connection and request.
type link struct{ next func() Fault }

func (l link) wrap(lifetime context.Context, dial wire.DialFunc) wire.DialFunc {
	return func(ctx context.Context, address string) (net.Conn, error) {
		fault := l.next()
		if fault.Lost {
			return nil, &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
		}
		if !wire.Sleep(ctx, fault.Before+fault.After) {
			return nil, ctx.Err()
		}
		node, err := dial(ctx, address)
		if err != nil {
			return nil, err
		}
		near, far := net.Pipe()
		go l.relay(lifetime, far, node)
		return near, nil
	}
}

// relay passes on one request at a time, until either side closes its connection.
func (l link) relay(ctx context.Context, client, node net.Conn) {
	defer client.Close()
	defer node.Close()
	for {
		request, err := wire.ReadFrame(client, wire.MaxFrame, nil)
		if err != nil {
			return
		}
		fault := l.next()
		if fault.Lost || sendAfter(ctx, fault.Before, node, request) != nil {
			return
		}
		response, err := wire.ReadFrame(node, wire.MaxFrame, nil)
		if err != nil || sendAfter(ctx, fault.After, client, response) != nil {
			return
		}
	}
}

func sendAfter(ctx context.Context, delay time.Duration, to io.Writer, frame []byte) error {
	if !wire.Sleep(ctx, delay) {
		return ctx.Err()
	}
	length := binary.BigEndian.AppendUint32(nil, uint32(len(frame)))
	_, err := to.Write(append(length, frame...))
	return err
}
