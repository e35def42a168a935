package wire

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
)

// link is a connection of a Client. One goroutine reads it all the time, and completes each request. So a disconnect is
// also noticed between requests, and the next request does not fail.
type link struct {
	conn          net.Conn
	self          Self
	correlationID int32                                    // of the last request
	versions      map[int16]kmsg.ApiVersionsResponseApiKey // of the peer, by API key; set by handshake

	mu       sync.Mutex
	inFlight *exchange // nil: no request is in flight
	err      error     // the first failure, which closes conn; nil: conn is usable
}

// exchange is a request in flight.
type exchange struct {
	request kmsg.Request
	id      int32       // its correlation id
	stop    func() bool // cancels its watch
	done    func(kmsg.Response, error)
}

// watch arranges for abort to be called when a request times out or is cancelled. stop undoes that.
type watch func(abort func(reason error)) (stop func() bool)

func watchContext(ctx context.Context) watch {
	return func(abort func(error)) func() bool {
		return context.AfterFunc(ctx, func() { abort(context.Cause(ctx)) })
	}
}

// watchTimeout is cheaper than a context with a timeout. A follower sends a request to acknowledge each batch.
func watchTimeout(timeout time.Duration) watch {
	return func(abort func(error)) func() bool {
		return time.AfterFunc(timeout, func() { abort(context.DeadlineExceeded) }).Stop
	}
}

// requestBytes is enough for most requests.
const requestBytes = 256

// send sends q, in its version. No other request may be in flight. If send returns no error, the reading goroutine
// later calls done with the response or an error. After any error but ErrTooLong the connection is unusable. send
// blocks only if the request does not fit into the socket's buffers.
func (l *link) send(watch watch, q kmsg.Request, done func(kmsg.Response, error)) error {
	l.correlationID++
	e := &exchange{request: q, id: l.correlationID, done: done}
	// The buffer is not reused: the response may arrive, and the next request begin, before Write returns.
	frame := AppendRequest(make([]byte, 0, requestBytes), q, l.self, e.id)
	if frame == nil {
		return ErrTooLong
	}
	l.mu.Lock()
	if l.err != nil {
		l.mu.Unlock()
		return l.err
	}
	l.inFlight = e
	e.stop = watch(func(reason error) { l.fail(e, reason) }) // nothing else interrupts a Write
	l.mu.Unlock()
	if _, err := l.conn.Write(frame); err != nil {
		l.fail(nil, fmt.Errorf("%w: %w", ErrDisconnected, withoutAddresses(err)))
	}
	return nil
}

// roundTrip sends q and waits for the response.
func (l *link) roundTrip(ctx context.Context, q kmsg.Request) (r kmsg.Response, err error) {
	ended := make(chan struct{})
	if err := l.send(watchContext(ctx), q, func(response kmsg.Response, failure error) {
		r, err = response, failure
		close(ended)
	}); err != nil {
		return nil, err
	}
	<-ended
	return r, err
}

// fail closes the connection, and keeps the first reason. If e is not nil, fail does so only while e is in flight.
func (l *link) fail(e *exchange, reason error) {
	l.mu.Lock()
	first := l.err == nil && (e == nil || e == l.inFlight)
	if first {
		l.err = reason
	}
	l.mu.Unlock()
	if first {
		l.conn.Close()
	}
}

// failure returns why the connection is unusable, or nil.
func (l *link) failure() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.err
}

// expiresSoon reports whether the SASL session expires soon. The Client then sends no further request on this link.
func (l *link) expiresSoon() bool {
	e, ok := l.conn.(*expiring)
	return ok && time.Now().After(e.renew)
}

// take removes and returns the request in flight, or nil. The caller must complete it.
func (l *link) take() *exchange {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.inFlight
	l.inFlight = nil
	if e != nil {
		e.stop()
	}
	return e
}

