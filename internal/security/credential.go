package security

import (
	"bytes"
	"crypto/hmac"
	"slices"

	"github.com/xdg-go/scram"
)

// Users finds the credential of a user for a mechanism of SCRAM. It is for concurrent use.
type Users func(mechanism, user string) (Credential, bool)

// Credential is what a server knows of a password.
type Credential struct {
	Salt, StoredKey, ServerKey []byte
	Iterations                 int
	// Provisional is set while the node does not know whether the credential is the committed one. It is closed when
	// another lookup may tell more.
	Provisional <-chan struct{}
}

var scramHashes = map[string]scram.HashGeneratorFcn{"SCRAM-SHA-256": scram.SHA256, "SCRAM-SHA-512": scram.SHA512}

// HasSCRAM reports whether clients can authenticate with SCRAM.
func (s *Server) HasSCRAM() bool {
	return slices.ContainsFunc(s.Mechanisms(), func(name string) bool { return scramHashes[name] != nil })
}

// Confirm checks a finished authentication whose credential was provisional. valid is false if the credential is gone.
// Otherwise provisional is that of Credential. It is for concurrent use.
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
