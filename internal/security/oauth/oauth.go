// Package oauth is the client's side of SASL OAUTHBEARER (RFC 7628, KIP-255), with the sources of tokens that Kafka's
// own handlers have (KIP-768, KIP-1139):
//
//	Static      a token in the settings
//	File        a token in a file, which is read again for each connection
//	Unsecured   a token without a signature, for development
//	Server      a token from a token server, which all connections share until shortly before it expires
//
// The client does not validate a token: the node does.
//
// Errors about tokens are *issuer.Error. No error contains a token or a secret.
package oauth

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/textfile"
	"kstorage/internal/security/issuer"
)

// Source returns a token. It is safe for concurrent use.
type Source func(ctx context.Context) (string, error)

// Static returns a source of one token.
func Static(token string) Source {
	return func(context.Context) (string, error) { return token, nil }
}

// File returns a source that reads a file. what names its content in errors.
func File(what, path string) Source {
	return func(context.Context) (string, error) {
		text, err := textfile.Read(path)
		if err != nil {
			return "", &issuer.Error{
				What: fmt.Sprintf("cannot read the %s %s: %s", what, path, disk.Reason(err)),
				Fix:  textfile.Fix(err, "name a file that this user may read"),
			}
		}
		token := strings.TrimSpace(string(text))
		if !IsToken(token) {
			return "", &issuer.Error{
				What:      fmt.Sprintf("the file %s has no %s, or has other text too", path, what),
				Fix:       "write only the " + what + " into it, without JSON or quotes",
				Temporary: token == "", // another program may be replacing it
			}
		}
		return token, nil
	}
}

const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

// IsToken reports whether text has the syntax of a bearer token (RFC 6750).
func IsToken(text string) bool {
	text = strings.TrimRight(text, "=")
	return text != "" && strings.Trim(text, letters+"0123456789-._~+/") == ""
}

// IsExtension reports whether a name and a value have the syntax of a SASL extension (KIP-342).
func IsExtension(name, value string) bool {
	validName := name != "" && name != "auth" && strings.Trim(name, letters) == ""
	invalid := func(r rune) bool { return r > '~' || (r < ' ' && !strings.ContainsRune("\t\r\n", r)) }
	return validName && value != "" && !strings.ContainsFunc(value, invalid)
}

// Mechanism returns OAUTHBEARER with the tokens of a source. The extensions must pass IsExtension.
func Mechanism(source Source, extensions map[string]string) sasl.Mechanism {
	return mechanism(func(ctx context.Context) (oauth.Auth, error) {
		token, err := source(ctx)
		return oauth.Auth{Token: token, Extensions: extensions}, err
	})
}

type mechanism func(context.Context) (oauth.Auth, error)

func (mechanism) Name() string { return "OAUTHBEARER" }

func (m mechanism) Authenticate(ctx context.Context, addr string) (sasl.Session, []byte, error) {
	auth, err := m(ctx)
	if err != nil {
		return nil, nil, err
	}
	exchange, first, err := auth.AsMechanism().Authenticate(ctx, addr)
	return session{exchange, readClaims(auth.Token)}, first, err
}

// session is an exchange that knows the claims of its token.
type session struct {
	sasl.Session
	claims claims
}

// ExplainRejection returns what the node has rejected, and the fix. Kafka sends only "invalid_token".
func (s session) ExplainRejection() (what, fix string) {
	c := s.claims
	switch {
	case c.Expiry == 0:
		return "the token is not a JWT with an expiry", "check that the listener accepts the tokens of this source"
	case c.end().Before(time.Now()):
		return "the token has expired at " + c.end().UTC().Format(time.RFC3339),
			"get a new token, and check the clocks of this host and the token server"
	case !c.signed:
		return "the token is unsecured",
			"for a token from a token server, set sasl.login.callback.handler.class and sasl.oauthbearer.token.endpoint.url"
	}
	return fmt.Sprintf("the token has the audience %q and the issuer %q", c.audience(), c.Issuer),
		"compare them with the listener's sasl.oauthbearer.expected.audience and sasl.oauthbearer.expected.issuer\n" +
			"the log of the node has the reason"
}
