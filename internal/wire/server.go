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
	// closeGrace is how long Close lets a client take its last answer.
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
	Software string // what the client calls itself in ApiVersions on this connection; "" if it has not sent that
	// Principal is who the client has proved to be.
	Principal security.Principal
	// Forwarded is set by the handler of an Envelope, for Handled.
	Forwarded *Handled
}

// Handled says what became of a request.
type Handled struct {
	Listener string
	Remote   net.Addr
	Header   RequestHeader // as far as it could be read
	// Principal is who the client had proved to be when it was answered.
	Principal security.Principal
	Began     time.Time     // after the request was read
	Took      time.Duration // from Began until the answer was written
	Error     string        // Kafka's name for the answer's error code, or why there was no answer; "" for none
	Forwarded *Handled      // the request inside an Envelope, without times; nil for other requests
}

// Handler answers the requests of a listener, except ApiVersions.
type Handler interface {
	// Handle returns the answer to r in the version of r, or nil to close the connection without an answer. It runs in
	// the goroutine of the connection and may block, as a long poll does. ctx ends when the server is closed, or this
	// connection for the sake of others. Handle must then return soon. A server that is closed still sends the answer.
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
	Limits   *Limits          // shared with the other servers of the node; nil: its own, without a limit of connections
	Security *security.Server // nil: everybody may send requests

	MaxFrameBytes    int           // socket.request.max.bytes; 0 means MaxFrame
	IdleTimeout      time.Duration // connections.max.idle.ms: time without a byte read or written
	MixedInstanceIDs bool          // answer and log what is refused for its instance id
	Logger           *slog.Logger
	Versions         func() VersionInfo // called for each ApiVersions request
	Handled          func(*Handled)     // called after each request, answered or not; may be nil
	// MaxBody returns how many bytes the body of a request may have, as far as that depends on the rights of the client.
	// It is asked about those above smallBytes, before they are decoded, which takes much memory. nil: the rights don't
	// matter.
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
	decoding *semaphore.Weighted // of maxDecodingBytes

	limitedLog limitedLog // for the lines that clients cause

	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	done   sync.WaitGroup // of Serve and the connections

	mu          sync.Mutex
	connections map[*connection]bool
	suspended   bool
}

// NewServer returns a server. It accepts no connections until Serve is called.
func NewServer(config ServerConfig) *Server {
	if config.MaxFrameBytes == 0 {
		config.MaxFrameBytes = MaxFrame
	}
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
	for _, api := range append(slices.Clone(config.APIs), API{Key: int16(kmsg.ApiVersions), Max: maxApiVersions}) {
		s.served[api.Key] = api
		k := kmsg.ApiVersionsResponseApiKey{ApiKey: api.Key, MinVersion: api.Min, MaxVersion: api.Max}
		s.apis = append(s.apis, k)
	}
	slices.SortFunc(s.apis, func(a, b kmsg.ApiVersionsResponseApiKey) int { return cmp.Compare(a.ApiKey, b.ApiKey) })
	return s
}

// Serve accepts connections on l until Close is called, and closes l. It returns nil after Close, else the error of l.
func (s *Server) Serve(l net.Listener) error {
	defer l.Close()
	defer context.AfterFunc(s.ctx, func() { l.Close() })()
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
			select {
			case <-time.After(acceptPause):
			case <-s.ctx.Done():
			}
		case err != nil:
			return fmt.Errorf("accept a connection on %s: %w", l.Addr(), err)
		default:
			s.admit(c)
		}
	}
}

// admit starts the goroutine of a new connection, if the limits allow it.
func (s *Server) admit(c net.Conn) {
	own := &connection{server: s, net: c, raw: c}
	if s.tls != nil {
		own.net = tls.Server(&tlsTransport{Conn: c, owner: own}, s.tls) // the handshake is made in the connection's goroutine
	}
	own.ctx, own.cancel = context.WithCancel(s.ctx)
	prio := idleAnonymous
	if s.config.Security != nil {
		prio = pending
	}
	victim, ok := s.limits.add(own, prio)
	if !ok {
		s.limitedLog.print(slog.LevelInfo, "too many connections from one address",
			"remote", c.RemoteAddr(), "max.connections.per.ip", s.limits.maxPerIP)
		own.close()
		return
	}
	if victim == own {
		s.limitedLog.print(slog.LevelWarn, "too many connections in their handshake: refused a new one",
			"remote", c.RemoteAddr(), "max.connections", s.limits.maxConnections)
		own.close()
		return
	}
	if victim != nil {
		message := "too many connections: closed one for a new one"
		if victim.usage.priority.inHandshake() {
			message = "too many unauthenticated connections: closed one for a new one"
		}
		s.limitedLog.print(slog.LevelWarn, message,
			"remote", victim.net.RemoteAddr(), "new", c.RemoteAddr(), "max.connections", s.limits.maxConnections)
		victim.evict()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.suspended {
		own.evict()
	}
	s.connections[own] = true
	s.done.Go(func() { // Serve is in done too, so Close still waits
		own.serve()
		s.remove(own)
	})
}

// Suspend(true) closes all connections, and each new one, until Suspend(false). The clients turn to other nodes.
func (s *Server) Suspend(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.suspended = on; on {
		for c := range s.connections {
			c.evict()
		}
	}
}

// remove forgets a connection.
func (s *Server) remove(c *connection) {
	c.close()
	s.limits.remove(c)
	if c.graceTimer != nil {
		c.graceTimer.Stop() // it keeps the buffers in memory
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.connections, c)
}

// hostOf returns the address without the port.
func hostOf(a net.Addr) string {
	if host, _, err := net.SplitHostPort(a.String()); err == nil {
		return host
	}
	return a.String()
}

// Close stops the server. It closes the listeners and the idle connections, and ends the context of the running
// handlers. It returns when these have returned and their answers are sent, or could not be sent within a second. Later
// calls wait too.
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
