package wire

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/semaphore"

	"kstorage/internal/security"
)

const (
	// closeGrace is how long Close lets a client read its last response.
	closeGrace = time.Second
	// acceptPause is how long a server waits when there are no file descriptors left for a connection.
	acceptPause = 100 * time.Millisecond
)

// Request is a request as a handler gets it. Byte fields of Body share the memory of the connection and are valid until
// Handle returns. The handler may keep everything else.
type Request struct {
	Listener string
	Remote   net.Addr
	Header   RequestHeader
	Body     kmsg.Request
	Conn     Conn
	Software string // the software name from ApiVersions on this connection; "" without that request
	// Principal is the authenticated client, or security.Anonymous.
	Principal security.Principal
	// Builder is for a handler whose response may be large. It is nil if the request does not come from a Server.
	Builder Builder
	// Forwarded is set by the handler of an Envelope, for Handled.
	Forwarded *Handled
	// Payload is set by the handler of a Fetch or FetchSnapshot whose response leaves out its bytes.
	Payload Payload
	// Voter is the client's node id if commits may wait for the Payload, and otherwise nil. Such a payload keeps its full
	// size, and does not wait for those of other clients.
	Voter *int32
	// Redirects is set by the handler of a node's Fetch if the response names another leader. See maxRedirects.
	Redirects bool
}

// Handled is the outcome of a request.
type Handled struct {
	Listener string
	Remote   net.Addr
	Header   RequestHeader // as far as it could be read
	// Principal is that of the connection after the request.
	Principal  security.Principal
	Began      time.Time     // after the request was read
	Took       time.Duration // from Began until the response was written
	Error      string        // Kafka's name for the error code, or why there was no response; "" for success
	NoResponse bool          // Error is a sentence, which a client may be able to vary
	Forwarded  *Handled      // the request inside an Envelope, without times; nil for other requests
}

// Handler handles the requests of a listener, except ApiVersions.
type Handler interface {
	// Handle returns the response to r in the version of r, or nil to close the connection without a response. It runs in
	// the goroutine of the connection and may block, as a long poll does. ctx is cancelled when the server is closed or
	// the connection is evicted. Handle must then return soon. A closed server still sends the response.
	Handle(ctx context.Context, r *Request) kmsg.Response
}

// API is an API with the versions of it that a listener serves, from Min to Max.
type API struct{ Key, Min, Max int16 }

// ServerConfig configures a Server. All fields must be set, except Security, Handled, MaxBody, MixedInstanceIDs and the
// limits. 0 means no limit, unless the field says otherwise.
type ServerConfig struct {
	Listener string // its name, for handlers and the log
	APIs     []API  // without ApiVersions, which is always served
	Handler  Handler
	Limits   *Limits          // shared by the node's servers; nil: a private one, without a connection limit
	Security *security.Server // nil: PLAINTEXT

	MaxFrameBytes    int           // socket.request.max.bytes; 0 means MaxFrame
	IdleTimeout      time.Duration // connections.max.idle.ms: time without a byte read or written
	MixedInstanceIDs bool          // serve and log requests with a wrong client instance id
	Logger           *slog.Logger
	Versions         func() VersionInfo // called for each ApiVersions request
	Handled          func(*Handled)     // called after each request, also without a response; may be nil
	// MaxBody returns the size limit of a request body for the client's permissions. The server calls it for bodies above
	// smallBytes before it decodes them, which takes much memory. nil means no such limit.
	MaxBody func(*Request) int
}

// Server serves the connections of one listener. Its methods are safe for concurrent use.
type Server struct {
	config   ServerConfig
	apis     []kmsg.ApiVersionsResponseApiKey // sorted by key
	served   map[int16]API                    // by key
	tls      *tls.Config                      // nil: connections are not encrypted
	log      *slog.Logger
	limits   *Limits
	pacer    pacer               // for the rate of this listener
	decoding *semaphore.Weighted // of maxDecodingBytes

	limitedLog limitedLog // for the lines that clients cause

	ctx    context.Context // is cancelled by Close
	cancel context.CancelFunc
	done   sync.WaitGroup // of Serve and the connections

	mu          sync.Mutex
	connections map[*connection]bool // those whose goroutine runs
	limited     int                  // how many of them are not exempt
	suspended   bool                 // new connections are evicted at once: see Suspend
}

// NewServer returns a server. It accepts no connections until Serve is called.
func NewServer(config ServerConfig) *Server {
	config.MaxFrameBytes = cmp.Or(config.MaxFrameBytes, MaxFrame)
	if config.Limits == nil {
		config.Limits = NewLimits(0, 0)
	}
	s := &Server{
		config: config, log: config.Logger.With("listener", config.Listener),
		limits: config.Limits, decoding: semaphore.NewWeighted(maxDecodingBytes),
		tls: config.Security.TLS(), served: map[int16]API{}, connections: map[*connection]bool{},
	}
	s.limitedLog.log = s.log
	s.ctx, s.cancel = context.WithCancel(context.Background())
	for _, api := range append(slices.Clone(config.APIs), API{Key: int16(kmsg.ApiVersions), Max: MaxApiVersions}) {
		s.served[api.Key] = api
		k := kmsg.ApiVersionsResponseApiKey{ApiKey: api.Key, MinVersion: api.Min, MaxVersion: api.Max}
		s.apis = append(s.apis, k)
	}
	slices.SortFunc(s.apis, func(a, b kmsg.ApiVersionsResponseApiKey) int { return cmp.Compare(a.ApiKey, b.ApiKey) })
	return s
}

