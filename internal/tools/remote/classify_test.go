package remote

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/security/issuer"
)

func TestClassify(t *testing.T) {
	denied := raft.Code(kerr.ClusterAuthorizationFailed.Code)
	saslRefusal := &wire.AuthError{Code: kerr.NotController.Code, Err: io.EOF}
	for name, test := range map[string]struct {
		err           error
		unsent, final bool
	}{
		"a retriable code":             {Refuse(kmsg.UpdateFeatures, kerr.NotController.Code, nil), false, false},
		"another code":                 {Refuse(kmsg.UpdateFeatures, kerr.InvalidRequest.Code, nil), false, true},
		"a Fetch from an old leader":   {RaftRefusal(kmsg.Fetch, raft.NoError, raft.InvalidRequest), false, false},
		"a Fetch that is denied":       {RaftRefusal(kmsg.Fetch, denied, raft.NoError), false, true},
		"any code during SASL":         {classifyAuth(saslRefusal), true, true},
		"a refused connection":         {ClassifyDial(syscall.ECONNREFUSED), true, false},
		"an unknown host":              {ClassifyDial(&net.DNSError{IsNotFound: true}), true, false},
		"a lost response":              {wire.ErrDisconnected, false, false},
		"no response in time":          {context.DeadlineExceeded, false, false},
		"a closed new connection":      {fmt.Errorf("%w: %w", wire.ErrHandshake, wire.ErrDisconnected), true, false},
		"a message that looks corrupt": {fmt.Errorf("%v", wire.ErrCorrupt), false, false},
	} {
		if f := Classify(fmt.Errorf("c1:1: %w", test.err)); f.Unsent != test.unsent || f.Final != test.final {
			t.Errorf("%s: %+v", name, *f)
		}
	}
}

