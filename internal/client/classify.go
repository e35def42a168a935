package client

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/internal/problem"
	"kstorage/internal/wire"
)

// ErrNoNode is wrapped by errors if no bootstrap address can be reached.
var ErrNoNode = errors.New("no node responds")

// refusal is an error code that a server sent. It wraps the *kerr.Error of the code.
type refusal struct {
	code    *kerr.Error
	message string
}

// refused returns the error for a code that a server sent, nil for 0.
func refused(code int16, message *string) error {
	if code == 0 {
		return nil
	}
	r := &refusal{code: kerr.TypedErrorForCode(code)}
	if message != nil {
		r.message = *message
	}
	return r
}

// Error returns the server's message, or else the meaning of the code.
func (r *refusal) Error() string { return cmp.Or(r.message, r.code.Description) }
func (r *refusal) Unwrap() error { return r.code }

// noAnswer is the error of a request without an answer.
type noAnswer struct {
	why, fix string
	unsent   bool // the request was not sent
	later    bool // a node may listen there soon
	final    bool // another try would fail, too
	insecure bool // TLS failed
	err      error
}

func (e *noAnswer) Error() string { return e.why }
func (e *noAnswer) Unwrap() error { return e.err }

// What to do if there is no answer.
const (
	fixProtocol = "check the log of the node\n" +
		"if the listener uses TLS or SASL, set security.protocol in the file of --command-config"
	fixDNS         = "check the host name and the DNS server"
	fixCertificate = "the listener requires a client certificate that it trusts: check ssl.keystore.location"
)

// explain returns the description of an error that ended a request.
func explain(err error) *noAnswer {
	if s, ok := errors.AsType[*noAnswer](err); ok {
		return s
	}
	s := &noAnswer{why: "the connection was closed without a response", fix: fixProtocol, err: err}
	s.unsent = errors.Is(err, wire.ErrHandshake)
	frame, isFrame := errors.AsType[*wire.FrameError](err)
	login, isLogin := errors.AsType[*wire.LoginError](err)
	switch {
	case errors.As(err, new(*refusal)): // the server refused the login
		s.unsent, s.final = true, true
	case errors.Is(err, wire.ErrUnsupported):
		_, s.why, _ = strings.Cut(err.Error(), wire.ErrUnsupported.Error()+": ")
		s.fix = "Apache Kafka's controllers support this from 3.7 on, and changes of the voters from 3.9 on"
		s.unsent, s.final = true, true
	case errors.Is(err, context.DeadlineExceeded):
		s.why = "no response in time"
		if !s.unsent {
			s.fix = ""
		}
	case isFrame && frame.Length>>16 == 0x1503: // the alert of a listener with TLS: a record of type 21, version 3
		s.why, s.final = "the listener uses TLS", true
		s.fix = "set security.protocol=SSL, or SASL_SSL, in the file of --command-config"
	case isLogin && login.OwnCertificate():
		s.why, s.fix, s.final, s.insecure = login.Err.Error(), fixCertificate, true, true
	case errors.Is(err, wire.ErrCorrupt):
		_, what, _ := strings.Cut(err.Error(), wire.ErrCorrupt.Error())
		s.why, s.final = wire.ErrCorrupt.Error()+what, true
		if !s.unsent {
			s.fix = ""
		}
	}
	return s
}

// unreachable describes why there is no TCP connection.
func unreachable(err error) error {
	s := &noAnswer{why: err.Error(), unsent: true, later: true, err: err}
	if op, ok := errors.AsType[*net.OpError](err); ok {
		s.why = op.Err.Error()
	}
	dns, unnamed := errors.AsType[*net.DNSError](err)
	switch {
	case unnamed:
		s.fix, s.later = fixDNS, false
		if dns.IsNotFound {
			s.why = "no such host"
		}
	case errors.Is(err, syscall.ECONNREFUSED):
		s.why, s.fix = "connection refused", "check that the node is running and listens on this address"
	case errors.Is(err, context.DeadlineExceeded):
		s.why = "no connection in time"
	}
	return s
}

