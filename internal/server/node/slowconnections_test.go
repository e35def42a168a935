package node

import (
	"context"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"kstorage/internal/server/node/lifecycle"
)

// heldConn is a connection through a proxy that takes a while to forward the first bytes.
type heldConn struct {
	net.Conn
	hold func()
}

func (c heldConn) Write(p []byte) (int, error) {
	c.hold()
	return c.Conn.Write(p)
}

// Two voters elect a leader and register, although each new connection takes longer than any request may.
func TestSlowConnections(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		pair := newSecuredPair(t, securityCase{protocol: "PLAINTEXT"})
		dial := func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := pair[0].network.Dial(ctx, address)
			if err != nil {
				return nil, err
			}
			return heldConn{conn, sync.OnceFunc(func() { time.Sleep(lifecycle.RequestTimeout + time.Second/2) })}, nil
		}
		for _, controller := range pair {
			controller.dial = dial
			controller.format(initialVoters(pair))
			controller.start()
		}
		awaitQuorum(pair)
	})
}
