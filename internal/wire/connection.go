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
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/errorcode"
	"kstorage/internal/raft"
	"kstorage/internal/security"
)

const (
	// readAhead is the size of the buffer in front of a connection: more than most requests, so that length and
	// payload come with one read.
	readAhead = 512
	// keptBytes is how large a buffer for an answer may be to be kept for the next one.
	keptBytes = 4 << 10
	// writeBytes is how much of an answer is written at once: a client that takes this much in stallTime reads.
	writeBytes = 64 << 10
	// maxDecodingBytes is the total length of the requests above firstReadBytes that a server decodes and handles at the same time: a
	// decoded request may need a hundred times its bytes. Requests of a quorum's nodes are shorter, so that they never
	// wait for a stranger's. One that is longer than the total goes alone.
	maxDecodingBytes = 512 << 10
)

// connection is the server's side of one connection. Its goroutine is in serve.
type connection struct {
	server        *Server
	net           net.Conn        // with TLS, if the listener has it
	raw           net.Conn        // beneath net
	ctx           context.Context // ends with the server, or when others need the place of this connection
	cancel        context.CancelFunc
	usage         usage // of server.limits
	session       session
	authDeadline  time.Time // when session must be open
	client        clientInstance
	software      string    // see Request
	warned        bool      // of a request with a wrong client instance id
	requestBuf    []byte    // buffer of the last request
	responseBuf   []byte    // buffer of the last answer
	arrived       time.Time // when the last request did, which may then wait for its turn
	decodingBytes int64     // what this connection has of maxDecodingBytes
	holds         bool      // it has called hold

	forwarded *Handled    // of the current request
	hungUp    atomic.Bool // a read or write has failed because of the client

	steps      int // of its handshake: see stepGrace
	graceEnds  time.Time
	graceTimer *time.Timer
}

// serve answers requests one by one until the connection or the server is closed.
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

// serveOne reads a request and answers it. false: the connection is to be closed.
//
// A long request waits until those of other connections leave it room, as Kafka's connections do under
// queued.max.request.bytes, but only when it has arrived: a slow sender keeps nobody waiting. Its handler may wait for
// a commit, but a commit needs only short requests.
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
	if !c.session.open {
		c.completeStep()
	}
	c.updatePriority(true)
	if length > firstReadBytes {
		weight := int64(min(length, maxDecodingBytes))
		if c.server.decoding.Acquire(c.ctx, weight) != nil {
			return false
		}
		c.decodingBytes = weight // until it is handled
	}
	if c.session.sasl != nil && c.session.bare {
		return c.handleBareToken(frame)
	}
	return c.handle(frame)
}

// maxFrame is the length of the longest request that is read now.
func (c *connection) maxFrame() int {
	if c.session.open {
		return c.server.config.MaxFrameBytes
	}
	return min(c.server.config.MaxFrameBytes, c.server.config.Security.MaxReceiveBytes(), maxAuthRequestBytes)
}

// errNoRoom is why a long request is not read on.
var errNoRoom = errors.New("too many large requests and responses are in flight")

// reserve is called before a buffer for a request is made.
func (c *connection) reserve(sizeBytes int) error {
	if sizeBytes > smallBytes && !c.holdMessage(sizeBytes, true) {
		return errNoRoom
	}
	return nil
}

// hold is holdMessage for a response.
func (c *connection) hold(sizeBytes int) bool { return c.holdMessage(sizeBytes, false) }

// holdMessage is Limits.hold for this connection.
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

// updatePriority tells Limits how the connection stands now. waits: the client waits for an answer.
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

// close closes the connection, without waiting. Its goroutine ends soon.
func (c *connection) close() {
	c.cancel()
	c.raw.Close()
}

// closeNotify sends the TLS alert that announces the end of the connection. Some clients log an error without it.
func (c *connection) closeNotify() {
	if encrypted, ok := c.net.(*tls.Conn); ok {
		defer time.AfterFunc(closeGrace, c.close).Stop()
		encrypted.CloseWrite()
	}
}

// evict is end for the sake of others: the system also forgets what the client has not read.
func (c *connection) evict() {
	if tcp, ok := c.raw.(*net.TCPConn); ok {
		tcp.SetLinger(0)
	}
	c.close()
}

// release gives back what a long request or answer has taken.
func (c *connection) release() {
	if c.decodingBytes > 0 {
		c.requestBuf = nil
		c.server.decoding.Release(c.decodingBytes)
		c.decodingBytes = 0
	}
	if c.holds {
		c.hold(0)
	}
}

