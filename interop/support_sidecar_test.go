//go:build interop

package interop

import (
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	harness "kstorage/internal/testing/cluster"
)

func hostPort(host string, port int) string { return fmt.Sprintf("%s:%d", host, port) }

// dialFromHost connects from the address of this process.
func dialFromHost(ctx context.Context, address string) (net.Conn, error) {
	return (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(host)}}).DialContext(ctx, "tcp", address)
}

// sidecar is a TCP proxy from ports of host to the same ports of harness.SharedHost.
type sidecar struct {
	ports []int
	open  atomic.Int32 // connections
	stop  func()       // closes the ports, and resets the connections
}

func (s *sidecar) start(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	s.stop = func() { cancel(); running.Wait() }
	for _, port := range s.ports {
		var l net.Listener
		eventually(t, "the sidecar's port", func() (err error) {
			l, err = net.Listen("tcp", hostPort(host, port))
			return err
		})
		context.AfterFunc(ctx, func() { l.Close() })
		running.Go(func() {
			for client, err := l.Accept(); err == nil; client, err = l.Accept() {
				running.Go(func() { s.forward(ctx, client, port) })
			}
		})
	}
}

func (s *sidecar) forward(ctx context.Context, client net.Conn, port int) {
	defer client.Close()
	server, err := dialFromHost(ctx, hostPort(harness.SharedHost, port))
	if err != nil {
		return
	}
	defer server.Close()
	s.open.Add(1)
	defer s.open.Add(-1)
	ended := make(chan struct{}, 2)
	go func() { io.Copy(server, client); ended <- struct{}{} }()
	go func() { io.Copy(client, server); ended <- struct{}{} }()
	select {
	case <-ended:
	case <-ctx.Done():
		client.(*net.TCPConn).SetLinger(0)
		server.(*net.TCPConn).SetLinger(0)
	}
}