// read delivers responses until the connection is closed.
func (l *link) read() {
	in := bufio.NewReader(l.conn)
	for {
		frame, err := readResponse(in)
		if err != nil {
			l.fail(nil, readError(err))
			break
		}
		e := l.take()
		if e == nil {
			l.fail(nil, errUnsolicited)
			break
		}
		r, err := e.decode(frame)
		if err != nil {
			l.fail(nil, err)
		}
		e.done(r, err)
	}
	if e := l.take(); e != nil {
		e.done(nil, l.failure())
	}
}

// errUnsolicited is a response without a request. It closes the connection between requests, so no caller sees it.
var errUnsolicited = corruptf(": no request is waiting for it")

// readResponse reads a frame. Record batches keep referring to a response's bytes, so each response gets a buffer of
// its own, and no larger one than it needs.
func readResponse(in *bufio.Reader) ([]byte, error) {
	length, err := in.Peek(4)
	if err != nil {
		return nil, err
	}
	return ReadFrame(in, MaxFrame, make([]byte, 0, max(4, min(firstReadBytes, binary.BigEndian.Uint32(length)))))
}

// decode decodes the response in a frame, and checks its correlation id.
func (e *exchange) decode(frame []byte) (kmsg.Response, error) {
	r, id, err := DecodeResponse(e.request, frame)
	if err == nil && id != e.id {
		return nil, corruptf(": correlation id %d, but the request had %d", id, e.id)
	}
	return r, err
}

// readError classifies a failed read as ErrCorrupt or ErrDisconnected.
func readError(err error) error {
	if _, ok := errors.AsType[*FrameError](err); ok {
		return corruptf(": %w", err)
	}
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" {
		// This is a TLS alert. With TLS 1.3, a client learns only now that the server rejects its certificate.
		err = &AuthError{TLS: true, Err: op.Err}
	}
	if err == io.EOF {
		return fmt.Errorf("%w: the peer closed the connection", ErrDisconnected)
	}
	return fmt.Errorf("%w: %w", ErrDisconnected, withoutAddresses(err))
}

// withoutAddresses removes the addresses from a network error. The Client adds the peer's address itself. The local
// port differs each time, which would defeat callers that log each distinct reason once.
func withoutAddresses(err error) error {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Err
	}
	return err
}

// handshake requests the peer's API versions. A peer that does not support this version of ApiVersions responds in
// version 0, with the range that it supports (KIP-511).
func (l *link) handshake(ctx context.Context) error {
	q := raftrpc.NewApiVersionsRequest()
	q.Version = MaxApiVersions
	for {
		r, err := l.roundTrip(ctx, q)
		if err != nil {
			return err
		}
		response := r.(*kmsg.ApiVersionsResponse)
		l.versions = map[int16]kmsg.ApiVersionsResponseApiKey{}
		for _, k := range response.ApiKeys {
			l.versions[k.ApiKey] = k
		}
		switch {
		case response.ErrorCode == 0:
			return nil
		case raft.Code(response.ErrorCode) == raft.UnsupportedVersion && q.Version > 0:
			q.Version = max(0, min(q.Version-1, l.versions[q.Key()].MaxVersion))
		default:
			return fmt.Errorf("%w: the peer responded to ApiVersions with %s",
				ErrDisconnected, errorcode.Name(response.ErrorCode))
		}
	}
}

// build builds a request in the newest version, up to newest, that the peer supports.
func (l *link) build(key, newest int16, build func(version int16) (kmsg.Request, error)) (kmsg.Request, error) {
	version, err := l.version(key, newest)
	if err != nil {
		return nil, err
	}
	return build(version)
}

// version returns the newest version of an API, up to newest, that the peer supports.
func (l *link) version(key, newest int16) (int16, error) {
	theirs, ok := l.versions[key]
	if !ok {
		return 0, UnsupportedError{"the peer does not support " + kmsg.NameForKey(key)}
	}
	if theirs.MinVersion > newest || theirs.MaxVersion < theirs.MinVersion || theirs.MaxVersion < 0 {
		return 0, UnsupportedError{fmt.Sprintf("the peer supports versions %d to %d of %s, this program up to %d",
			theirs.MinVersion, theirs.MaxVersion, kmsg.NameForKey(key), newest)}
	}
	return min(theirs.MaxVersion, newest), nil
}
