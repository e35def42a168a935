package kerberos

import (
	"bytes"
	"testing"

	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/asnAppTag"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/types"
)

// Only a node that could decrypt the ticket has the subkey.
func TestNodeMustHaveSubkey(t *testing.T) {
	key := func(b byte) types.EncryptionKey {
		return types.EncryptionKey{KeyType: aesTypes[0], KeyValue: bytes.Repeat([]byte{b}, 32)}
	}
	offer := func(key types.EncryptionKey, layers byte) []byte {
		token := gssapi.WrapToken{Flags: 1, EC: 12, Payload: []byte{layers, 1, 0, 0}}
		token.SetCheckSum(key, keyusage.GSSAPI_ACCEPTOR_SEAL)
		encoded, _ := token.Marshal()
		return encoded
	}
	for name, test := range map[string]struct {
		challenge []byte
		accepted  bool
	}{
		"the subkey":            {offer(key(1), 7), true},
		"the session key":       {offer(key(2), 7), false},
		"only a security layer": {offer(key(1), 4), false},
		"nothing":               {nil, false},
	} {
		s := session{ticket: &ticket{key: key(2)}, subkey: key(1)}
		done, token, err := s.Challenge(test.challenge)
		if done != test.accepted || (token != nil) != test.accepted || (err == nil) != test.accepted {
			t.Errorf("%s: %t, %x, %v", name, done, token, err)
		}
	}
}

// The proof that a node has given on one connection is worthless on the next.
func TestProofCannotBeReplayed(t *testing.T) {
	k, err := readKeytab("testdata/alice.keytab", alice, aesTypes)
	if err != nil {
		t.Fatal(err)
	}
	c := newKeytabClient("alice")
	c.transport.dial = scriptedKDC{t, k.all[0].EncryptionKey, func(kdcRequest, *issue) {}}.dial
	connect := func() *session {
		s, _, err := c.Authenticate(t.Context(), "node:1")
		if err != nil {
			t.Fatal(err)
		}
		return s.(*session)
	}
	first := connect()
	offer := gssapi.WrapToken{Flags: 1, EC: 12, Payload: []byte{noSecurityLayer, 1, 0, 0}}
	offer.SetCheckSum(first.subkey, keyusage.GSSAPI_ACCEPTOR_SEAL)
	proof, _ := offer.Marshal()
	if _, _, err := first.Challenge(proof); err != nil {
		t.Errorf("on its own connection: %v", err)
	}
	if _, _, err := connect().Challenge(proof); err == nil {
		t.Error("another connection accepts the proof")
	}
}

func TestRejectedTicketInRC4(t *testing.T) {
	for kind, want := range map[int32]string{etypeID.RC4_HMAC: "msDS-SupportedEncryptionTypes", aesTypes[0]: "klist -k"} {
		sealed, err := marshal(asnAppTag.Ticket, sealedTicket{Server: alice.name, Secret: types.EncryptedData{EType: kind}})
		if err != nil {
			t.Fatal(err)
		}
		_, fix := (&session{ticket: &ticket{sealed: sealed}}).ExplainRejection()
		requireOutcome(t, fix, want)
	}
}
