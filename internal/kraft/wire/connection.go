package wire

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/kafkaid"
	"kstorage/internal/base/nullable"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/security"
)

const (
	// readAhead is the size of a connection's read buffer. Most requests are smaller, so one read gets the length and the
	// payload.
	readAhead = 512
	// keptBytes is the largest response buffer that is reused for the next response.
	keptBytes = 4 << 10
	// maxDecodingBytes is the total size of the requests above firstReadBytes that a server decodes and handles at the
	// same time, because a decoded request may need a hundred times its size. The quorum's requests are smaller, so they
	// never wait for another client's. A request that exceeds the total is handled alone.
	maxDecodingBytes = 512 << 10
)

// connection is the server's side of one connection. Its own goroutine runs serve and owns the fields that change,
// except usage and the atomic ones.
type connection struct {
	server        *Server
	net           net.Conn        // with TLS, if the listener has it
	raw           net.Conn        // the socket beneath net
	ctx           context.Context // is cancelled when the connection or the server is closed
	cancel        context.CancelFunc
	isExempt      bool  // from dynamic limits: see Limits.Admit
	usage         usage // guarded by server.limits.mu
	session       session
	authDeadline  time.Time // the session must be open by then
	client        clientInstance
	software      string    // see Request
	warned        bool      // a wrong client instance id was logged as a warning
	requestBuf    []byte    // has the last request; nil after a large one
	responseBuf   []byte    // has the last response
	arrived       time.Time // when the last request was read completely
	decodingBytes int64     // the part of server.decoding that the request holds
	holds         bool      // a large message counts against maxHeldBytes

	builder       builder
	hostRetrySlot chan struct{} // host.retrySlot, which stays valid after an eviction

	forwarded *Handled    // the request inside the current Envelope; nil: none
	hungUp    atomic.Bool // a read or write has failed because of the client

	redirects     bool // see Request; of the current response
	redirectCount int  // such responses in a row

	payload     Payload         // of the current response; nil: none
	voter       *int32          // see Request
	turn        *turn           // nil: it neither has a turn nor waits for one
	inFlight    atomic.Bool     // it counts in Limits.payloadsInFlight
	flightBytes int             // the size of that payload
	flightTimer *time.Timer     // ends that; nil unless the last response had a payload
	socket      syscall.RawConn // of raw, since the first payload; nil if raw is no socket
	sendingFile atomic.Bool     // the socket may be in a system call that waits for the disk

	steps      int         // completed steps of the handshake
	graceEnds  time.Time   // the handshake is advancing until then: see stepGrace
	graceTimer *time.Timer // lowers the priority to pending at graceEnds
}

// serve handles requests one by one until the connection or the server is closed.
func (c *connection) serve() {
	c.authDeadline = time.Now().Add(authTimeout)
	if !c.handshakeTLS() {
		return
	}
	c.session.open = len(c.server.config.Security.Mechanisms()) == 0
	c.updatePriority(false)
	reader := bufio.NewReaderSize(deadlineReader{c}, readAhead)
	for c.server.ctx.Err() == nil && c.serveOne(reader) {
		if cap(c.responseBuf) > keptBytes {
			c.responseBuf = nil
		}
	}
	c.closeNotify()
}

// serveOne reads a request and responds to it. It returns false if the connection must be closed.
//
// A large request waits for its part of maxDecodingBytes, as Kafka's connections do under queued.max.request.bytes. It
// does so only after it has arrived completely, so a slow sender delays no other client. Its handler may wait for a
// commit, but a commit needs only small requests.
func (c *connection) serveOne(r *bufio.Reader) bool {
	if c.requestBuf == nil {
		c.requestBuf = make([]byte, 0, readAhead)
	}
	var frame []byte
	length, err := readLength(r, c.maxFrame(), c.requestBuf[:4])
	if err == nil {
		frame, err = readPayload(r, length, c.requestBuf, c.reserve)
	}
	if err != nil {
		if c.skipEnvelope(r, frame, length, err) {
			return true
		}
		c.noteError(err)
		c.logReadError(err)
		return false
	}
	c.requestBuf, c.arrived = frame, time.Now()
	c.noteArrival()
	if !c.session.open {
		c.completeStep()
	}
	c.updatePriority(true)
	if length > firstReadBytes {
		weight := int64(min(length, maxDecodingBytes))
		if c.server.decoding.Acquire(c.ctx, weight) != nil {
			return false
		}
		c.decodingBytes = weight // until the request is handled
	}
	if c.session.sasl != nil && c.session.bare {
		return c.handleBareToken(frame)
	}
	return c.handle(frame)
}

