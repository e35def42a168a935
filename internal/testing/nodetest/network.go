package nodetest

import (
	"context"
	"net"
	"os"
	"syscall"
	"testing"
)

// Network connects clients to fakes in memory. Unlike TCP, it lets the fake time of testing/synctest pass. Start all
// fakes before the first Dial.
type Network struct{ fakes []*Fake }

// StartFake gives n an address in the network until the end of the test.
func (w *Network) StartFake(t testing.TB, n *Fake) *Fake {
	w.fakes = append(w.fakes, n)
	n.start(t, &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 19090 + len(w.fakes)})
	return n
}

// Dial is a wire.DialFunc. An address without a fake refuses the connection.
func (w *Network) Dial(_ context.Context, address string) (net.Conn, error) {
	for _, n := range w.fakes {
		if n.Address() == address {
			client, server := net.Pipe()
			n.accept(server)
			return client, nil
		}
	}
	return nil, &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
}
