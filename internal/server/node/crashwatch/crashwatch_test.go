package crashwatch

import (
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"os"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/controller"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/security"
	"kstorage/internal/server/replica"
	"kstorage/internal/testing/cluster"
)

var watched = controller.Crash{BrokerID: 4, BrokerEpoch: 7}

// fixture is a controller listener with a Watcher, and the sockets of one broker.
type fixture struct {
	*testing.T
	watcher   *Watcher
	address   string
	encrypted bool
	reports   chan controller.Crash
	arrivals  chan wire.Conn
	drop      chan struct{} // makes the server close the connection of a parked Fetch

	ports          []net.Listener
	beats, fetches *link
}

// link is a connection of the broker.
type link struct {
	socket *net.TCPConn
	stream net.Conn  // with TLS, if the listener has it
	server wire.Conn // the other end
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// withProtocols runs a test with and without TLS.
func withProtocols(t *testing.T, name string, test func(*fixture)) {
	for _, protocol := range []string{"PLAINTEXT", "SSL"} {
		t.Run(name+"/"+protocol, func(t *testing.T) { test(newFixture(t, protocol)) })
	}
}

// newFixture registers two open ports and a closed one, under a host name that does not resolve.
func newFixture(t *testing.T, protocol string) *fixture {
	f := &fixture{
		T: t, address: cluster.FreshAddress(), encrypted: protocol == "SSL",
		reports: make(chan controller.Crash, 10), arrivals: make(chan wire.Conn, 1), drop: make(chan struct{}),
	}
	b := metadata.Broker{ID: watched.BrokerID, Epoch: watched.BrokerEpoch}
	for _, name := range []string{"A", "B", "CLOSED"} {
		l := must(net.Listen("tcp", cluster.FreshAddress()))
		t.Cleanup(func() { l.Close() })
		f.ports = append(f.ports, l)
		b.Endpoints = append(b.Endpoints,
			metadata.Endpoint{Name: name, Host: "broker.invalid", Port: l.Addr().(*net.TCPAddr).AddrPort().Port()})
	}
	f.ports[2].Close()
	image := metadata.NewImage()
	if err := image.Replay(b.Record(features.LatestKafka), 0); err != nil {
		t.Fatal(err)
	}
	views := &replica.Views{}
	views.Publish(replica.View{Image: image})
	f.watcher = New(views, slog.New(slog.DiscardHandler), func(c controller.Crash) { f.reports <- c })
	f.serve(protocol)
	f.beats, f.fetches = f.connect(), f.connect()
	return f
}

func (f *fixture) serve(protocol string) {
	pem := func(name string) string {
		return string(must(os.ReadFile("../../../security/testdata/" + name + ".pem")))
	}
	settings := map[string]string{
		"ssl.keystore.type": "PEM", "ssl.keystore.key": pem("server-key"), "ssl.keystore.certificate.chain": pem("server"),
	}
	lookup := func(key string) (string, string, bool) { return settings[key], key, settings[key] != "" }
	server := wire.NewServer(wire.ServerConfig{
		APIs: []wire.API{
			{Key: int16(kmsg.Fetch), Max: 17}, {Key: int16(kmsg.BrokerHeartbeat)}, {Key: int16(kmsg.AlterPartition)},
		},
		Handler: f.watcher.Wrap(f), Logger: slog.New(slog.DiscardHandler),
		Security: must(security.ReadServer(protocol, lookup, nil)),
	})
	go server.Serve(must(net.Listen("tcp", f.address)))
	f.Cleanup(server.Close)
}

// Handle parks each Fetch, and denies the heartbeats that ask for a shutdown.
func (f *fixture) Handle(ctx context.Context, r *wire.Request) kmsg.Response {
	f.arrivals <- r.Conn
	switch q := r.Body.(type) {
	case *kmsg.FetchRequest:
		select {
		case <-ctx.Done():
		case <-f.drop:
		}
		return nil
	case *kmsg.BrokerHeartbeatRequest:
		if q.WantShutdown {
			return &kmsg.BrokerHeartbeatResponse{ErrorCode: kerr.ClusterAuthorizationFailed.Code}
		}
		return &kmsg.BrokerHeartbeatResponse{IsFenced: q.WantFence}
	}
	return r.Body.ResponseKind()
}

func (f *fixture) connect() *link {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(cluster.Loopback())}}
	conn := must(dialer.Dial("tcp", f.address))
	f.Cleanup(func() { conn.Close() })
	l := &link{socket: conn.(*net.TCPConn), stream: conn}
	if f.encrypted {
		l.stream = tls.Client(conn, &tls.Config{InsecureSkipVerify: true})
	}
	return l
}

