package kerberos

import (
	"bytes"
	"testing"

	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/types"
)

// Only a node that could decrypt the ticket has the session key.
func TestNodeMustHaveSessionKey(t *testing.T) {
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
		"the session key":       {offer(key(1), 7), true},
		"another key":           {offer(key(2), 7), false},
		"only a security layer": {offer(key(1), 4), false},
		"nothing":               {nil, false},
	} {
		s := session{ticket: &ticket{key: key(1)}}
		done, token, err := s.Challenge(test.challenge)
		if done != test.accepted || (token != nil) != test.accepted || (err == nil) != test.accepted {
			t.Errorf("%s: %t, %x, %v", name, done, token, err)
		}
	}
}
