package client

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"strconv"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/controller"
	"kstorage/internal/errorcode"
	"kstorage/internal/problem"
	"kstorage/internal/security/issuer"
	"kstorage/internal/wire"
)

// ErrNoNode is wrapped by errors if no bootstrap address can be reached.
var ErrNoNode = errors.New("no node responds")

// refusal is an error code that a server sent. It wraps the *kerr.Error of the code.
type refusal struct {
	code    *kerr.Error
	message string
	fix     string // "": that of the code
}

// refused returns the error for a code that a server sent, nil for 0.
func refused(code int16, message *string) error {
	if code == 0 {
		return nil
	}
	return &refusal{code: kerr.TypedErrorForCode(code), message: *cmp.Or(message, new(""))}
}

// refusalOf returns the error for the top-level code of a response, nil for 0.
func refusalOf(r kmsg.Response) error { return refused(errorcode.TopLevel(r)) }

// Error returns the server's message, or else the meaning of the code.
func (r *refusal) Error() string { return cmp.Or(r.message, r.code.Description) }
func (r *refusal) Unwrap() error { return r.code }

// failure is the classified error of a request.
type failure struct {
	why, fix string
	unsent   bool // the request has had no effect
	final    bool // another attempt would fail too
	down     bool // nothing accepts connections at the address, but a node may be about to start there
	tls      bool // TLS failed
	err      error
}

func (f *failure) Error() string { return f.why }
func (f *failure) Unwrap() error { return f.err }

const (
	fixProtocol = "check the log of the node\n" +
		"if the listener uses TLS or SASL, set security.protocol in the file of --command-config"
	fixDNS           = "check the host name and the DNS server"
	fixAskController = "a broker cannot respond while the quorum has no leader: ask with --bootstrap-controller"
	fixCertificate   = "the listener requires a client certificate that it trusts: check ssl.keystore.location"
)

// codeFixes has the advice for the error codes whose meaning does not depend on the request.
var codeFixes = map[*kerr.Error]string{
	kerr.ClusterAuthorizationFailed: "give the user of this client an ACL for the cluster: " +
		"DESCRIBE to read, ALTER to make changes",
	kerr.UnsupportedSaslMechanism: "set sasl.mechanism to one that the listener supports",
	kerr.SaslAuthenticationFailed: "check sasl.mechanism and sasl.jaas.config in the client's configuration",
	kerr.IllegalSaslState:         "the listener does not use SASL: set security.protocol to the listener's protocol",
}

// classify returns what the error of a request means. The errors of a new connection are classified as they occur, by
// classifyDial and classifyAuth, because the same cause means something else on an open connection.
func classify(err error) *failure {
	if f, ok := errors.AsType[*failure](err); ok {
		return f
	}
	f := &failure{why: "the connection was closed without a response", fix: fixProtocol, err: err}
	f.unsent = errors.Is(err, wire.ErrHandshake)
	corrupt, isCorrupt := errors.AsType[wire.CorruptError](err)
	frame, isFrame := errors.AsType[*wire.FrameError](err)
	auth, isAuth := errors.AsType[*wire.AuthError](err)
	switch {
	case errors.As(err, new(*refusal)):
		f.why, f.final = err.Error(), !kerr.IsRetriable(err)
	case errors.Is(err, wire.ErrUnsupported):
		unsupported, _ := errors.AsType[wire.UnsupportedError](err) // none if the peer's version cannot express the request
		f.why = cmp.Or(unsupported.Reason, err.Error())
		f.fix = "Apache Kafka's controllers support this from 3.7 on, and changes of the voters from 3.9 on"
		f.unsent, f.final = true, true
	case errors.Is(err, context.DeadlineExceeded):
		f.why = "no response in time"
		if !f.unsent {
			f.fix = ""
		}
	case isFrame && frame.Length>>16 == 0x1503: // the alert of a listener with TLS: a record of type 21, version 3
		f.why, f.final = "the listener uses TLS", true
		f.fix = "set security.protocol=SSL, or SASL_SSL, in the file of --command-config"
	case isAuth && auth.OwnCertificate(): // TLS 1.3 reports this only after the handshake
		f.why, f.fix, f.final, f.tls = auth.Err.Error(), fixCertificate, true, true
	case isCorrupt:
		f.why, f.final = corrupt.Error(), true
		if !f.unsent {
			f.fix = ""
		}
	}
	return f
}

// classifyDial classifies the failure to make a TCP connection.
func classifyDial(err error) *failure {
	f := &failure{why: err.Error(), unsent: true, down: true, err: err}
	if op, ok := errors.AsType[*net.OpError](err); ok {
		f.why = op.Err.Error()
	}
	switch dns, isDNS := errors.AsType[*net.DNSError](err); {
	case isDNS:
		f.fix, f.down = fixDNS, false
		if dns.IsNotFound {
			f.why = "no such host"
		}
	case errors.Is(err, syscall.ECONNREFUSED):
		f.why, f.fix = "connection refused", "check that the node is running and listens on this address"
	case errors.Is(err, context.DeadlineExceeded):
		f.why = "no connection in time"
	}
	return f
}