// send returns when q has its response, or is parked.
func (f *fixture) send(l *link, q kmsg.Request) {
	must(l.stream.Write(kmsg.NewRequestFormatter().AppendRequest(nil, q, 0)))
	l.server = <-f.arrivals
	if q.Key() != int16(kmsg.Fetch) {
		must(l.stream.Read(make([]byte, 512)))
	}
}

func heartbeat() *kmsg.BrokerHeartbeatRequest {
	return &kmsg.BrokerHeartbeatRequest{BrokerID: watched.BrokerID, BrokerEpoch: watched.BrokerEpoch}
}

func fetch(version int16) kmsg.Request {
	q := kmsg.NewPtrFetchRequest()
	q.Version, q.ReplicaID = version, watched.BrokerID
	if version >= 15 {
		q.ReplicaState.ID = watched.BrokerID
	}
	return q
}

func (f *fixture) await(what string, ok func() bool) {
	f.Helper()
	if err := cluster.Until(what, ok); err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) broker() (b *broker, reached int) {
	f.watcher.mu.Lock()
	defer f.watcher.mu.Unlock()
	b = f.watcher.brokers[watched.BrokerID]
	return b, len(b.reached)
}

// arm parks a Fetch, and sends heartbeats until the Watcher has reached so many ports.
func (f *fixture) arm(ports int) {
	f.send(f.beats, heartbeat())
	f.send(f.fetches, fetch(17))
	f.beatUntil(ports)
}

func (f *fixture) beatUntil(ports int) {
	f.await("the probes", func() bool {
		f.send(f.beats, heartbeat())
		_, reached := f.broker()
		return reached == ports
	})
}

// crash closes the sockets in the fixture's fields as the kernel does: without a TLS alert.
func (f *fixture) crash() {
	for _, port := range f.ports {
		port.Close()
	}
	for _, l := range []*link{f.fetches, f.beats} {
		if l == nil {
			continue
		}
		l.socket.Close()
		f.await("the end of a connection", func() bool { return l.server.State() != wire.Open })
	}
}

func (f *fixture) checkNoReport() {
	if b, _ := f.broker(); f.watcher.reportIfGone(b) || len(f.reports) > 0 {
		f.Error("the broker was reported")
	}
}

func TestCompleteEvidence(t *testing.T) {
	for name, before := range map[string]func(*fixture){
		"closed":                   func(*fixture) {},
		"reset":                    func(f *fixture) { f.beats.socket.SetLinger(0); f.fetches.socket.SetLinger(0) },
		"new heartbeat connection": func(f *fixture) { f.beats = f.connect(); f.send(f.beats, heartbeat()) },
		"old Fetch version":        func(f *fixture) { f.fetches = f.connect(); f.send(f.fetches, fetch(13)) },
		"port opened late": func(f *fixture) {
			f.ports[2] = must(net.Listen("tcp", f.ports[2].Addr().String()))
			f.beatUntil(3)
		},
	} {
		withProtocols(t, name, func(f *fixture) {
			f.arm(2)
			before(f)
			f.crash()
			f.await("a report", func() bool { return len(f.reports) > 0 })
			if got := <-f.reports; got != watched {
				f.Errorf("reported %+v", got)
			}
		})
	}
}

