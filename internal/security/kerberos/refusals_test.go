package kerberos

import (
	"context"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
)

func newKeytabClient(name string) *Client {
	return New(Config{
		Service: "kafka", Principal: name, UseKeytab: true, Keytab: "testdata/alice.keytab",
		Profile: "testdata/none", Realm: alice.realm, KDCs: []string{"one", "two", "three"}, Resolver: hosts{},
	})
}

// A KDC counts each wrong proof towards the lockout of the account.
func TestOutdatedKeyIsTriedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var proofs atomic.Int32
		c := newKeytabClient("alice")
		c.transport.dial = func(_ context.Context, network, _ string) (net.Conn, error) {
			client, server := net.Pipe()
			go func() {
				buffer := make([]byte, 1<<16)
				size, _ := server.Read(buffer)
				request, frame := buffer[:size], func(response string) string { return response }
				if network == "tcp" {
					request, frame = request[4:], framed
				}
				code := errorcode.KDC_ERR_PREAUTH_REQUIRED
				if q, _ := unmarshal[kdcRequest](request, msgtype.KRB_AS_REQ); q.Proof != nil {
					proofs.Add(1)
					code = errorcode.KDC_ERR_PREAUTH_FAILED
				}
				time.Sleep(10 * attemptDelay)
				io.WriteString(server, frame(refusal(t, code)))
			}()
			return client, nil
		}
		for range 3 {
			requireOutcome(t, outcome(c.tgt.Get(t.Context())), "is outdated")
			time.Sleep(time.Hour)
		}
		if proofs.Load() != 1 {
			t.Errorf("the KDCs got %d proofs", proofs.Load())
		}
	})
}

func TestCaseOfPrincipal(t *testing.T) {
	capitals := parsePrincipal("ALICE@KAFKA.TEST")
	k, err := readKeytab("testdata/alice.keytab", capitals, aesTypes)
	if err != nil || len(k.all) != 3 || !k.owner.equal(capitals) {
		t.Errorf("the keytab: %v", err)
	}
	if tgt, err := readCache("testdata/alice.cache", capitals); err != nil || !tgt.client.equal(alice) {
		t.Errorf("the ticket cache: %v", err)
	}
	_, err = newKeytabClient("alice@kafka.test").tgt.Get(t.Context())
	requireOutcome(t, outcome("", err), "usually in capitals: replace kafka.test with KAFKA.TEST")
	if got := outcome(newKeytabClient("bob").tgt.Get(t.Context())); strings.Contains(got, "capitals") {
		t.Error(got)
	}
}

func TestTextOfKDC(t *testing.T) {
	err := explain(kdcError{Code: errorcode.KDC_ERR_POLICY, Text: "outside of\nlogon hours\x00"}, alice, alice)
	requireOutcome(t, err.Error(), `; the KDC says "outside of logon hours"`)
}
