//go:build linux

package chaos

import (
	"bufio"
	"errors"
	"io"
	"net"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/cluster"
)

// echo is a server that sends each frame back, and reports the client ids of the frames.
type echo struct {
	listener net.Listener
	came     chan string // client ids
}

func newEcho(t *testing.T) *echo {
	l, err := net.Listen("tcp", cluster.Loopback()+":0")
	must(t, err)
	e := &echo{l, make(chan string, 10)}
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				r := bufio.NewReader(c)
				for {
					frame, err := wire.ReadFrame(r, wire.MaxFrame, nil)
					if err != nil {
						return
					}
					h, _, _ := wire.DecodeRequestHeader(frame)
					e.came <- *h.ClientID
					c.Write(request(*h.ClientID)) // the client notices
				}
			}()
		}
	}()
	t.Cleanup(func() { l.Close() })
	return e
}

func request(client string) []byte {
	return wire.AppendRequest(nil, kmsg.NewPtrApiVersionsRequest(), wire.Self{ClientID: client}, 1)
}

// TestNetwork checks each state of a link.
func TestNetwork(t *testing.T) {
	e := newEcho(t)
	n := newNetwork()
	defer n.close()
	address := cluster.FreshAddress()
	n.add(3, address, e.listener.Addr().String())
	must(t, n.accept(3))
	dial := func(client string) net.Conn {
		t.Helper()
		c, err := net.Dial("tcp", address)
		must(t, err)
		t.Cleanup(func() { c.Close() })
		_, err = c.Write(request(client))
		must(t, err)
		return c
	}
	requireEcho := func(c net.Conn) {
		t.Helper()
		_, err := wire.ReadFrame(c, wire.MaxFrame, nil)
		must(t, err)
	}
	came := func(want string) {
		t.Helper()
		if got := <-e.came; got != want {
			t.Fatalf("a frame from %s arrived, want one from %s", got, want)
		}
	}
	way := [2]int{1, 3}

	// A working link and a slow one pass everything.
	for _, state := range []link{linkUp, linkDelayed} {
		n.set(state, way)
		c := dial("raft-client-1")
		came("raft-client-1")
		requireEcho(c)
	}

	// Blocked data arrives when the link is up again. Other links are not blocked.
	for _, state := range []link{linkBlocked, requestsBlocked} {
		n.set(state, way)
		c := dial("raft-client-1")
		other := dial("raft-client-2")
		came("raft-client-2")
		requireEcho(other)
		n.set(linkUp, way)
		came("raft-client-1")
		requireEcho(c)
	}

	// A blocked response. The client id of the channel to the active controller is only the node id.
	n.set(responsesBlocked, way)
	c := dial("1")
	came("1")
	n.set(linkUp, way)
	requireEcho(c)

	// Existing connections are reset. New ones are accepted and then reset.
	n.set(linkReset, way)
	for _, c := range []net.Conn{c, dial("raft-client-1")} {
		if _, err := c.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) && err != io.EOF {
			t.Errorf("read from a cut connection: %v", err)
		}
	}
	n.set(linkUp, way)

	// A closed port refuses new connections. Existing ones stay until they are reset.
	c = dial("load")
	came("load")
	requireEcho(c)
	n.refuse(3)
	if _, err := net.Dial("tcp", address); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("connect to a closed port: %v", err)
	}
	_, err := c.Write(request("load"))
	must(t, err)
	came("load")
	requireEcho(c)
	n.reset(3)
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("read from a reset connection: %v", err)
	}
}
