package monitor

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"time"
)

const (
	readTimeout  = 5 * time.Second
	writeTimeout = 15 * time.Second
	idleTimeout  = 2 * time.Minute // longer than the usual interval between scrapes
	maxHeaders   = 16 << 10
	stateTimeout = 3 * time.Second // for the loops of the node; if it expires, the node is unhealthy
	closeTimeout = time.Second     // for active requests when the server closes
)

// Server serves the state of a node over HTTP.
type Server struct {
	http   *http.Server
	access *Access
}

// NewServer returns a server that does not serve yet. It calls state for each request, possibly concurrently. state
// leaves Process to the server. If its context ends, it returns that as State.Fault. With asksLeader, it asks another
// node about the replicas if that one leads.
func NewServer(
	state func(ctx context.Context, asksLeader bool) *State, access *Access, log *slog.Logger,
) *Server {
	mux := http.NewServeMux()
	for path, route := range map[string]struct {
		render renderFunc
		atOnce int // concurrent responses; further clients wait, so that the node has time for its quorum
		asks   bool
		access *Access
	}{
		"/healthz": {health, maxConnections, false, nil},
		"/readyz":  {access.readiness, maxConnections, false, nil},
		"/metrics": {metricsText, 1, false, access},
		"/{$}":     {page, 1, true, access},
	} {
		turns := make(chan struct{}, route.atOnce)
		mux.HandleFunc("GET "+path, func(w http.ResponseWriter, r *http.Request) {
			if !route.access.admits(w, r) {
				return
			}
			select {
			case turns <- struct{}{}:
			case <-r.Context().Done(): // the client is gone
				return
			}
			code, contentType, body := func() (int, string, []byte) {
				defer func() { <-turns }()
				ctx, cancel := context.WithTimeout(r.Context(), stateTimeout)
				defer cancel()
				return route.render(state(ctx, route.asks), r)
			}()
			write(w, code, contentType, body)
		})
	}
	open := connections{open: map[net.Conn]connection{}}
	return &Server{access: access, http: &http.Server{
		Handler:           mux,
		ReadHeaderTimeout: readTimeout,
		ReadTimeout:       readTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeaders,
		ConnState:         open.changed,
		ErrorLog:          slog.NewLogLogger(log.Handler(), slog.LevelDebug), // clients' faults are not the node's
	}}
}

// Serve serves connections from l until Close is called. It then returns nil, otherwise the error that stopped it.
func (s *Server) Serve(l net.Listener) error {
	if config := s.access.Security().TLS(); config != nil {
		l = tls.NewListener(l, config) // without HTTP/2, whose streams would bypass the connection limits
	}
	if err := s.http.Serve(l); err != http.ErrServerClosed {
		return err
	}
	return nil
}

// Close closes the listener and all connections. Active requests have a second to finish.
func (s *Server) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	if s.http.Shutdown(ctx) != nil {
		s.http.Close()
	}
}

// renderFunc returns the response to a request.
type renderFunc func(*State, *http.Request) (code int, contentType string, body []byte)

func write(w http.ResponseWriter, code int, contentType string, body []byte) {
	h := w.Header()
	h.Set("Content-Type", contentType)
	h.Set("Content-Length", strconv.Itoa(len(body)))
	h.Set("Cache-Control", "no-store")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Content-Security-Policy",
		"default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'; form-action 'none'; base-uri 'none'")
	h.Set("Referrer-Policy", "no-referrer")
	w.WriteHeader(code)
	w.Write(body) // it fails only if the client is gone
}

const plainText = "text/plain; charset=utf-8"

// metricsText returns the metrics. It succeeds even if the node has a fault: that is when metrics matter most.
func metricsText(s *State, _ *http.Request) (int, string, []byte) {
	s.Process = readProcess()
	return http.StatusOK, "text/plain; version=0.0.4; charset=utf-8", metrics(s)
}

func health(s *State, _ *http.Request) (int, string, []byte) {
	if s.Fault != "" {
		return http.StatusServiceUnavailable, plainText, []byte(s.Fault + "\n")
	}
	return http.StatusOK, plainText, []byte("ok\n")
}

// readiness says what the node waits for. That may name addresses, files and certificates, so unauthenticated clients
// learn it only if the page is open to them too.
func (a *Access) readiness(s *State, _ *http.Request) (int, string, []byte) {
	switch {
	case s.ready():
		return http.StatusOK, plainText, []byte("ready\n")
	case s.Disk.Hangs() && !a.protects():
		return http.StatusServiceUnavailable, plainText, []byte("the disk hangs: " + s.Disk.String() + "\n")
	case s.Fault != "":
		return health(s, nil)
	case a.protects():
		return http.StatusServiceUnavailable, plainText, []byte("waiting: the log and the status page say why\n")
	}
	return http.StatusServiceUnavailable, plainText, []byte("waiting for " + s.Waits + "\n")
}
