package lifecycle

import (
	"log/slog"
	"net"
	"testing"

	"kstorage/internal/kraft/wire"
)

const clusterA = "Wq9rPWnzQ4uv0sRyMKXc1w"

func plaintext(address string) *wire.Client { return wire.NewClient(address, wire.Self{}, nil) }

// listenWith serves h on a controller listener, whose address it returns.
func listenWith(t *testing.T, h wire.Handler) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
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
