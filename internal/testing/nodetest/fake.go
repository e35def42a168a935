package nodetest

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"

	"kstorage/internal/kraft/wire"
)

// Fake is a listener with a test's responses, which it sends in the request's version. nil closes the connection.
// Like Kafka 4.5, it does not serve a request with tag 0 in its header, also inside an Envelope.
type Fake struct {
	TLS     *tls.Config // nil: connections are not encrypted
	SASL    *SASLUser   // nil: no authentication
	Respond func(q kmsg.Request) kmsg.Response

	address     *net.TCPAddr
	mu          sync.Mutex
	requests    []kmsg.Request     // all so far, in order
	instances   map[uuid.UUID]bool // the client instance ids of all flexible request headers so far
	connections sync.WaitGroup
	open        map[net.Conn]bool // the connections that the cleanup must close
}

// StartFake makes n listen until the end of the test.
func StartFake(t testing.TB, n *Fake) *Fake {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	n.serveOn(t, listener)
	return n
}

// serveOn accepts connections until the end of the test.
func (n *Fake) serveOn(t testing.TB, listener net.Listener) {
	n.start(t, listener.Addr().(*net.TCPAddr))
	var accepting sync.WaitGroup
	accepting.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			n.accept(conn)
		}
	})
	t.Cleanup(func() {
		listener.Close()
		accepting.Wait()
	})
}

// start prepares n for connections, and closes them at the end of the test.
func (n *Fake) start(t testing.TB, address *net.TCPAddr) {
	n.address = address
	n.open = map[net.Conn]bool{}
	n.instances = map[uuid.UUID]bool{}
	t.Cleanup(func() {
		n.mu.Lock()
		for conn := range n.open {
			conn.Close()
		}
		n.mu.Unlock()
		n.connections.Wait()
	})
}

func (n *Fake) accept(conn net.Conn) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.open[conn] = true
	n.connections.Go(func() { n.serve(conn) })
}

// Address returns the listener's address.
func (n *Fake) Address() string { return n.address.String() }

// Port returns the listener's port.
func (n *Fake) Port() int32 { return int32(n.address.Port) }

func (n *Fake) serve(conn net.Conn) {
	defer func() {
		n.mu.Lock()
		delete(n.open, conn)
		n.mu.Unlock()
		conn.Close()
	}()
	if n.TLS != nil {
		conn = tls.Server(conn, n.TLS)
	}
	r := bufio.NewReader(conn)
	state := saslState{user: n.SASL}
	for {
		frame, err := wire.ReadFrame(r, 1<<20, nil)
		if err != nil {
			return
		}
		h, q, err := wire.DecodeRequest(frame)
		if err != nil || hasTagZero(frame, q) {
			return
		}
		n.mu.Lock()
		n.requests = append(n.requests, q)
		if q.IsFlexible() {
			n.instances[h.ClientInstanceID] = true
		}
		n.mu.Unlock()
		response, handled := state.respond(q)
		if !handled {
			response = n.Respond(q)
		}
		if response == nil {
			return
		}
		response.SetVersion(q.GetVersion())
		if _, err := conn.Write(wire.AppendResponse(nil, response, h.CorrelationID)); err != nil {
			return
		}
	}
}

// Requests returns the requests of a kind so far.
func (n *Fake) Requests(key kmsg.Key) []kmsg.Request {
	n.mu.Lock()
	defer n.mu.Unlock()
	var out []kmsg.Request
	for _, q := range n.requests {
		if q.Key() == key.Int16() {
			out = append(out, q)
		}
	}
	return out
}

// Instances returns the client instance ids of the flexible request headers so far.
func (n *Fake) Instances() []uuid.UUID {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Collect(maps.Keys(n.instances))
}

// DeadAddress returns an address that refuses connections until the test ends: a socket is bound to it, and does not
// listen.
func DeadAddress(t testing.TB) string {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0)
	must(t, err)
	unix.CloseOnExec(fd)
	t.Cleanup(func() { unix.Close(fd) })
	must(t, unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	name, err := unix.Getsockname(fd)
	must(t, err)
	return fmt.Sprintf("127.0.0.1:%d", name.(*unix.SockaddrInet4).Port)
}

// ClusterResponse returns a DescribeCluster response. ports has the port of each node id.
func ClusterResponse(controller int32, ports map[int32]int32) *kmsg.DescribeClusterResponse {
	r := kmsg.NewPtrDescribeClusterResponse()
	r.ControllerID = controller
	r.ErrorMessage = kmsg.StringPtr("")
	for id, port := range ports {
		r.Brokers = append(r.Brokers, kmsg.DescribeClusterResponseBroker{NodeID: id, Host: "127.0.0.1", Port: port})
	}
	return r
}

// VersionsResponse returns the ApiVersions response of a broker or a controller. features has the minimum, maximum and
// finalized level of each name.
func VersionsResponse(controller bool, features map[string][3]int16) *kmsg.ApiVersionsResponse {
	r := kmsg.NewPtrApiVersionsResponse()
	keys := map[kmsg.Key]int16{
		kmsg.ApiVersions: 4, kmsg.DescribeCluster: 2, kmsg.UpdateFeatures: 2,
		kmsg.SASLHandshake: 1, kmsg.SASLAuthenticate: 2,
	}
	if !controller {
		keys[kmsg.Produce], keys[kmsg.Metadata] = 11, 13
	}
	for key, newest := range keys {
		r.ApiKeys = append(r.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key.Int16(), MaxVersion: newest})
	}
	r.FinalizedFeaturesEpoch = 7
	for name, f := range features {
		r.SupportedFeatures = append(r.SupportedFeatures,
			kmsg.ApiVersionsResponseSupportedFeature{Name: name, MinVersion: f[0], MaxVersion: f[1]})
		if f[2] != 0 {
			r.FinalizedFeatures = append(r.FinalizedFeatures,
				kmsg.ApiVersionsResponseFinalizedFeature{Name: name, MinVersionLevel: f[2], MaxVersionLevel: f[2]})
		}
	}
	return r
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