// maxFrame returns the size limit for the next request.
func (c *connection) maxFrame() int {
	if c.session.open {
		return c.server.config.MaxFrameBytes
	}
	return min(c.server.config.MaxFrameBytes, c.server.config.Security.MaxReceiveBytes(), maxAuthRequestBytes)
}

// errNoRoom means that Limits has no memory for the rest of a large request.
var errNoRoom = errors.New("too many large requests and responses are in flight")

// reserve accounts for a request buffer before it is allocated.
func (c *connection) reserve(sizeBytes int) error {
	if sizeBytes > smallBytes && !c.holdMessage(sizeBytes, true) {
		return errNoRoom
	}
	return nil
}

// hold is holdMessage for a response.
func (c *connection) hold(sizeBytes int) { c.holdMessage(sizeBytes, false) }

// holdMessage calls Limits.hold, and evicts the stalled connections that it returns.
func (c *connection) holdMessage(sizeBytes int, request bool) bool {
	c.holds = sizeBytes > 0
	stalled, fits := c.server.limits.hold(c, sizeBytes, request)
	for _, other := range stalled {
		c.server.limitedLog.print(slog.LevelWarn, "connection closed: its message has stalled, and others need the memory",
			"remote", other.net.RemoteAddr())
		other.evict()
	}
	return fits
}

// updatePriority reports the connection's eviction priority to Limits. waits is whether a request is being handled.
func (c *connection) updatePriority(waits bool) {
	prio := idleAuthenticated
	switch {
	case !c.session.open:
		c.server.limits.setPending(c)
		return
	case waits:
		prio = busy
	case c.session.principal == security.Anonymous:
		prio = idleAnonymous
	}
	c.server.limits.setPriority(c, prio)
}

// close closes the connection, and does not wait for its goroutine.
func (c *connection) close() {
	c.cancel()
	if c.sendingFile.Load() { // Close would wait for a sendfile whose disk hangs
		go c.raw.Close()
		return
	}
	c.raw.Close()
}

// closeNotify sends the TLS alert that announces the end of the connection. Some clients log an error without it.
func (c *connection) closeNotify() {
	if encrypted, ok := c.net.(*tls.Conn); ok {
		defer time.AfterFunc(closeGrace, c.close).Stop()
		encrypted.CloseWrite()
	}
}

// evict closes the connection with a reset, so that the kernel also frees the data that the client has not read.
func (c *connection) evict() {
	if tcp, ok := c.raw.(*net.TCPConn); ok {
		tcp.SetLinger(0)
	}
	c.close()
}

// release returns what a large request or response holds of maxDecodingBytes and maxHeldBytes.
func (c *connection) release() {
	c.releaseDecoding()
	if c.holds {
		c.hold(0)
	}
}

func (c *connection) releaseDecoding() {
	if c.decodingBytes > 0 {
		c.requestBuf = nil
		c.server.decoding.Release(c.decodingBytes)
		c.decodingBytes = 0
	}
}

// handle responds to the request in frame. It returns false if the connection must be closed.
func (c *connection) handle(frame []byte) bool {
	begin := time.Now()
	defer c.builder.endTurn()
	c.forwarded = nil
	c.redirects = false
	var response kmsg.Response
	h, body, err := DecodeRequestHeader(frame)
	if err == nil {
		response, err = c.dispatchInTurn(h, body)
	}
	c.updatePriority(false)
	c.release()
	report, outcome := c.server.config.Handled, ""
	switch {
	case err != nil && response != nil:
		outcome = errorcode.Name(errorcode.Of(response))
		c.failAuthentication(err)
	case err != nil:
		outcome = err.Error()
		c.server.limitedLog.print(slog.LevelWarn, "request refused, connection closed", c.logAttrs(h, outcome)...)
	case report != nil && response != nil && errorcode.Of(response) != 0:
		outcome = errorcode.Name(errorcode.Of(response))
	}
	pause := throttleTime(response) // so that a slow client keeps only the encoded response in memory
	hasResponse := response != nil
	responded := hasResponse && c.send(h, response)
	dropped := !responded && err == nil
	if dropped {
		outcome = "no response"
	}
	if report != nil {
		report(&Handled{
			Listener: c.server.config.Listener, Remote: c.net.RemoteAddr(), Header: h,
			Principal: c.session.principal, Began: begin, Took: time.Since(begin), Error: outcome, Forwarded: c.forwarded,
			NoResponse: !hasResponse || dropped,
		})
	}
	if responded && pause > 0 {
		Sleep(c.ctx, pause)
	}
	if !responded || err != nil {
		return false
	}
	return c.countRedirect(h)
}

