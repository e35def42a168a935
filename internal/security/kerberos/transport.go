package kerberos

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"

	"kstorage/internal/security/issuer"
)

const (
	// attemptDelay is how long a request runs before the next route is tried beside it.
	attemptDelay = time.Second
	// attemptTimeout is the default of Java's kdc_timeout.
	attemptTimeout = 30 * time.Second
	// maxResponseBytes is far more than a ticket with the largest list of groups needs.
	maxResponseBytes = 1 << 20

	fixKDC = "check that the KDC runs and can be reached from this host, and its address in krb5.conf"
)

// route is one way to a KDC.
type route struct{ network, address string }

// transport sends requests to KDCs (RFC 4120, section 7.2). It is safe for concurrent use.
type transport struct {
	dial func(ctx context.Context, network, address string) (net.Conn, error)

	running atomic.Int32 // the number of requests that wait for a response

	mu     sync.Mutex
	last   route    // of the last response; it goes first, so that a dead KDC delays only one request
	asking []string // the addresses of the newest request
}

// attempt is the outcome of a request on one route.
type attempt struct {
	route    route
	response []byte
	err      error
}

// pace says when a request goes to the next route.
type pace int

const (
	overlapping pace = iota // after attemptDelay, beside the running ones
	oneAtATime              // only after a failure, because the KDC may count each copy towards a lockout
)

// send returns the first response of the KDCs at these addresses. Errors are kdcError and *issuer.Error.
func (t *transport) send(addresses []string, request []byte, p pace) ([]byte, error) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	routes := t.routes(addresses)
	t.running.Add(1)
	defer t.running.Add(-1)
	ended := make(chan attempt, len(routes))
	reasons := map[route]error{}
	for started, failed := 0, 0; failed < len(routes); {
		var delay <-chan time.Time
		if started < len(routes) {
			r := routes[started]
			go func() { ended <- t.try(ctx, r, request) }()
			started++
			if p == overlapping {
				delay = time.After(attemptDelay)
			}
		}
		select {
		case <-delay:
		case a := <-ended:
			if a.err == nil || isVerdict(a.err) {
				t.prefer(a.route)
				return a.response, a.err
			}
			reasons[a.route] = a.err
			failed++
		}
	}
	var each []string
	for _, address := range addresses {
		each = append(each, address+": "+reason(reasons[route{"tcp", address}]))
	}
	return nil, &issuer.Error{What: "no KDC responds (" + strings.Join(each, "; ") + ")", Fix: fixKDC, Temporary: true}
}

// isVerdict reports whether err is a refusal that another route would bring too.
func isVerdict(err error) bool {
	refusal, ok := errors.AsType[kdcError](err)
	return ok && refusal.Code != errorcode.KRB_ERR_RESPONSE_TOO_BIG &&
		refusal.Code != errorcode.KDC_ERR_SVC_UNAVAILABLE
}

// reason describes a failed attempt without its local port, so that the text stays the same from one to the next.
func reason(err error) string {
	call, isCall := errors.AsType[*os.SyscallError](err)
	dns, isDNS := errors.AsType[*net.DNSError](err)
	switch {
	case isCall:
		return call.Err.Error()
	case isDNS && dns.IsNotFound:
		return "no such host"
	case isDNS:
		return "the name cannot be resolved"
	case errors.Is(err, context.DeadlineExceeded):
		return "no response in time"
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return "the connection was closed"
	}
	return err.Error()
}

// routes returns the routes in the order in which to try them. TCP goes first, because it has no limit on the size of
// a ticket, and reports a KDC that is down at once.
func (t *transport) routes(addresses []string) (routes []route) {
	for _, address := range addresses {
		routes = append(routes, route{"tcp", address}, route{"udp", address})
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.asking = addresses
	first := max(0, slices.Index(routes, t.last))
	return slices.Concat(routes[first:], routes[:first])
}

func (t *transport) prefer(r route) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.last = r
}

// pending describes the wait for a ticket. Between its requests, the client waits only for DNS.
func (t *transport) pending() issuer.Error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.running.Load() == 0 {
		return issuer.Error{What: "the DNS lookups for Kerberos take too long", Fix: "check the DNS server"}
	}
	return issuer.Error{What: "no KDC responds in time (" + strings.Join(t.asking, ", ") + ")", Fix: fixKDC}
}

func (t *transport) try(ctx context.Context, r route, request []byte) attempt {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	conn, err := t.dial(ctx, r.network, r.address)
	if err != nil {
		return attempt{route: r, err: err}
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	roundTrip := overTCP
	if r.network == "udp" {
		roundTrip = overUDP
	}
	response, err := roundTrip(conn, request)
	if err != nil {
		return attempt{route: r, err: cmp.Or(ctx.Err(), err)}
	}
	if refusal, err := unmarshal[kdcError](response, msgtype.KRB_ERROR); err == nil {
		return attempt{route: r, err: refusal}
	}
	return attempt{route: r, response: response}
}

func overTCP(conn net.Conn, request []byte) ([]byte, error) {
	frame := binary.BigEndian.AppendUint32(nil, uint32(len(request)))
	if _, err := conn.Write(append(frame, request...)); err != nil {
		return nil, err
	}
	var size uint32
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	if size > maxResponseBytes {
		return nil, fmt.Errorf("it is not a KDC: its response has more than %d bytes", maxResponseBytes)
	}
	response := make([]byte, size)
	_, err := io.ReadFull(conn, response)
	return response, err
}

func overUDP(conn net.Conn, request []byte) ([]byte, error) {
	if _, err := conn.Write(request); err != nil {
		return nil, err
	}
	response := make([]byte, 1<<16)
	size, err := conn.Read(response)
	return response[:size], err
}