// retryDisconnect makes a *notReady of a lost connection. That may mean a wrong security.protocol, but also a node that
// is stopping, or a proxy in front of one that is down.
func retryDisconnect(err error) error {
	lost := errors.Is(err, ErrNoNode) || errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)
	if lost && !errors.As(err, new(*notReady)) {
		return &notReady{err: err, until: comingUp}
	}
	return err
}

// unresolvedOrSlow reports whether a name did not resolve, or a node did not respond in time. Both happen while a
// cluster starts, but more often the address is wrong.
func unresolvedOrSlow(err error) bool {
	return errors.As(err, new(*net.DNSError)) || errors.Is(err, context.DeadlineExceeded)
}

// notLetIn describes why one side does not let the other one in.
func notLetIn(e *wire.LoginError) error {
	switch why := e.Err.Error(); {
	case e.TLS:
		return unencrypted(e)
	case e.Code != 0:
		return refused(e.Code, &why)
	}
	return &noAnswer{why: e.Error(), unsent: true, final: true, err: e}
}

// unencrypted describes why the TLS handshake failed.
func unencrypted(e *wire.LoginError) error {
	err := e.Err
	s := &noAnswer{why: e.Error(), unsent: true, final: true, insecure: true, err: err}
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	switch {
	case isInvalid && invalid.Reason == x509.Expired:
		s.fix = "give the server a valid certificate, and check the clocks of both machines"
	case isInvalid, errors.As(err, new(x509.UnknownAuthorityError)):
		s.fix = "add the CA that signed the server's certificate to ssl.truststore.location"
	case errors.As(err, new(x509.HostnameError)):
		s.fix = "use a host name that is in the certificate, " +
			"or set ssl.endpoint.identification.algorithm to an empty value to accept any name"
	case e.OwnCertificate():
		s.fix = fixCertificate
	default:
		if errors.Is(err, context.DeadlineExceeded) {
			s.why, s.final = "TLS: no response in time", false // the node may be frozen
		}
		s.fix = "check that the listener uses TLS: " +
			"security.protocol in the client's configuration must match the listener's"
	}
	return s
}

// unanswered returns the error to report for a request that a node refused or did not answer.
func (c *Cluster) unanswered(n Node, err error) *problem.Problem {
	p := &problem.Problem{What: "cannot " + c.doing, Err: err}
	if refused, ok := errors.AsType[*refusal](err); ok {
		p.Where, p.Fix = fmt.Sprintf("%v responded with %s: %v", n, refused.code.Message, refused), fixes[refused.code]
		return p
	}
	s := explain(err)
	p.Where, p.Fix, p.Err = fmt.Sprintf("%v: %s", n, s.why), s.fix, s
	if errors.Is(err, wire.ErrUnsupported) && !c.options.Controllers {
		p.Fix = "this broker does not forward the request: ask a controller with --bootstrap-controller"
	}
	return p
}

// undecided is unanswered for a refusal, as a *notReady if the reason for the refusal is temporary.
func (c *Cluster) undecided(n Node, refused error) error {
	failed := c.unanswered(n, refused)
	if kerr.IsRetriable(refused) {
		return &notReady{err: failed}
	}
	return failed
}

// fixes says what to do about codes whose meaning does not depend on the request.
var fixes = map[*kerr.Error]string{
	kerr.ClusterAuthorizationFailed: "give the user of this client an ACL for the cluster: " +
		"DESCRIBE to read, ALTER to make changes",
	kerr.UnsupportedSaslMechanism: "set sasl.mechanism to one that the listener supports",
	kerr.SaslAuthenticationFailed: "check sasl.mechanism and sasl.jaas.config in the client's configuration",
	kerr.IllegalSaslState:         "the listener does not use SASL: set security.protocol to the listener's protocol",
}