// Serve accepts connections on l until Close is called. It returns nil after Close, else the error of l. The address
// of l is then free.
func (s *Server) Serve(l net.Listener) error {
	// A second Close of a socket would return at once, while the first may still hold the address.
	closeListener := sync.OnceFunc(func() { l.Close() })
	defer closeListener()
	defer context.AfterFunc(s.ctx, closeListener)()
	s.mu.Lock()
	if s.ctx.Err() != nil {
		s.mu.Unlock()
		return nil
	}
	s.done.Add(1)
	s.mu.Unlock()
	defer s.done.Done()
	for {
		c, err := l.Accept()
		switch {
		case s.ctx.Err() != nil:
			if err == nil {
				c.Close()
			}
			return nil
		case errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE):
			s.limitedLog.print(slog.LevelWarn, "no file descriptor left for a new connection", "error", err)
			Sleep(s.ctx, acceptPause)
		case err != nil:
			return fmt.Errorf("accept a connection on %s: %w", l.Addr(), err)
		default:
			s.admit(c)
		}
	}
}

// admit starts the goroutine of a new connection, if the limits allow it. It never waits, because the connection of a
// voter may be the next one in the listen queue.
func (s *Server) admit(c net.Conn) {
	isExempt := s.limits.isExempt(c)
	var total, quota Quota
	if a := s.limits.admission.Load(); !isExempt {
		total, quota = a.Total, a.Listeners[s.config.Listener]
	}
	if quota.Connections > 0 && s.limitedConnections() >= quota.Connections {
		s.limitedLog.print(slog.LevelWarn, "too many connections to this listener: refused a new one",
			"remote", c.RemoteAddr(), "max.connections", quota.Connections)
		c.Close()
		return
	}
	delay := max(s.limits.pacer.delay(total.PerSecond), s.pacer.delay(quota.PerSecond))
	if delay > maxRateDelay {
		s.limitedLog.print(slog.LevelWarn, "new connections exceed max.connection.creation.rate: refused one",
			"remote", c.RemoteAddr())
		c.Close()
		return
	}
	own := &connection{server: s, net: c, raw: c, isExempt: isExempt}
	own.builder.conn = own
	if s.tls != nil {
		own.net = tls.Server(&tlsTransport{Conn: c, owner: own}, s.tls) // the handshake is made in the connection's goroutine
	}
	own.ctx, own.cancel = context.WithCancel(s.ctx)
	if !s.makeRoom(own) {
		own.close()
		return
	}
	// Only now does the connection count, so that refused clients cannot use up the rate of the others.
	s.limits.pacer.count(total.PerSecond)
	s.pacer.count(quota.PerSecond)
	s.start(own, delay)
}

// makeRoom adds a new connection to the limits, and evicts another one if necessary. It reports whether c is admitted.
func (s *Server) makeRoom(c *connection) bool {
	prio := idleAnonymous
	if s.config.Security != nil {
		prio = pending
	}
	remote, maxConnections := c.raw.RemoteAddr(), s.limits.admission.Load().Total.Connections
	victim, ok := s.limits.add(c, prio)
	switch {
	case !ok:
		s.limitedLog.print(slog.LevelInfo, "too many connections from one address",
			"remote", remote, "max.connections.per.ip", s.limits.perIPLimit(hostOf(remote), c.isExempt))
		return false
	case victim == c:
		s.limitedLog.print(slog.LevelWarn, "too many connections in their handshake: refused a new one",
			"remote", remote, "max.connections", maxConnections)
		return false
	case victim != nil:
		message := "too many connections: closed one to make room for a new one"
		if victim.usage.priority.inHandshake() {
			message = "too many unauthenticated connections: closed one to make room for a new one"
		}
		s.limitedLog.print(slog.LevelWarn, message,
			"remote", victim.net.RemoteAddr(), "new", remote, "max.connections", maxConnections)
		victim.evict()
	}
	return true
}

// start serves an admitted connection in its own goroutine, after a delay.
func (s *Server) start(c *connection, delay time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.suspended {
		c.evict()
	}
	s.connections[c] = true
	if !c.isExempt {
		s.limited++
	}
	s.done.Go(func() { // Serve is in done too, so Close still waits
		if delay <= 0 || Sleep(c.ctx, delay) {
			c.serve()
		}
		s.remove(c)
	})
}

// Suspend(true) closes all connections, and each new one, until Suspend(false). The clients turn to other nodes.
func (s *Server) Suspend(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.suspended = on
	if on {
		for c := range s.connections {
			c.evict()
		}
	}
}

func (s *Server) limitedConnections() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.limited
}

// remove forgets a connection.
func (s *Server) remove(c *connection) {
	c.close()
	c.endFlight()
	s.limits.remove(c)
	if c.graceTimer != nil {
		c.graceTimer.Stop() // it keeps the buffers in memory
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.connections, c)
	if !c.isExempt {
		s.limited--
	}
}

// hostOf returns the address without the port.
func hostOf(a net.Addr) string {
	if host, _, err := net.SplitHostPort(a.String()); err == nil {
		return host
	}
	return a.String()
}

// Close stops the server. It closes the listeners and the idle connections, and cancels the context of the running
// handlers. It returns when these have returned and their responses are sent, or could not be sent within a second.
// Later calls wait too.
func (s *Server) Close() {
	s.mu.Lock()
	s.cancel()
	for c := range s.connections {
		c.drain()
	}
	s.mu.Unlock()
	s.done.Wait()
	s.limitedLog.end()
}