// throttleTime returns how long the connection is muted after a response, because a client may ignore that time
// (KIP-219).
func throttleTime(response kmsg.Response) time.Duration {
	t, ok := response.(kmsg.ThrottleResponse)
	if !ok {
		return 0
	}
	millis, _ := t.Throttle()
	return time.Duration(millis) * time.Millisecond
}

// dispatchInTurn is dispatch for a handler that may use its Builder. A postponed request waits without its decoded
// body, so it holds up no other request. In its turn it needs no part of maxDecodingBytes, because it is the only one.
func (c *connection) dispatchInTurn(h RequestHeader, body []byte) (kmsg.Response, error) {
	response, err := c.dispatch(h, body)
	for c.builder.postponed() { // at most twice: for the turn, and for room
		c.releaseDecoding()
		if c.builder.awaitRetry() != nil {
			return nil, nil
		}
		response, err = c.dispatch(h, body)
	}
	switch {
	case errors.Is(c.builder.failure, errTooManyResults):
		return nil, c.builder.failure
	case c.builder.failure != nil:
		return nil, nil
	}
	return response, err
}

// dispatch returns the response to a request, or nil to close the connection. The error is set if the request is the
// cause. A response together with an error is the last one: authentication has failed. A request with a wrong client
// instance id gets an error response of its API, so its body is decoded first.
func (c *connection) dispatch(h RequestHeader, body []byte) (kmsg.Response, error) {
	s := c.server
	if api, ok := s.served[h.Key]; !ok || h.Version < api.Min || h.Version > api.Max {
		if h.Key == int16(kmsg.ApiVersions) {
			return unknownApiVersions(), nil
		}
		if !ok {
			return nil, errors.New("API not served on this listener")
		}
		return nil, errors.New("version not served on this listener")
	}
	if err := c.session.permits(kmsg.Key(h.Key), c.arrived); err != nil {
		return nil, err
	}
	admitted := c.client.admits(&h)
	r := &Request{
		Listener: s.config.Listener, Remote: c.net.RemoteAddr(), Header: h, Software: c.software, Conn: c,
		Principal: c.session.principal, Builder: &c.builder,
	}
	if len(body) > maxBody(h.Key) {
		return nil, errBodyTooLong
	}
	if len(body) > smallBytes && s.config.MaxBody != nil && len(body) > s.config.MaxBody(r) {
		if h.Key == int16(kmsg.Envelope) {
			return c.refuseEnvelope(h, kerr.ClusterAuthorizationFailed, errBodyTooLongForClient), nil
		}
		return nil, errBodyTooLongForClient
	}
	request, err := decodeBody(h.Key, h.Version, body)
	if err != nil {
		return nil, err
	}
	r.Body = request
	if reason := wrongInstance(admitted, h.ClientInstanceID, request); reason != "" {
		c.logWrongInstance(h, reason)
		if !s.config.MixedInstanceIDs {
			return errorcode.Response(request, int16(raft.InvalidRequest), reason), nil
		}
	}
	if response, err := c.dispatchSASL(request); response != nil {
		return response, err
	}
	if q, ok := request.(*kmsg.ApiVersionsRequest); ok {
		c.software = q.ClientSoftwareName
		response := apiVersionsResponse(q, s.apis, s.config.Versions())
		c.session.versionsServed = c.session.versionsServed || response.ErrorCode == 0
		return response, nil
	}
	response := s.config.Handler.Handle(c.ctx, r)
	c.forwarded = r.Forwarded
	c.redirects = r.Redirects
	c.payload, c.voter = r.Payload, r.Voter
	return response, nil
}

var (
	errBodyTooLong          = errors.New("request too large for this API")
	errBodyTooLongForClient = errors.New("request too large for this client's permissions")
)

// clientInstance is the client instance that a connection belongs to (KIP-1313). The first request with header version
// 2 sets it, even if that request fails. A request in an unsupported version does not set it: a newer client may send
// ApiVersions with an id, and then fall back to older versions without one.
type clientInstance struct {
	known bool      // id is set, and never changes
	id    uuid.UUID // zero: the client has none
}

// admits reports whether a request has the connection's client instance id. Only header version 2 is checked.
func (c *clientInstance) admits(h *RequestHeader) bool {
	if flexible, _ := h.flexible(); !flexible {
		return true
	}
	if !c.known {
		c.known, c.id = true, h.ClientInstanceID
	}
	return c.id == h.ClientInstanceID
}