func TestMayHaveTakenEffect(t *testing.T) {
	refusal := func(code *kerr.Error) error { return Refuse(kmsg.IncrementalAlterConfigs, code.Code, nil) }
	for name, test := range map[string]struct {
		err  error
		want bool
	}{
		"a lost response":                {wire.ErrDisconnected, true},
		"no response in time":            {context.DeadlineExceeded, true},
		"the leader has resigned":        {refusal(kerr.NotController), true},
		"the leader has run out of time": {refusal(kerr.RequestTimedOut), true},
		"a proxy has lost the leader":    {refusal(kerr.NetworkException), true},
		"no permission":                  {refusal(kerr.ClusterAuthorizationFailed), false},
		"an invalid value":               {refusal(kerr.InvalidConfig), false},
		"a refused connection":           {ClassifyDial(syscall.ECONNREFUSED), false},
		"a refused check of the id":      {&Failure{Cause: Refused, Unsent: true, Err: refusal(kerr.NotController)}, false},
	} {
		if got := Classify(test.err).MayHaveTakenEffect(); got != test.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

// Only a rejection shows that a server runs. The port of a stopped container accepts a connection and closes it.
func TestIsRejected(t *testing.T) {
	inTLS := func(err error) error { return classifyAuth(&wire.AuthError{TLS: true, Err: err}) }
	inSASL := func(err error) error { return classifyAuth(&wire.AuthError{Err: err}) }
	ownCertificate := &wire.AuthError{TLS: true, Err: errors.New("tls: bad certificate")}
	wrongPassword := &wire.AuthError{Code: kerr.SaslAuthenticationFailed.Code, Err: errors.New("invalid credentials")}
	for name, test := range map[string]struct {
		err  error
		want bool
	}{
		"an untrusted certificate":  {inTLS(x509.UnknownAuthorityError{}), true},
		"an expired certificate":    {inTLS(x509.CertificateInvalidError{Reason: x509.Expired}), true},
		"another name":              {inTLS(x509.HostnameError{Certificate: &x509.Certificate{}, Host: "c1"}), true},
		"the client's certificate":  {fmt.Errorf("%w: %w", wire.ErrDisconnected, ownCertificate), true},
		"a client without TLS":      {&wire.FrameError{Length: tlsAlertPrefix << 16}, true},
		"a wrong password":          {classifyAuth(wrongPassword), true},
		"no principal of that host": {inSASL(&issuer.Error{}), true},
		"a KDC that is down":        {inSASL(&issuer.Error{Temporary: true}), false},
		"a closed handshake":        {inTLS(io.EOF), false},
		"a reset handshake":         {inTLS(syscall.ECONNRESET), false},
		"a slow handshake":          {inTLS(context.DeadlineExceeded), false},
		"a timeout of the socket":   {inTLS(os.NewSyscallError("read", syscall.ETIMEDOUT)), false},
		"an interrupted handshake":  {inTLS(context.Canceled), false},
		"a closed login":            {wire.LoginError{Err: wire.ErrDisconnected}, false},
		"a refused connection":      {ClassifyDial(syscall.ECONNREFUSED), false},
		"a refused request":         {Refuse(kmsg.Fetch, kerr.InvalidRequest.Code, nil), false},
	} {
		if f := Classify(test.err); f.IsRejected() != test.want {
			t.Errorf("%s: %+v", name, *f)
		}
	}
}

func TestSilenceHasWayOut(t *testing.T) {
	for _, test := range []struct {
		err  error
		want string
	}{
		{context.DeadlineExceeded, "may hang"},
		{fmt.Errorf("%w: %w", wire.ErrHandshake, context.DeadlineExceeded), "security.protocol"},
		{ClassifyDial(&net.OpError{Op: "dial", Err: os.ErrDeadlineExceeded}), "firewall"},
		{ClassifyDial(syscall.EHOSTUNREACH), "firewall"},
	} {
		if fix := Classify(test.err).Fix.Client; !strings.Contains(fix, test.want) {
			t.Errorf("%v: %q", test.err, fix)
		}
	}
}

func TestReasonOfProtocolErrors(t *testing.T) {
	_, _, corrupt := wire.DecodeResponse(kmsg.NewPtrMetadataRequest(), []byte{1})
	_, tooOld := raftrpc.EncodeRequest(&raft.FetchRequest{}, 12)
	for want, err := range map[string]error{
		"corrupt response: 1 bytes": fmt.Errorf("c1:1: %w: %w", wire.ErrHandshake, corrupt),
		"no Fetch":                  fmt.Errorf("c1:1: %w", wire.UnsupportedError{Reason: "no Fetch"}),
		tooOld.Error():              tooOld,

		"the request was not sent: a string has more than 32767 bytes": fmt.Errorf("c1:1: %w", wire.ErrTooLong),
	} {
		if f := Classify(err); f.Reason != want || !f.Final {
			t.Errorf("%v: %+v", err, *f)
		}
	}
}

// --auto reports each new reason, so a reason must not have the port of a connection.
func TestReasonOfDNSFailure(t *testing.T) {
	err := &net.DNSError{Name: "c1", Err: "read udp 10.0.0.1:40312->10.0.0.2:53: i/o timeout", IsTimeout: true}
	if got := ClassifyDial(err).At("c1:1"); got != "c1:1: the DNS server does not resolve the name" {
		t.Error(got)
	}
}

// The timer of the socket may fire before that of the context. Both mean the same.
func TestHostThatDropsPacketsIsOutOfReach(t *testing.T) {
	for _, cause := range []error{context.DeadlineExceeded, os.ErrDeadlineExceeded, syscall.ETIMEDOUT} {
		if f := ClassifyDial(&net.OpError{Op: "dial", Err: cause}); !f.IsOutOfReach() {
			t.Errorf("%v: %+v", cause, *f)
		}
	}
	if ClassifyDial(syscall.ECONNREFUSED).IsOutOfReach() {
		t.Error("a host that refuses the connection is out of reach")
	}
}

func TestTLSTimeout(t *testing.T) {
	err := classifyAuth(&wire.AuthError{TLS: true, Err: context.DeadlineExceeded})
	if got := err.Error(); got != "TLS: no response in time" {
		t.Error(got)
	}
}
