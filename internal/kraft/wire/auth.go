package wire

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/security"
)

const (
	// authTimeout is how long a client may take from connecting until it is authenticated.
	authTimeout = 30 * time.Second
	// maxAuthRequestBytes limits a request before authentication. Names, passwords and proofs are far smaller.
	maxAuthRequestBytes = 16 << 10
	// handshakeBytes limits what a client sends in a TLS handshake. That is mostly certificates; Java accepts 32 KiB.
	handshakeBytes = 40 << 10
	// minReauthInterval is the shortest time between two re-authentications on a connection, as in Kafka.
	minReauthInterval = time.Second
)

// session is the authentication state of a connection.
type session struct {
	open      bool               // all APIs are served, not only those of SASL; is never reset
	principal security.Principal // never changes once open is set
	expires   time.Time          // the client must re-authenticate by then; zero: never

	versionsServed bool                    // ApiVersions has succeeded, which it may once before SASL
	sasl           *security.Authenticator // the SASL exchange in progress; nil: none
	mechanism      string                  // of the latest exchange
	bare           bool                    // its tokens have no headers (SaslHandshake 0)
	reauthBegan    time.Time               // when the latest re-authentication began

	unconfirmed *security.Authenticator // has succeeded with a provisional credential; nil: none
}

// Errors of session.permits.
var (
	errUnauthenticated = errors.New("the client has not authenticated")
	errSessionExpired  = errors.New("the client has not re-authenticated in time")
)

// permits returns an error if the session does not allow a request of this API that arrived at the given time.
func (s *session) permits(key kmsg.Key, at time.Time) error {
	switch {
	case s.sasl != nil:
		// Unlike Kafka: other requests are not even decoded. Kafka sends an error response before it closes the connection.
		if key != kmsg.SASLAuthenticate && key != kmsg.SASLHandshake && key != kmsg.ApiVersions {
			return errUnauthenticated
		}
	case !s.open:
		if key != kmsg.SASLHandshake && (key != kmsg.ApiVersions || s.versionsServed) {
			return errUnauthenticated
		}
	case key == kmsg.SASLHandshake && s.canReauthenticate():
	case !s.expires.IsZero() && at.After(s.expires):
		return errSessionExpired
	}
	return s.confirm(key)
}

// canReauthenticate reports whether an authenticated client may re-authenticate now.
func (s *session) canReauthenticate() bool {
	return !s.expires.IsZero() && time.Since(s.reauthBegan) >= minReauthInterval
}

// handshakeTLS performs the TLS handshake, if the listener has TLS. It returns false if the connection must be closed.
func (c *connection) handshakeTLS() bool {
	c.session.principal = security.Anonymous
	encrypted, ok := c.net.(*tls.Conn)
	if !ok {
		return true
	}
	c.extendDeadline(c.net.SetDeadline, 0)
	err := encrypted.Handshake()
	encrypted.NetConn().(*tlsTransport).finish()
	if err == nil && len(c.server.config.Security.Mechanisms()) == 0 {
		c.session.principal, err = c.server.config.Security.CertificatePrincipal(encrypted.ConnectionState())
	}
	if err != nil {
		c.logHandshakeError(err)
	}
	return err == nil
}

// tlsTransport is the connection beneath TLS. During the handshake, it limits the bytes that the client sends, and
// after each read it waits in Limits.acquireCPU.
type tlsTransport struct {
	net.Conn
	owner      *connection
	received   int    // bytes of the handshake
	releaseCPU func() // nil: the handshake holds no CPU slot
	finished   bool   // the handshake is over, so reads and writes just pass through
}

var errLongHandshake = errors.New("the client's handshake is too large")

func (u *tlsTransport) Read(p []byte) (int, error) {
	if u.finished {
		return u.Conn.Read(p)
	}
	u.yield()
	n, err := u.Conn.Read(p)
	u.received += n
	if u.received > handshakeBytes {
		return n, errLongHandshake
	}
	if err == nil {
		u.releaseCPU, err = u.owner.server.limits.acquireCPU(u.owner)
	}
	return n, err
}

func (u *tlsTransport) yield() {
	if u.releaseCPU != nil {
		u.releaseCPU()
		u.releaseCPU = nil
	}
}

// finish is called after the handshake.
func (u *tlsTransport) finish() {
	u.yield()
	u.finished = true
}

// tlsHello is the first three bytes that a TLS client sends. A listener without TLS reads them as part of a length.
const tlsHello = 0x160301

// logHandshakeError logs why the TLS handshake has failed. A client that only probes the port causes no warning.
func (c *connection) logHandshakeError(err error) {
	remote := c.net.RemoteAddr()
	refused, _ := errors.AsType[*tls.CertificateVerificationError](err)
	switch {
	case refused != nil:
		c.server.limitedLog.print(slog.LevelWarn, "connection closed: TLS handshake failed", "remote", remote, "reason", err,
			"certificate", truncate(refused.UnverifiedCertificates[0].Subject.String()))
	case errors.As(err, new(tls.RecordHeaderError)):
		// Unlike Kafka: no alert is sent. Java's clients read it as a length, and run out of memory (KAFKA-4090).
		c.server.limitedLog.print(slog.LevelWarn, "connection closed: the listener uses TLS, but the client does not",
			"remote", remote)
	case errors.Is(err, io.EOF) || errors.Is(err, os.ErrDeadlineExceeded) || c.ctx.Err() != nil:
		c.server.log.Debug("connection closed: no TLS handshake", "remote", remote, "reason", err)
	default:
		c.server.limitedLog.print(slog.LevelWarn, "connection closed: TLS handshake failed", "remote", remote, "reason", err)
	}
}

