package security

import (
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/xdg-go/scram"
)

// Authenticator is the server's side of a client's login with SASL.
type Authenticator struct {
	// Reauthenticating is set for a client that had logged in before on its connection. Only the texts of errors differ.
	Reauthenticating bool

	mechanism string
	exchange  exchange
	user      string // "": not done

	users      Users
	credential Credential // what users returned
}

// exchange is a login with one mechanism.
type exchange interface {
	// next takes a message of the client. user is "" until the client has proved who it is.
	next(token []byte) (challenge []byte, user string, err error)
}

// clientError is an error with a text for the client. All others are about invalid credentials, and the client does not
// learn more.
type clientError string

func (r clientError) Error() string { return string(r) }

// Next takes a message of the client and returns the answer. After an error the login is over. The text of the error is
// Kafka's, for the client.
func (l *Authenticator) Next(token []byte) (challenge []byte, err error) {
	challenge, l.user, err = l.exchange.next(token)
	var text clientError
	if err != nil && !errors.As(err, &text) {
		during := "authentication"
		if l.Reauthenticating {
			during = "re-authentication"
		}
		err = clientError(fmt.Sprintf("Authentication failed during %s due to invalid credentials with SASL mechanism %s",
			during, l.mechanism))
	}
	return challenge, err
}

// Principal returns who has logged in. done is false until then.
func (l *Authenticator) Principal() (p Principal, done bool) {
	return Principal{"User", l.user}, l.user != ""
}

// passwords are the hashes of the users' passwords for PLAIN.
type passwords map[string][sha256.Size]byte

// readPasswords returns the users of the modules for PLAIN: user_NAME="PASSWORD". The first module counts.
func readPasswords(modules []loginModule) passwords {
	all := passwords{}
	for _, m := range slices.Backward(modules) {
		for key, password := range m.Options {
			if user, ok := strings.CutPrefix(key, "user_"); ok && m.isPlain() {
				all[user] = sha256.Sum256([]byte(password))
			}
		}
	}
	return all
}

// next takes the only message of PLAIN (RFC 4616):
//
//	[authorization id] NUL user NUL password
func (all passwords) next(token []byte) (challenge []byte, user string, err error) {
	parts := strings.SplitN(string(token), "\x00", 4)
	if len(parts) != 3 {
		return nil, "", clientError(fmt.Sprintf("Invalid SASL/PLAIN response: expected 3 tokens, got %d", len(parts)))
	}
	authorized, user, password := parts[0], parts[1], parts[2]
	want, known := all[user]
	given := sha256.Sum256([]byte(password))
	equal := subtle.ConstantTimeCompare(given[:], want[:]) == 1
	switch {
	case user == "":
		return nil, "", clientError("Authentication failed: username not specified")
	case password == "":
		return nil, "", clientError("Authentication failed: password not specified")
	case !equal || !known:
		return nil, "", clientError("Authentication failed: Invalid username or password")
	case authorized != "" && authorized != user:
		return nil, "", errOtherUser
	}
	return []byte{}, user, nil
}

const errOtherUser = clientError(
	"Authentication failed: Client requested an authorization id that is different from username")

// conversation is a login with SCRAM (RFC 5802).
type conversation struct{ *scram.ServerConversation }

func (l *Authenticator) newConversation(hash scram.HashGeneratorFcn) conversation {
	server, err := hash.NewServer(func(user string) (scram.StoredCredentials, error) {
		c, ok := l.users(l.mechanism, user)
		if !ok {
			return scram.StoredCredentials{}, errors.New("no such user")
		}
		l.credential = c
		return scram.StoredCredentials{
			KeyFactors: scram.KeyFactors{Salt: string(c.Salt), Iters: c.Iterations},
			StoredKey:  c.StoredKey,
			ServerKey:  c.ServerKey,
		}, nil
	})
	if err != nil {
		panic("security: " + err.Error()) // it has no reason to fail
	}
	return conversation{server.NewConversation()}
}

func (c conversation) next(token []byte) (challenge []byte, user string, err error) {
	// The password is then that of a delegation token, and the user is its id. There are no such tokens here.
	if usesDelegationToken(string(token)) {
		return nil, "", errors.New("delegation tokens are not supported")
	}
	text, err := c.Step(string(token))
	switch {
	case err != nil:
		return nil, "", err
	case c.AuthzID() != "" && c.AuthzID() != c.Username():
		return nil, "", errOtherUser
	case c.Valid():
		user = c.Username()
	}
	return []byte(text), user, nil
}

// usesDelegationToken reports whether a message has Kafka's extension tokenauth=true.
func usesDelegationToken(message string) bool {
	for part := range strings.SplitSeq(message, ",") {
		if name, value, _ := strings.Cut(part, "="); name == "tokenauth" && strings.EqualFold(value, "true") {
			return true
		}
	}
	return false
}
