package nodetest

import (
	"bytes"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/subtle"
	"encoding/base64"
	"fmt"
	"hash"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// SASLUser is the only user and mechanism of a listener with SASL.
type SASLUser struct {
	Mechanism      string
	User, Password string
}

// saslState is the progress of a connection's authentication.
type saslState struct {
	user  *SASLUser
	step  int    // the SaslAuthenticate requests that have succeeded; 2: authenticated
	first string // SCRAM's client-first and server-first messages
	nonce string // the client's nonce, followed by the server's
}

// respond handles the SASL requests. Before the authentication, it returns a nil response for all others but
// ApiVersions, which closes the connection.
func (s *saslState) respond(q kmsg.Request) (response kmsg.Response, handled bool) {
	if s.user == nil {
		return nil, false
	}
	switch q := q.(type) {
	case *kmsg.SASLHandshakeRequest:
		r := kmsg.NewPtrSASLHandshakeResponse()
		r.SupportedMechanisms = []string{s.user.Mechanism}
		if q.Mechanism != s.user.Mechanism {
			r.ErrorCode = kerr.UnsupportedSaslMechanism.Code
		}
		return r, true
	case *kmsg.SASLAuthenticateRequest:
		r := kmsg.NewPtrSASLAuthenticateResponse()
		ok := false
		if s.user.Mechanism == "PLAIN" {
			ok = bytes.Equal(q.SASLAuthBytes, []byte("\x00"+s.user.User+"\x00"+s.user.Password))
			s.step = 2
		} else {
			r.SASLAuthBytes, ok = s.scram(string(q.SASLAuthBytes))
			s.step++
		}
		if !ok {
			r.ErrorCode = kerr.SaslAuthenticationFailed.Code
			r.ErrorMessage = kmsg.StringPtr("Authentication failed: Invalid username or password")
			s.step = 0
		}
		return r, true
	case *kmsg.ApiVersionsRequest:
		return nil, false
	}
	return nil, s.step != 2
}

// scram is the server's side of RFC 5802.
func (s *saslState) scram(message string) ([]byte, bool) {
	newHash, size := sha256.New, sha256.Size
	if s.user.Mechanism == "SCRAM-SHA-512" {
		newHash, size = sha512.New, sha512.Size
	}
	const salt, iterations = "salt", 4096
	if s.step == 0 {
		bare, ok := strings.CutPrefix(message, "n,,")
		user, rest, _ := strings.Cut(strings.TrimPrefix(bare, "n="), ",")
		nonce, _, _ := strings.Cut(strings.TrimPrefix(rest, "r="), ",")
		s.nonce = nonce + "server"
		encoded := base64.StdEncoding.EncodeToString([]byte(salt))
		s.first = bare + "," + fmt.Sprintf("r=%s,s=%s,i=%d", s.nonce, encoded, iterations)
		return []byte(s.first[len(bare)+1:]), ok && user == s.user.User
	}
	salted, err := pbkdf2.Key(newHash, s.user.Password, []byte(salt), iterations, size)
	if err != nil {
		return nil, false
	}
	sum := func(key []byte, text string) []byte {
		h := hmac.New(func() hash.Hash { return newHash() }, key)
		h.Write([]byte(text))
		return h.Sum(nil)
	}
	clientKey := sum(salted, "Client Key")
	h := newHash()
	h.Write(clientKey)
	text := s.first + ",c=biws,r=" + s.nonce
	proof := make([]byte, size)
	subtle.XORBytes(proof, clientKey, sum(h.Sum(nil), text))
	want := "c=biws,r=" + s.nonce + ",p=" + base64.StdEncoding.EncodeToString(proof)
	verifier := sum(sum(salted, "Server Key"), text)
	return []byte("v=" + base64.StdEncoding.EncodeToString(verifier)), message == want
}
