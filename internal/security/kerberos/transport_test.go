package kerberos

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jcmturner/gofork/encoding/asn1"
	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/types"

	"kstorage/internal/security/issuer"
)

// servers has the bytes that each route responds with. One with "" hangs, and one that is missing refuses.
type servers map[route]string

func (s servers) dial(_ context.Context, network, address string) (net.Conn, error) {
	response, ok := s[route{network, address}]
	if !ok {
		return nil, &net.OpError{Op: "dial", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	}
	client, server := net.Pipe()
	go func() {
		server.Read(make([]byte, 1<<16))
		if response != "" {
			io.WriteString(server, response)
		}
		io.Copy(io.Discard, server)
	}()
	return client, nil
}

func framed(response string) string {
	return string(binary.BigEndian.AppendUint32(nil, uint32(len(response)))) + response
}

func refusal(t testing.TB, code int32) string {
	e := kdcError{Code: code, ServerTime: time.Unix(0, 0).UTC(), Realm: alice.realm, Server: alice.name}
	encoded, err := marshal(msgtype.KRB_ERROR, e)
	if err != nil {
		t.Fatal(err)
	}
	return string(encoded)
}

func TestTransport(t *testing.T) {
	tcpA, udpA, tcpB := route{"tcp", "a"}, route{"udp", "a"}, route{"tcp", "b"}
	for name, test := range map[string]struct {
		servers     servers
		want        string
		first, next time.Duration // that two requests take
	}{
		"only UDP":        {servers{udpA: "ticket"}, "ticket", 0, 0},
		"the first hangs": {servers{tcpA: "", udpA: "", tcpB: framed("ticket")}, "ticket", 2 * attemptDelay, 0},
		"too big for UDP": {servers{udpA: refusal(t, errorcode.KRB_ERR_RESPONSE_TOO_BIG), tcpB: framed("ticket")},
			"ticket", 0, 0},
		"another protocol": {servers{tcpA: "HTTP/1.1 400"}, "(a: it is not a KDC", 0, 0},
		"none": {servers{tcpA: ""}, "no KDC responds (a: no response in time; b: connection refused)",
			attemptTimeout, attemptTimeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			kdc := transport{dial: test.servers.dial}
			for _, want := range []time.Duration{test.first, test.next} {
				start := time.Now()
				response, err := kdc.send([]string{"a", "b"}, []byte("request"), overlapping)
				requireOutcome(t, outcome(string(response), err), test.want)
				if took := time.Since(start); took != want || errors.Is(err, syscall.ECONNREFUSED) {
					t.Errorf("%s: %#v after %v, want %v", name, err, took, want)
				}
			}
		})
	}
}

// The client looks up the node's name after it has got its TGT.
func TestPendingNamesWhatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		kdc := transport{dial: servers{{"tcp", "a"}: ""}.dial}
		go kdc.send([]string{"a"}, []byte("request"), overlapping)
		synctest.Wait()
		requireOutcome(t, kdc.pending().What, "no KDC responds in time (a)")
		time.Sleep(2 * attemptTimeout)
		requireOutcome(t, kdc.pending().What, "DNS")
	})
}

// FuzzKDC responds to every request of a client with the same bytes.
func FuzzKDC(f *testing.F) {
	for _, code := range []int32{errorcode.KDC_ERR_PREAUTH_REQUIRED, errorcode.KRB_AP_ERR_SKEW, 1000} {
		f.Add(refusal(f, code))
	}
	short := kdcResponse{
		Client: alice.name,
		Ticket: asn1.RawValue{Class: asn1.ClassContextSpecific, Tag: 5, IsCompound: true, Bytes: []byte{5, 0}},
		Secret: types.EncryptedData{EType: aesTypes[0], Cipher: []byte{1}}, // gokrb5 panics when it decrypts this
	}
	encoded, err := marshal(msgtype.KRB_AS_REP, short)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(string(encoded))
	f.Fuzz(func(t *testing.T, response string) {
		c := New(Config{
			Service: "kafka", Principal: "alice", UseKeytab: true, Keytab: "testdata/alice.keytab",
			Profile: "testdata/none", Realm: "KAFKA.TEST", KDCs: []string{"kdc"}, Resolver: hosts{},
		})
		c.transport.dial = servers{{"tcp", "kdc:88"}: framed(response)}.dial
		if _, _, err := c.Authenticate(t.Context(), "node:1"); !errors.As(err, new(*issuer.Error)) {
			t.Errorf("%#v", err)
		}
	})
}