// handle answers the request in frame. false: the connection is to be closed.
func (c *connection) handle(frame []byte) bool {
	begin := time.Now()
	c.forwarded = nil
	var response kmsg.Response
	h, body, err := DecodeRequestHeader(frame)
	if err == nil {
		response, err = c.dispatch(h, body)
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
	responded := response != nil && c.send(h, response)
	if !responded && err == nil {
		outcome = "not answered"
	}
	if report != nil {
		report(&Handled{
			Listener: c.server.config.Listener, Remote: c.net.RemoteAddr(), Header: h,
			Principal: c.session.principal, Began: begin, Took: time.Since(begin), Error: outcome, Forwarded: c.forwarded,
		})
	}
	if responded {
		c.throttle(response)
	}
	return responded && err == nil
}

// throttle mutes the connection for the throttle time of a response, which a client may ignore (KIP-219).
func (c *connection) throttle(response kmsg.Response) {
	if t, ok := response.(kmsg.ThrottleResponse); ok {
		if millis, _ := t.Throttle(); millis > 0 {
			select {
			case <-time.After(time.Duration(millis) * time.Millisecond):
			case <-c.ctx.Done():
			}
		}
	}
}

// send writes the answer to a request. false: the connection is to be closed. The client may take its time, so nothing
// but the bytes that it gets stays in memory for it.
func (c *connection) send(h RequestHeader, response kmsg.Response) bool {
	if data := payloadOf(response); data != nil && len(*data) > smallBytes && !c.hold(len(*data)) {
		*data = truncatePayload(response, *data, smallBytes)
		c.release()
	}
	c.responseBuf = AppendResponse(c.responseBuf[:0], response, h.CorrelationID)
	if err := c.write(); err != nil {
		c.server.log.Debug("response not sent", c.logAttrs(h, err.Error())...)
		return false
	}
	return true
}

// write sends answer. After an error, the connection is closed.
func (c *connection) write() error {
	defer c.release()
	c.extendDeadline(c.net.SetWriteDeadline, closeGrace)
	for part := range slices.Chunk(c.responseBuf, writeBytes) {
		if len(c.responseBuf) > smallBytes {
			c.hold(len(c.responseBuf))
		}
		if _, err := c.net.Write(part); err != nil {
			c.noteError(err)
			c.close()
			return err
		}
	}
	return nil
}

// dispatch returns the answer to a request, or nil to close the connection, with an error where the request is why. An
// answer with an error is the last one: a login is refused. A request that is not admitted is refused in the shape of
// its API, so its body is decoded first.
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
		Principal: c.session.principal,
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
			return errorcode.Answer(request, int16(raft.InvalidRequest), reason), nil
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
	return response, nil
}

var (
	errBodyTooLong          = errors.New("request too large for this API")
	errBodyTooLongForClient = errors.New("request too large for this client's permissions")
)

// clientInstance is the client instance that a connection belongs to (KIP-1313), as its first request with header
// version 2 says: an id, or none, which the zero id means too. A request counts whatever becomes of it, unless its
// version is not served: a newer client may send ApiVersions in a version whose header has the id, and then use older
// versions without it.
type clientInstance struct {
	known bool
	id    uuid.UUID
}

// admits reports whether a request may come over the connection: those with header version 2 must all say the same.
func (c *clientInstance) admits(h *RequestHeader) bool {
	if flexible, _ := h.flexible(); !flexible {
		return true
	}
	if !c.known {
		c.known, c.id = true, h.ClientInstanceID
	}
	return c.id == h.ClientInstanceID
}

// wrongInstance says why a request breaks the rules about client instance ids; "": it does not. admitted is what
// clientInstance.admits returned. Requests about telemetry have an id in their body too (KIP-714): it must be that of
// the header, if there is one.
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

// deadlineReader reads from a connection and gives up after the idle timeout.
type deadlineReader struct{ *connection }

func (r deadlineReader) Read(p []byte) (int, error) {
	if !r.extendDeadline(r.net.SetReadDeadline, 0) {
		return 0, net.ErrClosed
	}
	return r.net.Read(p)
}

// extendDeadline sets a deadline of the connection to the idle timeout from now on, but not past the end of the time for a
// login; to grace once the server is closed. It reports whether the server is still open.
//
// Close and a connection don't wait for each other: (1) the deadline is set, (2) the server is found open, (3) the
// server is closed, (4) drain sets the deadline anew. If (3) comes before (2), this function does what drain does.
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

// drain makes the connection end soon, for the server is closed: reads fail at once, writes after closeGrace.
func (c *connection) drain() {
	now := time.Now()
	c.net.SetReadDeadline(now)
	c.net.SetWriteDeadline(now.Add(closeGrace))
}

// logAttrs returns the attributes of a log line about a request.
func (c *connection) logAttrs(h RequestHeader, reason string) []any {
	return []any{
		"remote", c.net.RemoteAddr(), "client", truncate(h.client()), "instance", h.instance(),
		"api", kmsg.NameForKey(h.Key), "key", h.Key, "version", h.Version, "reason", reason,
	}
}

// truncate shortens what a client says of itself, for a log.
func truncate(text string) string {
	const enough = 256
	if len(text) <= enough {
		return text
	}
	return strings.ToValidUTF8(text[:enough], "") + "..."
}

// logReadError tells why no further request could be read. A client that goes is no news.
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
