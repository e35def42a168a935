package wire

import (
	"bufio"
	"io"
	"log/slog"
	"net"
	"runtime"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// serveTCP serves handleBroker on a port of its own.
func serveTCP(b *testing.B, protocol string) (*Server, string) {
	config := ServerConfig{
		Listener: "CONTROLLER", APIs: testAPIs, Handler: handlerFunc(handleBroker), Logger: slog.New(slog.DiscardHandler),
		IdleTimeout: 600e9, Versions: func() VersionInfo { return testVersions },
	}
	withSASL(b, &config, protocol, "ssl.client.auth=required")
	s := NewServer(config)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	go s.Serve(l)
	b.Cleanup(s.Close)
	return s, l.Addr().String()
}

// dialTCP connects as a client with a certificate and a password, as far as the listener wants that.
func dialTCP(b *testing.B, protocol, address string) net.Conn {
	c, err := Secure(asClient(b, protocol), Self{}, nil)(b.Context(), address)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { c.Close() })
	return c
}

// BenchmarkRequests sends one request after the other over one connection.
func BenchmarkRequests(b *testing.B) {
	apiVersions := kmsg.NewPtrApiVersionsRequest()
	apiVersions.Version, apiVersions.ClientSoftwareName, apiVersions.ClientSoftwareVersion = 5, "bench", "1"
	versions := AppendRequest(nil, apiVersions, Self{ClientID: "bench"}, 1)
	for _, bench := range []struct {
		name, protocol string
		request        []byte
	}{
		{"UnregisterBroker", "PLAINTEXT", brokerRequest(1, 1)}, {"UnregisterBroker over TLS", "SSL", brokerRequest(1, 1)},
		{"ApiVersions", "PLAINTEXT", versions}, {"ApiVersions over TLS", "SSL", versions},
	} {
		b.Run(bench.name, func(b *testing.B) {
			_, address := serveTCP(b, bench.protocol)
			c := dialTCP(b, bench.protocol, address)
			r := bufio.NewReader(c)
			buf := make([]byte, 0, 4096)
			b.ReportAllocs()
			for b.Loop() {
				if _, err := c.Write(bench.request); err != nil {
					b.Fatal(err)
				}
				if _, err := ReadFrame(r, MaxFrame, buf); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "requests/s")
		})
	}
}

var protocols = []string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}

// BenchmarkConnection makes a connection, with mutual TLS and SASL where the protocol has them, and sends one
// request.
func BenchmarkConnection(b *testing.B) {
	for _, protocol := range protocols {
		b.Run(protocol, func(b *testing.B) {
			_, address := serveTCP(b, protocol)
			dial := Secure(asClient(b, protocol), Self{}, nil)
			request := brokerRequest(1, 1)
			b.ReportAllocs()
			for b.Loop() {
				c, err := dial(b.Context(), address)
				if err != nil {
					b.Fatal(err)
				}
				c.Write(request)
				if _, err := ReadFrame(c, MaxFrame, nil); err != nil {
					b.Fatal(err)
				}
				c.Close()
			}
		})
	}
}

// BenchmarkIdleConnection measures the memory of connections that have had one response, the client's side included.
func BenchmarkIdleConnection(b *testing.B) {
	for _, protocol := range protocols {
		b.Run(protocol, func(b *testing.B) {
			_, address := serveTCP(b, protocol)
			request := brokerRequest(1, 1)
			response := make([]byte, len(brokerResponse(1, 1)))
			const connections = 200
			for b.Loop() {
				var before, after runtime.MemStats
				runtime.GC()
				runtime.ReadMemStats(&before)
				open := make([]net.Conn, connections)
				for i := range open {
					open[i] = dialTCP(b, protocol, address)
					if _, err := open[i].Write(request); err != nil {
						b.Fatal(err)
					}
					if _, err := io.ReadFull(open[i], response); err != nil {
						b.Fatal(err)
					}
				}
				runtime.GC()
				runtime.ReadMemStats(&after)
				used := after.HeapAlloc + after.StackInuse - before.HeapAlloc - before.StackInuse
				b.ReportMetric(float64(used)/connections, "B/connection")
				for _, c := range open {
					c.Close()
				}
			}
		})
	}
}
