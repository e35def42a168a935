package wire

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/security"
)

// renewPercent is how much of a session's lifetime a Client uses. Kafka's clients re-authenticate at that point.
const renewPercent = 85

// expiring is a connection whose SASL session expires.
type expiring struct {
	net.Conn
	renew time.Time // from then on, a Client reconnects
}

// canonical is a connection to a server whose own name can be looked up.
type canonical struct {
	net.Conn
	lookUp func(context.Context) string
}

// WithCanonicalName marks a connection for Secure: the address has only an alias, and lookUp returns the server's own
// name. Its Kerberos principal has this name, and its certificate may. Reverse lookups hang in many networks, so Secure
// calls lookUp only if it needs the name.
func WithCanonicalName(conn net.Conn, lookUp func(context.Context) string) net.Conn {
	return canonical{conn, lookUp}
}

// AuthError is a failure of the TLS handshake or of SASL on a new connection.
type AuthError struct {
	// TLS is true if the TLS handshake has failed, and false if SASL has.
	TLS bool
	// Code is the error code in the peer's SASL response, or 0.
	Code int16
	Err  error
	// Fix is the advice for a ticket or a token that the peer has rejected, or "".
	Fix string
}

func (e *AuthError) Error() string {
	switch {
	case e.TLS:
		return "TLS: " + strings.TrimPrefix(e.Err.Error(), "tls: ")
	case e.Code != 0:
		return fmt.Sprintf("SASL: %s: %v", errorcode.Name(e.Code), e.Err)
	}
	return "SASL: " + e.Err.Error()
}

func (e *AuthError) Unwrap() error { return e.Err }

// permanent reports whether the next attempt will probably fail too: one side has rejected the other, and did not just
// disconnect.
func (e *AuthError) permanent() bool {
	why := e.Err.Error()
	return !e.TLS || strings.HasPrefix(why, "tls: ") || strings.HasPrefix(why, "x509: ")
}

// OwnCertificate reports whether the peer has rejected the client's certificate, or requires one. It checks the text,
// because crypto/tls has no type for the alerts that it receives.
func (e *AuthError) OwnCertificate() bool {
	_, alert, ok := strings.Cut(e.Err.Error(), "tls: ")
	return e.TLS && ok && strings.Contains(alert, "certificate")
}

// IsAlert reports whether the peer has ended the TLS handshake with this alert. It checks the text too.
func (e *AuthError) IsAlert(alert tls.AlertError) bool {
	return e.TLS && strings.HasSuffix(e.Err.Error(), alert.Error())
}

// LoginError is the failure of a connection after it has sent a SASL token. The peer may have counted a failed login.
type LoginError struct{ Err error }

func (e LoginError) Error() string { return e.Err.Error() }
func (e LoginError) Unwrap() error { return e.Err }

// Secure returns a function that makes connections with dial, and adds the TLS and SASL that c configures. nil for dial
// means Dial. self identifies the client. The function returns the errors of dial, *AuthError, and IO errors.
//
// A Client replaces such a connection before its session expires.
func Secure(c *security.Client, self Self, dial DialFunc) DialFunc {
	if dial == nil {
		dial = Dial
	}
	if c == nil {
		return dial
	}
	return func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		secured, err := secure(ctx, conn, c, self, addr)
		if err != nil {
			conn.Close()
			return nil, err
		}
		return secured, nil
	}
}

func secure(ctx context.Context, conn net.Conn, c *security.Client, self Self, addr string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	ownName := func() string { return host }
	if named, ok := conn.(canonical); ok {
		conn = named.Conn
		ownName = sync.OnceValue(func() string { return named.lookUp(ctx) })
	}
	if config := c.TLSForAlias(host, ownName); config != nil {
		limited, cancel := context.WithTimeout(ctx, DialTimeout)
		defer cancel()
		encrypted := tls.Client(conn, config)
		if err := encrypted.HandshakeContext(limited); err != nil {
			return nil, &AuthError{TLS: true, Err: withoutAddresses(err)}
		}
		conn = encrypted
	}
	if c.Mechanism() == nil {
		return conn, nil
	}
	if c.Mechanism().Name() == "GSSAPI" {
		addr = net.JoinHostPort(ownName(), port)
	}
	// A deadline in the past interrupts a read or write.
	defer context.AfterFunc(ctx, func() { conn.SetDeadline(time.Unix(1, 0)) })()
	lifetime, err := authenticate(ctx, conn, c, self, addr)
	if err != nil || lifetime == 0 {
		return conn, err
	}
	return &expiring{conn, time.Now().Add(lifetime / 100 * renewPercent)}, nil
}

// authenticate performs SASL on a new connection (KIP-152): SaslHandshake names the mechanism, and then each
// SaslAuthenticate request and response carries one token. It returns the session's lifetime; 0 means unlimited.
func authenticate(
	ctx context.Context, conn net.Conn, c *security.Client, self Self, addr string,
) (lifetime time.Duration, err error) {
	mechanism := c.Mechanism()
	response, err := authStep(conn, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: mechanism.Name()}, self)
	if err != nil {
		return 0, err
	}
	if r := response.(*kmsg.SASLHandshakeResponse); r.ErrorCode != 0 {
		return 0, &AuthError{Code: r.ErrorCode, Err: handshakeRefusal(r.SupportedMechanisms)}
	}
	session, token, err := mechanism.Authenticate(ctx, addr)
	if err != nil {
		return 0, &AuthError{Err: err}
	}
	lifetime, err = exchangeTokens(conn, session, token, self)
	if rejected, ok := errors.AsType[*AuthError](err); ok && rejected.Code == kerr.SaslAuthenticationFailed.Code {
		rejected.Fix, rejected.Err = c.ExplainRejection(session, rejected.Err)
	}
	return lifetime, err
}

// handshakeRefusal describes the mechanisms in a refusal of SaslHandshake. A listener without SASL has none.
func handshakeRefusal(mechanisms []string) error {
	if len(mechanisms) == 0 {
		return errors.New("the listener offers no SASL mechanism")
	}
	return errors.New("the listener supports " + strings.Join(mechanisms, ", "))
}

// exchangeTokens sends a session's tokens, beginning with token, until the session is done.
func exchangeTokens(conn net.Conn, session sasl.Session, token []byte, self Self) (lifetime time.Duration, err error) {
	// GSSAPI is done when it returns its last token, which the peer must still accept.
	for done := false; !done || token != nil; {
		response, err := authStep(conn, &kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: token}, self)
		if err != nil {
			return 0, LoginError{err}
		}
		r := response.(*kmsg.SASLAuthenticateResponse)
		if r.ErrorCode != 0 {
			why := *cmp.Or(r.ErrorMessage, &kerr.TypedErrorForCode(r.ErrorCode).Description)
			return 0, &AuthError{Code: r.ErrorCode, Err: errors.New(why)}
		}
		lifetime = security.Duration(r.SessionLifetimeMillis)
		if done {
			break
		}
		done, token, err = session.Challenge(r.SASLAuthBytes)
		if err != nil {
			return 0, &AuthError{Err: err}
		}
	}
	return lifetime, nil
}

// authStep sends a SASL request and returns the response.
func authStep(conn net.Conn, q kmsg.Request, self Self) (kmsg.Response, error) {
	request := AppendRequest(nil, q, self, 0)
	if request == nil {
		return nil, ErrTooLong
	}
	_, err := conn.Write(request)
	var frame []byte
	if err == nil {
		frame, err = ReadFrame(conn, MaxFrame, nil)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrHandshake, readError(err))
	}
	r, _, err := DecodeResponse(q, frame)
	return r, err
}
