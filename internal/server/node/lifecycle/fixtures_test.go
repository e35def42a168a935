package lifecycle

import (
	"fmt"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"

	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/memnet"
)

const clusterA = "Wq9rPWnzQ4uv0sRyMKXc1w"

// network has the controllers of all tests, each at a port of its own.
var (
	network  memnet.Network
	lastPort atomic.Int32
)

func plaintext(address string) *wire.Client {
	return wire.NewClient(address, wire.Self{}, network.Dial)
}

// listenWith serves h on a controller listener, whose address it returns.
func listenWith(t *testing.T, h wire.Handler) string {
	t.Helper()
	listener, err := network.Listen(fmt.Sprint("127.0.0.1:", lastPort.Add(1)))
	if err != nil {
		t.Fatal(err)
	}
	serveWith(t, listener, h)
	return listener.Addr().String()
}

// serveWith serves the controller APIs with h on listener, until the test ends.
func serveWith(t *testing.T, listener net.Listener, h wire.Handler) {
	s := wire.NewServer(wire.ServerConfig{
		Listener: "CONTROLLER", APIs: wire.ControllerAPIs, Logger: slog.New(slog.DiscardHandler), Handler: h,
		Versions: func() wire.VersionInfo { return wire.VersionInfo{} },
	})
	served := make(chan error, 1)
	go func() { served <- s.Serve(listener) }()
	t.Cleanup(func() {
		s.Close()
		if err := <-served; err != nil {
			t.Error(err)
		}
	})
}