// dispatchSASL handles the request that begins a SASL exchange, and all requests during one. It returns nil for all
// other requests, even those of SASL. With an error, the response is the last one of the connection.
func (c *connection) dispatchSASL(request kmsg.Request) (kmsg.Response, error) {
	s := &c.session
	switch q := request.(type) {
	case *kmsg.SASLHandshakeRequest:
		if s.sasl == nil && (!s.open || s.canReauthenticate()) {
			return c.saslHandshake(q)
		}
	case *kmsg.SASLAuthenticateRequest:
		if s.sasl != nil {
			return c.saslAuthenticate(q)
		}
	}
	if s.sasl == nil {
		return nil, nil
	}
	return errorcode.Response(request, kerr.IllegalSaslState.Code, ""), errUnauthenticated
}

// saslHandshake begins a SASL exchange. A client that re-authenticates must keep its mechanism.
func (c *connection) saslHandshake(q *kmsg.SASLHandshakeRequest) (kmsg.Response, error) {
	s := &c.session
	r := q.ResponseKind().(*kmsg.SASLHandshakeResponse)
	r.SupportedMechanisms = c.server.config.Security.Mechanisms()
	usable := r.SupportedMechanisms
	if s.open {
		usable = []string{s.mechanism}
		s.reauthBegan = time.Now()
	}
	if !slices.Contains(usable, q.Mechanism) {
		// Unlike Kafka: a client that re-authenticates gets this error too. Kafka just closes the connection.
		r.ErrorCode, r.SupportedMechanisms = kerr.UnsupportedSaslMechanism.Code, usable
		return r, fmt.Errorf("unsupported mechanism %.32q", q.Mechanism)
	}
	s.sasl, s.mechanism, s.bare = c.server.config.Security.NewAuthenticator(q.Mechanism), q.Mechanism, q.Version == 0
	s.sasl.Reauthenticating = s.open
	return r, nil
}

// saslAuthenticate handles a SaslAuthenticate request, which carries one token.
func (c *connection) saslAuthenticate(q *kmsg.SASLAuthenticateRequest) (kmsg.Response, error) {
	r := q.ResponseKind().(*kmsg.SASLAuthenticateResponse)
	response, lifetime, err := c.nextToken(q.SASLAuthBytes)
	if err != nil {
		return errorcode.Response(q, kerr.SaslAuthenticationFailed.Code, err.Error()), err
	}
	r.ErrorMessage = new(string) // not null
	r.SASLAuthBytes, r.SessionLifetimeMillis = response, lifetime.Milliseconds()
	return r, nil
}

// nextToken takes the client's token and returns the server's. At the end of the exchange, it opens the session, and
// also returns its lifetime; 0 means unlimited.
func (c *connection) nextToken(token []byte) (response []byte, lifetime time.Duration, err error) {
	s := &c.session
	response, err = s.sasl.Next(token)
	if err != nil {
		return nil, 0, err
	}
	principal, done := s.sasl.Principal()
	if !done {
		return response, 0, nil
	}
	if s.open && principal != s.principal {
		change := fmt.Sprintf("%s.%s: %s.%s", s.principal.Type, s.principal.Name, principal.Type, principal.Name)
		return nil, 0, errors.New("Cannot change principals during re-authentication from " + change) // Kafka's text
	}
	c.watchCredential(s.sasl)
	s.open, s.principal, s.sasl = true, principal, nil
	lifetime = c.server.config.Security.SessionLifetime(s.mechanism)
	if lifetime > 0 {
		s.expires = time.Now().Add(lifetime)
	}
	return response, lifetime, nil
}

// handleBareToken responds to a token without a header, which follows SaslHandshake 0. It returns false if the
// connection must be closed.
func (c *connection) handleBareToken(token []byte) bool {
	response, _, err := c.nextToken(token)
	c.updatePriority(false)
	c.release()
	if err != nil {
		c.failAuthentication(err)
		return false
	}
	c.responseBuf = setLength(append(append(c.responseBuf[:0], 0, 0, 0, 0), response...), 0)
	return c.write() == nil
}

// failAuthentication logs a failed authentication, and then waits, to slow down the guessing of passwords.
func (c *connection) failAuthentication(err error) {
	c.server.limitedLog.print(slog.LevelWarn, "authentication failed, connection closed",
		"remote", c.net.RemoteAddr(), "mechanism", c.session.mechanism, "reason", err)
	Sleep(c.ctx, c.server.config.Security.FailureDelay())
}
