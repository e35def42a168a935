package wire

import (
	"context"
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

	"kstorage/internal/errorcode"
	"kstorage/internal/security"
)

const (
	// authTimeout is how long a client may take from the connection to the end of its login.
	authTimeout = 30 * time.Second
	// maxAuthRequestBytes is the length of the longest request before the login. Names, passwords and proofs are far shorter.
	maxAuthRequestBytes = 16 << 10
	// handshakeBytes is what a client may send for a TLS handshake. Most of it are its certificates; Java takes 32 KiB.
	handshakeBytes = 40 << 10
	// minReauthInterval is the shortest time from one login to the next over the same connection, as in Kafka.
	minReauthInterval = time.Second
)

// session is who the client of a connection has proved to be, and for how long.
type session struct {
	open      bool // requests are answered; before that, only those of a login are
	principal security.Principal
	expires   time.Time // when the client must have logged in anew; zero: never

	versionsServed bool                    // ApiVersions was answered before the login
	sasl           *security.Authenticator // is under way; nil: none
	mechanism      string                  // of the last login
	bare           bool                    // the tokens of login come without headers
	reauthBegan    time.Time               // when the last login anew began

	unconfirmed *security.Authenticator // is finished, but its credential is provisional; nil: none
}

// Why a request is not answered.
var (
	errUnauthenticated = errors.New("the client has not authenticated")
	errSessionExpired  = errors.New("the client has not re-authenticated in time")
)

// permits returns an error if a request of an API that has arrived at that time must not be answered.
func (s *session) permits(key kmsg.Key, at time.Time) error {
	switch {
	case s.sasl != nil:
		// Unlike Kafka: other requests are not even decoded. It answers each with an error before it closes the connection.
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

// canReauthenticate reports whether a client that is logged in can log in anew.
func (s *session) canReauthenticate() bool {
	return !s.expires.IsZero() && time.Since(s.reauthBegan) >= minReauthInterval
}

// handshakeTLS does the TLS handshake, if the listener has TLS. false: the connection is to be closed.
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

// tlsTransport is a connection beneath TLS. During the handshake, it limits what the client sends, and whenever something
// has come, it waits until it is the client's turn to be answered.
type tlsTransport struct {
	net.Conn
	owner      *connection
	received   int    // bytes
	releaseCPU func() // ends the turn; nil: it is not this client's
	finished   bool
}

var errLongHandshake = errors.New("the client's handshake is too large")

func (u *tlsTransport) Read(p []byte) (int, error) {
	if u.finished {
		return u.Conn.Read(p)
	}
	u.yield()
	n, err := u.Conn.Read(p)
	if u.received += n; u.received > handshakeBytes {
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

// tlsHello are the first bytes of a client with TLS. Without TLS, they are those of a length.
const tlsHello = 0x160301

// logHandshakeError tells why there is no encrypted connection. A client that only looks whether somebody listens is no
// news.
func (c *connection) logHandshakeError(err error) {
	remote := c.net.RemoteAddr()
	refused, _ := errors.AsType[*tls.CertificateVerificationError](err)
	switch {
	case refused != nil:
		c.server.limitedLog.print(slog.LevelWarn, "connection closed: TLS handshake failed", "remote", remote, "reason", err,
			"certificate", truncate(refused.UnverifiedCertificates[0].Subject.String()))
	case errors.As(err, new(tls.RecordHeaderError)):
		// Unlike Kafka: no alert is sent. Java's clients take it for a length, and run out of memory (KAFKA-4090).
		c.server.limitedLog.print(slog.LevelWarn, "connection closed: the listener uses TLS, but the client does not",
			"remote", remote)
	case errors.Is(err, io.EOF) || errors.Is(err, os.ErrDeadlineExceeded) || c.ctx.Err() != nil:
		c.server.log.Debug("connection closed: no TLS handshake", "remote", remote, "reason", err)
	default:
		c.server.limitedLog.print(slog.LevelWarn, "connection closed: TLS handshake failed", "remote", remote, "reason", err)
	}
}

// authenticate answers a request of a login. It returns nil for all others, also for those of SASL that come when no login is
// under way. With an error, the answer is the last one of the connection.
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
	return errorcode.Answer(request, kerr.IllegalSaslState.Code, ""), errUnauthenticated
}

// saslHandshake answers a SaslHandshake, which names the mechanism. Who logs in anew must use the same one.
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
		// Unlike Kafka: who logs in anew learns the reason, too. There, the connection is closed without a word.
		r.ErrorCode, r.SupportedMechanisms = kerr.UnsupportedSaslMechanism.Code, usable
		return r, fmt.Errorf("unsupported mechanism %.32q", q.Mechanism)
	}
	s.sasl, s.mechanism, s.bare = c.server.config.Security.NewAuthenticator(q.Mechanism), q.Mechanism, q.Version == 0
	s.sasl.Reauthenticating = s.open
	return r, nil
}

// saslAuthenticate answers a SaslAuthenticate, which carries a token of the mechanism.
func (c *connection) saslAuthenticate(q *kmsg.SASLAuthenticateRequest) (kmsg.Response, error) {
	r := q.ResponseKind().(*kmsg.SASLAuthenticateResponse)
	response, lifetime, err := c.nextToken(q.SASLAuthBytes)
	if err != nil {
		return errorcode.Answer(q, kerr.SaslAuthenticationFailed.Code, err.Error()), err
	}
	r.ErrorMessage = new(string) // not null
	r.SASLAuthBytes, r.SessionLifetimeMillis = response, lifetime.Milliseconds()
	return r, nil
}

// nextToken takes a token of the client and returns the answer. At the end of the login, it also returns how long the
// session lasts, 0 for ever.
func (c *connection) nextToken(token []byte) (response []byte, lifetime time.Duration, err error) {
	s := &c.session
	if response, err = s.sasl.Next(token); err != nil {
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
	if lifetime = c.server.config.Security.SessionLifetime(s.mechanism); lifetime > 0 {
		s.expires = time.Now().Add(lifetime)
	}
	return response, lifetime, nil
}

// handleBareToken answers a token without a header, which follows SaslHandshake 0. false: the connection is to be closed.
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

// failAuthentication tells that a login has failed, and waits: passwords cannot be guessed fast.
func (c *connection) failAuthentication(err error) {
	c.server.limitedLog.print(slog.LevelWarn, "authentication failed, connection closed",
		"remote", c.net.RemoteAddr(), "mechanism", c.session.mechanism, "reason", err)
	late, cancel := context.WithTimeout(c.ctx, c.server.config.Security.FailureDelay())
	defer cancel()
	<-late.Done()
}