// classifyAuth classifies a failed TLS handshake or SASL authentication.
func classifyAuth(e *wire.AuthError) *failure {
	f := &failure{why: e.Error(), unsent: true, final: true, tls: e.TLS, err: e}
	noCredential := issuerFailure(e)
	switch invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](e); {
	case noCredential != nil:
		f.why = noCredential.What
		f.fix = noCredential.Fix
		f.final = !noCredential.Temporary
	case !e.TLS:
		if e.Code != 0 {
			f.why = e.Err.Error()
			f.err = &refusal{code: kerr.TypedErrorForCode(e.Code), message: f.why, fix: e.Fix}
		}
	case isInvalid && invalid.Reason == x509.Expired:
		f.fix = "give the server a valid certificate, and check the clocks of both machines"
	case isInvalid, errors.As(e, new(x509.UnknownAuthorityError)):
		f.fix = "add the CA that signed the server's certificate to ssl.truststore.location"
	case errors.As(e, new(x509.HostnameError)):
		f.fix = "use a host name that is in the certificate, " +
			"or set ssl.endpoint.identification.algorithm to an empty value to accept any name"
	case e.OwnCertificate():
		f.fix = fixCertificate
	default:
		if errors.Is(e, context.DeadlineExceeded) {
			f.why, f.final = "TLS: no response in time", false // the node may be frozen
		}
		f.fix = "check that the listener uses TLS: " +
			"security.protocol in the client's configuration must match the listener's"
	}
	return f
}

// issuerFailure returns why the client has no Kerberos ticket or OAuth token, if err is about that, else nil. Such an
// error says nothing about the cluster, and its fix is better than any about nodes.
func issuerFailure(err error) *issuer.Error {
	e, _ := errors.AsType[*issuer.Error](err)
	return e
}

// explain returns the problem to report for a request that a node has refused, or has not responded to.
func (c *Cluster) explain(n Node, err error) *problem.Problem {
	p := &problem.Problem{What: "cannot " + c.doing, Err: err}
	if r, ok := errors.AsType[*refusal](err); ok {
		p.Where = fmt.Sprintf("%v responded with %s: %v", n, r.code.Message, r)
		p.Fix = cmp.Or(r.fix, codeFixes[r.code])
		return p
	}
	f := classify(err)
	p.Where, p.Fix, p.Err = fmt.Sprintf("%v: %s", n, f.why), f.fix, f
	if errors.Is(err, wire.ErrUnsupported) && !c.options.Controllers {
		p.Fix = "this broker does not forward the request: ask a controller with --bootstrap-controller"
	}
	return p
}

// failed is explain for a request that may be repeated: the result is *retriable unless the failure is final. It
// returns nil for nil.
func (c *Cluster) failed(n Node, err error) error {
	switch {
	case err == nil:
		return nil
	case classify(err).final:
		return c.explain(n, err)
	}
	return &retriable{err: c.explain(n, err)}
}

// retryDisconnect makes a lost connection *retriable. It may mean a wrong security.protocol, but also a node that is
// stopping, or a proxy in front of a node that is down.
func retryDisconnect(err error) error {
	lost := errors.Is(err, ErrNoNode) || errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)
	if lost && !isRetriable(err) {
		return &retriable{err: err, limit: startupTime}
	}
	return err
}

// unresolvedOrSlow reports whether a name did not resolve, or a node, a KDC or a token server did not respond in time.
// This happens while a cluster starts, but more often the address is wrong.
func unresolvedOrSlow(err error) bool {
	if e := issuerFailure(err); e != nil {
		return e.Temporary
	}
	return errors.As(err, new(*net.DNSError)) || errors.Is(err, context.DeadlineExceeded)
}

// Only the two functions below read the text of a message. UpdateFeatures has one error code for all its refusals,
// and no field for the reason. Kafka and released versions of kstorage will never send more than these sentences.

// awaitsRegistration reports whether a refusal of UpdateFeatures ends when a voter has registered.
func (r *refusal) awaitsRegistration() bool {
	return strings.Contains(r.message, controller.NotRegistered)
}

var refusedRange = regexp.MustCompile(
	`feature metadata\.version\. (Broker|Controller|Local controller) (\d+) only supports versions (?:\d+-)?(\d+)`)

// blocker is a node that does not support a metadata.version.
type blocker struct {
	id     int32
	broker bool                     // else it is a controller
	newest features.MetadataVersion // that it supports
}

// blocker returns the node that a refusal of UpdateFeatures names, in the words of Kafka 3.3 to 4.4 and of kstorage.
func (r *refusal) blocker() (_ blocker, ok bool) {
	m := refusedRange.FindStringSubmatch(r.message)
	if m == nil {
		return blocker{}, false
	}
	id, _ := strconv.ParseInt(m[2], 10, 32)
	level, _ := strconv.ParseInt(m[3], 10, 16)
	return blocker{int32(id), m[1] == "Broker", features.MetadataVersion(level)}, true
}