func TestIncompleteEvidence(t *testing.T) {
	for name, before := range map[string]func(*fixture){
		"heartbeat connection open": func(f *fixture) { f.beats = nil },
		"Fetch connection open":     func(f *fixture) { f.fetches = nil },
		"first port open":           func(f *fixture) { f.ports = f.ports[1:] },
		"second port open":          func(f *fixture) { f.ports = f.ports[:1] },
		"later heartbeat":           func(f *fixture) { f.send(f.connect(), heartbeat()) },
		"later Fetch":               func(f *fixture) { f.send(f.connect(), fetch(17)) },
		"later AlterPartition": func(f *fixture) {
			f.send(f.connect(), &kmsg.AlterPartitionRequest{BrokerID: watched.BrokerID})
		},
		"Fetch connection closed by the server": func(f *fixture) {
			close(f.drop)
			io.Copy(io.Discard, f.fetches.socket)
		},
		"heartbeat connection closed by the server": func(f *fixture) {
			must(f.beats.stream.Write([]byte("not a request")))
			io.Copy(io.Discard, f.beats.socket)
		},
	} {
		withProtocols(t, name, func(f *fixture) {
			f.arm(2)
			before(f)
			f.crash()
			f.checkNoReport()
		})
	}
	withProtocols(t, "no port reached", func(f *fixture) {
		f.ports[0].Close()
		f.ports[1].Close()
		f.arm(0)
		f.crash()
		f.checkNoReport()
	})
}

func TestConnected(t *testing.T) {
	hangUp := func(f *fixture, l *link) {
		l.socket.Close()
		f.await("the end of a connection", func() bool { return l.server.State() != wire.Open })
	}
	for name, test := range map[string]struct {
		change func(*fixture)
		want   bool
	}{
		"running":                     {func(*fixture) {}, true},
		"Fetch connection closed":     {func(f *fixture) { hangUp(f, f.fetches) }, false},
		"heartbeat connection closed": {func(f *fixture) { hangUp(f, f.beats) }, false},
		"new process after a reboot":  {func(f *fixture) { f.send(f.connect(), fetch(17)) }, false},
		"new Fetch connection":        {func(f *fixture) { f.send(f.connect(), fetch(17)); f.beatUntil(2) }, true},
	} {
		f := newFixture(t, "PLAINTEXT")
		if f.watcher.Connected(watched.BrokerID) {
			t.Error("connected before its first request")
		}
		f.arm(2)
		test.change(f)
		if f.watcher.Connected(watched.BrokerID) != test.want {
			t.Errorf("%s: connected is not %t", name, test.want)
		}
	}
}

func TestProbesSendNoBytes(t *testing.T) {
	f := newFixture(t, "PLAINTEXT")
	f.arm(2)
	probe := must(f.ports[0].Accept())
	defer probe.Close()
	if data, err := io.ReadAll(probe); len(data) > 0 || err != nil {
		t.Errorf("read %q, %v", data, err)
	}
}

func TestOnlyRunningBrokersAreProbed(t *testing.T) {
	fenced, denied, stale := heartbeat(), heartbeat(), heartbeat()
	fenced.WantFence, denied.WantShutdown, stale.BrokerEpoch = true, true, 1
	for name, beat := range map[string]kmsg.Request{
		"no Fetch": heartbeat(), "fenced": fenced, "denied": denied, "stale": stale,
	} {
		f := newFixture(t, "PLAINTEXT")
		f.send(f.beats, beat)
		if name != "no Fetch" {
			f.send(f.fetches, fetch(17))
		}
		for range 100 {
			f.send(f.beats, beat)
		}
		own := must(net.Dial("tcp", f.ports[0].Addr().String()))
		first := must(f.ports[0].Accept())
		if first.RemoteAddr().String() != own.LocalAddr().String() {
			t.Errorf("%s: the port was probed", name)
		}
		own.Close()
		first.Close()
	}
}
