package security

import (
	"bytes"
	"crypto/hmac"
	"slices"

	"github.com/xdg-go/scram"
)

// Users looks up a user's credential for a SCRAM mechanism. It is safe for concurrent use.
//
// If there is none, it returns false, with the result of Decoy for its users. For the zero Credential, a listener sends
// a decoy that looks like a credential from Kafka's tools.
type Users func(mechanism, user string) (Credential, bool)

// Credential is what a server stores of a SCRAM password.
type Credential struct {
	Salt, StoredKey, ServerKey []byte
	Iterations                 int
	// Provisional is set while the node does not know whether the credential is the committed one. It is closed when
	// another lookup may have a different result.
	Provisional <-chan struct{}
}

var scramHashes = map[string]scram.HashGeneratorFcn{"SCRAM-SHA-256": scram.SHA256, "SCRAM-SHA-512": scram.SHA512}

// HasSCRAM reports whether clients can authenticate with SCRAM.
func (s *Server) HasSCRAM() bool {
	return slices.ContainsFunc(s.Mechanisms(), func(name string) bool { return scramHashes[name] != nil })
}

// Confirm looks up a provisional credential again, after a successful authentication. valid is false if the credential
// was changed or deleted. provisional is the current Credential.Provisional. Confirm is safe for concurrent use.
func (l *Authenticator) Confirm() (provisional <-chan struct{}, valid bool) {
	if l.credential.Provisional == nil {
		return nil, true
	}
	current, ok := l.users(l.mechanism, l.user)
	return current.Provisional, ok && bytes.Equal(current.StoredKey, l.credential.StoredKey)
}

// AuthenticatesWith reports whether a SCRAM credential is that of the client's own user and password.
func (c *Client) AuthenticatesWith(mechanism, user string, credential Credential) bool {
	if c.Mechanism() == nil || c.mechanism.Name() != mechanism || c.user != user {
		return false
	}
	own, err := scramHashes[mechanism].NewClientUnprepped(user, c.password(), "")
	if err != nil {
		return false
	}
	factors := scram.KeyFactors{Salt: string(credential.Salt), Iters: credential.Iterations}
	keys, err := own.GetStoredCredentialsWithError(factors)
	return err == nil && hmac.Equal(keys.StoredKey, credential.StoredKey)
}