// wrongInstance returns why a request breaks the rules about client instance ids, or "". admitted is the result of
// clientInstance.admits. Telemetry requests also have an id in their body (KIP-714), which must match the header's id
// if there is one.
func wrongInstance(admitted bool, header uuid.UUID, request kmsg.Request) string {
	body := header
	switch q := request.(type) {
	case *kmsg.GetTelemetrySubscriptionsRequest:
		body = q.ClientInstanceID
	case *kmsg.PushTelemetryRequest:
		body = q.ClientInstanceID
	}
	switch {
	case !admitted:
		return "The client instance id differs from that of the first request on this connection."
	case header != uuid.Nil && body != header:
		return "The client instance id in the body differs from that in the request header."
	}
	return ""
}

// logWrongInstance warns of a client with a wrong client instance id, once for each connection.
func (c *connection) logWrongInstance(h RequestHeader, reason string) {
	message := "request refused"
	if c.server.config.MixedInstanceIDs {
		message = "request served despite a mismatched client instance id"
	}
	if c.warned {
		c.server.log.Debug(message, c.logAttrs(h, reason)...)
		return
	}
	c.warned = true
	c.server.limitedLog.print(slog.LevelWarn, message, c.logAttrs(h, reason)...)
}

// deadlineReader reads from a connection, and fails after the idle timeout.
type deadlineReader struct{ *connection }

func (r deadlineReader) Read(p []byte) (int, error) {
	if !r.extendDeadline(r.net.SetReadDeadline, 0) {
		return 0, net.ErrClosed
	}
	return r.net.Read(p)
}

// extendDeadline sets a deadline to the idle timeout from now, but not past authDeadline while the session is not open.
// If the server is closed, it sets the deadline to grace from now, and returns false.
//
// It needs no lock against Server.Close: (1) the deadline is set, (2) the check finds the server open, (3) the server
// is closed, (4) drain overwrites the deadline. If (3) comes before (2), this function does what drain does.
func (c *connection) extendDeadline(set func(time.Time) error, grace time.Duration) bool {
	var deadline time.Time
	if idle := c.server.config.IdleTimeout; idle > 0 {
		deadline = time.Now().Add(idle)
	}
	if !c.session.open && (deadline.IsZero() || c.authDeadline.Before(deadline)) {
		deadline = c.authDeadline
	}
	set(deadline)
	if c.server.ctx.Err() != nil {
		set(time.Now().Add(grace))
		return false
	}
	return true
}

// drain ends the connection of a closed server: reads fail at once, and writes after closeGrace.
func (c *connection) drain() {
	now := time.Now()
	c.net.SetReadDeadline(now)
	c.net.SetWriteDeadline(now.Add(closeGrace))
}

// logAttrs returns the attributes of a log line about a request.
func (c *connection) logAttrs(h RequestHeader, reason string) []any {
	return []any{
		"remote", c.net.RemoteAddr(), "client", truncate(nullable.EmptyIfNull(h.ClientID)),
		"instance", kafkaid.Optional(h.ClientInstanceID),
		"api", kmsg.NameForKey(h.Key), "key", h.Key, "version", h.Version, "reason", reason,
	}
}

// truncate shortens a text that a client has supplied, for the log.
func truncate(text string) string {
	const enough = 256
	if len(text) <= enough {
		return text
	}
	return strings.ToValidUTF8(text[:enough], "") + "..."
}

// logReadError logs why no further request could be read. A normal disconnect is not logged.
func (c *connection) logReadError(err error) {
	remote := c.net.RemoteAddr()
	var tooLong *FrameError
	switch {
	case errors.As(err, &tooLong) && tooLong.Length>>8 == tlsHello:
		c.server.limitedLog.print(slog.LevelWarn, "connection closed: the client uses TLS, but the listener does not",
			"remote", remote)
	case errors.As(err, &tooLong):
		c.server.limitedLog.print(slog.LevelWarn, "connection closed: not a Kafka request, or too large",
			"remote", remote, "reason", err)
	case errors.Is(err, errNoRoom):
		c.server.limitedLog.print(slog.LevelWarn, "connection closed: no memory for a large request", "remote", remote)
	case errors.Is(err, io.EOF) || c.server.ctx.Err() != nil:
	case errors.Is(err, os.ErrDeadlineExceeded):
		c.server.log.Debug("connection closed: idle", "remote", remote)
	default:
		c.server.log.Debug("connection broken", "remote", remote, "reason", err)
	}
}
