package client

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/problem"
)

// The client does not continue with a server that does not know the password either.
func TestServerProvesItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newTalk(t, network{"c1:1": speaks(t, quorumAPIs, func(q kmsg.Request) (kmsg.Response, error) {
			switch q := q.(type) {
			case *kmsg.SASLHandshakeRequest:
				return kmsg.NewPtrSASLHandshakeResponse(), nil
			case *kmsg.SASLAuthenticateRequest:
				r := kmsg.NewPtrSASLAuthenticateResponse()
				r.SASLAuthBytes = []byte("v=AAAA")
				if _, nonce, first := bytes.Cut(q.SASLAuthBytes, []byte("n,,n=alice,r=")); first {
					r.SASLAuthBytes = append(append([]byte("r="), nonce...), "x,s=c2FsdA==,i=4096"...)
				}
				return r, nil
			}
			t.Errorf("it goes on with %T", q)
			return nil, errClosed
		})}, "c1:1", true)
		secured, _, err := parseSettings("f", []byte("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\n"+
			`sasl.jaas.config=ScramLoginModule required username="alice" password="geheim";`))
		if err != nil {
			t.Fatal(err)
		}
		k.options.Settings.Security = secured.Security
		_, err = k.Quorum().Describe(t.Context())
		var p *problem.Problem
		if !errors.As(err, &p) || !strings.Contains(p.Where, "c1:1: SASL: server signature mismatch") {
			t.Errorf("%v", err)
		}
	})
}
