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

	"kstorage/internal/errorcode"
	"kstorage/internal/raft"
	"kstorage/internal/raftrpc"
)

// link is a connection of a Client. One goroutine reads it all the time. So a peer that goes away is noticed between
// requests too, and the next request does not fail. The same goroutine finishes each request.
type link struct {
	conn          net.Conn
	self          Self
	correlationID int32                                    // correlation id
	versions      map[int16]kmsg.ApiVersionsResponseApiKey // of the peer

	mu       sync.Mutex
	inFlight *exchange // nil: no request is under way
	err      error     // why the connection is of no use any more; nil: it is
}

// exchange is a request that is under way.
type exchange struct {
	request kmsg.Request
	id      int32
	stop    func() bool // ends its watch
	done    func(kmsg.Response, error)
}

// watch arranges that abort is called when a request is to be given up. stop cancels that.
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

// requestBytes is room for most requests.
const requestBytes = 256

// send sends q, in its version. No other request may be under way. If send returns no error, the reading goroutine
// later calls done with the answer, or with the reason why there is none. After either error the connection is useless.
// send waits until the peer takes the request. It does not block if the request fits into the buffers of the socket.
func (l *link) send(watch watch, q kmsg.Request, done func(kmsg.Response, error)) error {
	l.correlationID++
	e := &exchange{request: q, id: l.correlationID, done: done}
	l.mu.Lock()
	if l.err != nil {
		l.mu.Unlock()
		return l.err
	}
	l.inFlight = e
	e.stop = watch(func(reason error) { l.fail(e, reason) }) // nothing else ends a Write
	l.mu.Unlock()
	// Memory of its own: the answer may be here, and the next request on its way, before this Write returns.
	if _, err := l.conn.Write(AppendRequest(make([]byte, 0, requestBytes), q, l.self, e.id)); err != nil {
		l.fail(nil, fmt.Errorf("%w: %w", ErrDisconnected, withoutAddresses(err)))
	}
	return nil
}

// roundTrip sends q and waits for its end.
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

// fail closes the connection, if it is not yet; the first reason counts. Where e is not nil, e must be under way.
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

// failure is why the connection is of no use any more, nil while it is.
func (l *link) failure() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.err
}

// expiresSoon reports whether the login of the connection ends soon. Then no further request is sent over it.
func (l *link) expiresSoon() bool {
	e, ok := l.conn.(*expiring)
	return ok && time.Now().After(e.renew)
}

// take returns the request that was under way, nil for none. It is the reader's to end now.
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

// read brings the answers, until the connection is closed.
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

// errUnsolicited is an answer to nothing. It ends the connection between requests, so nobody hears of it.
var errUnsolicited = fmt.Errorf("%w: no request is waiting for it", ErrCorrupt)

// readResponse reads a frame. Batches keep using an answer's bytes, so each answer gets its own memory, and no more than
// it needs.
func readResponse(in *bufio.Reader) ([]byte, error) {
	length, err := in.Peek(4)
	if err != nil {
		return nil, err
	}
	return ReadFrame(in, MaxFrame, make([]byte, 0, max(4, min(firstReadBytes, binary.BigEndian.Uint32(length)))))
}

// decode reads the answer in a frame.
func (e *exchange) decode(frame []byte) (kmsg.Response, error) {
	r, id, err := DecodeResponse(e.request, frame)
	if err == nil && id != e.id {
		err = fmt.Errorf("%w: correlation id %d, but the request had %d", ErrCorrupt, id, e.id)
	}
	if err != nil {
		return nil, err
	}
	return r, nil
}

// readError is why nothing could be read.
func readError(err error) error {
	if _, ok := errors.AsType[*FrameError](err); ok {
		return fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" {
		// An alert of TLS: with TLS 1.3, a client learns only now that the server does not accept its certificate.
		err = &LoginError{TLS: true, Err: op.Err}
	}
	if err == io.EOF {
		return fmt.Errorf("%w: the peer closed the connection", ErrDisconnected)
	}
	return fmt.Errorf("%w: %w", ErrDisconnected, withoutAddresses(err))
}

// withoutAddresses is why a connection broke, without its addresses: the peer's stands in front, and the own one is another
// each time, which would make a new reason of the same one for those who log each reason once.
func withoutAddresses(err error) error {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Err
	}
	return err
}

// handshake asks which versions the peer speaks. One that doesn't know this version of the question answers in version
// 0, with the versions of it that it knows (KIP-511).
func (l *link) handshake(ctx context.Context) error {
	q := raftrpc.NewApiVersionsRequest()
	q.Version = maxApiVersions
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

// build makes a request in the newest version up to newest that the peer speaks.
func (l *link) build(key, newest int16, build func(version int16) (kmsg.Request, error)) (kmsg.Request, error) {
	version, err := l.version(key, newest)
	if err != nil {
		return nil, err
	}
	return build(version)
}

// version returns the newest version of an API, up to newest, that the peer speaks.
func (l *link) version(key, newest int16) (int16, error) {
	theirs, ok := l.versions[key]
	if !ok {
		return 0, fmt.Errorf("%w: the peer does not support %s", ErrUnsupported, kmsg.NameForKey(key))
	}
	if theirs.MinVersion > newest || theirs.MaxVersion < theirs.MinVersion || theirs.MaxVersion < 0 {
		return 0, fmt.Errorf("%w: the peer supports versions %d to %d of %s, this program up to %d",
			ErrUnsupported, theirs.MinVersion, theirs.MaxVersion, kmsg.NameForKey(key), newest)
	}
	return min(theirs.MaxVersion, newest), nil
}
