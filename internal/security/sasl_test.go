package security

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	franz "github.com/twmb/franz-go/pkg/sasl/scram"
	"github.com/xdg-go/scram"
)

const (
	scramLine = "=org.apache.kafka.common.security.scram.ScramLoginModule required;"
	plainLine = "plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required " +
		`username="admin" password="x" user_alice="geheim" user_b=" = ," user_empty="";`
)

// aliceOnly has the user alice with the password geheim.
func aliceOnly(t testing.TB) Users {
	t.Helper()
	all := map[string]Credential{}
	for mechanism, hash := range map[string]scram.HashGeneratorFcn{
		"SCRAM-SHA-256": scram.SHA256, "SCRAM-SHA-512": scram.SHA512} {
		client, err := hash.NewClient("alice", "geheim", "")
		if err != nil {
			t.Fatal(err)
		}
		c, err := client.GetStoredCredentialsWithError(scram.KeyFactors{Salt: "salt", Iters: 4096})
		if err != nil {
			t.Fatal(err)
		}
		all[mechanism] = Credential{[]byte(c.Salt), c.StoredKey, c.ServerKey, c.Iters, nil}
	}
	return func(mechanism, user string) (Credential, bool) {
		c, ok := all[mechanism]
		return c, ok && user == "alice"
	}
}

func saslServer(t testing.TB) *Server {
	t.Helper()
	return newServer(t, "SASL_PLAINTEXT", aliceOnly(t), "sasl.enabled.mechanisms=PLAIN, SCRAM-SHA-256,SCRAM-SHA-512,PLAIN",
		plainLine, "scram-sha-256.sasl.jaas.config"+scramLine, "scram-sha-512.sasl.jaas.config"+scramLine,
		"connections.max.reauth.ms=1000", "plain.connections.max.reauth.ms=0", "sasl.server.max.receive.size=99")
}

func TestSASLSettings(t *testing.T) {
	s := saslServer(t)
	if got := strings.Join(s.Mechanisms(), " "); got != "PLAIN SCRAM-SHA-256 SCRAM-SHA-512" {
		t.Error(got)
	}
	if s.SessionLifetime("PLAIN") != 0 || s.SessionLifetime("SCRAM-SHA-256") != time.Second || s.MaxReceiveBytes() != 99 ||
		s.FailureDelay() != 100*time.Millisecond || s.TLS() != nil {
		t.Errorf("%+v", s)
	}
}

// authenticate lets a client talk with the server until one of them is done.
func authenticate(t testing.TB, l *Authenticator, mechanism sasl.Mechanism) (user string, err error) {
	t.Helper()
	session, message, err := mechanism.Authenticate(context.Background(), "host")
	for done := false; err == nil && !done; {
		var challenge []byte
		challenge, err = l.Next(message)
		if err == nil {
			done, message, err = session.Challenge(challenge)
		}
	}
	if p, done := l.Principal(); done {
		return p.String(), err
	}
	return "", err
}

// franz-go's clients authenticate. The error messages are those of Kafka 4.4.0.
func TestAuthenticator(t *testing.T) {
	const invalid = "Authentication failed during authentication due to invalid credentials with SASL mechanism "
	s := saslServer(t)
	for reason, test := range map[string]struct {
		mechanism sasl.Mechanism
		want, err string
	}{
		"PLAIN":            {plain.Auth{User: "alice", Pass: "geheim"}.AsMechanism(), "User:alice", ""},
		"SCRAM-SHA-256":    {franz.Auth{User: "alice", Pass: "geheim"}.AsSha256Mechanism(), "User:alice", ""},
		"SCRAM-SHA-512":    {franz.Auth{User: "alice", Pass: "geheim"}.AsSha512Mechanism(), "User:alice", ""},
		"PLAIN as oneself": {plain.Auth{Zid: "alice", User: "alice", Pass: "geheim"}.AsMechanism(), "User:alice", ""},
		"SCRAM as oneself": {franz.Auth{Zid: "alice", User: "alice", Pass: "geheim"}.AsSha256Mechanism(), "User:alice", ""},
		"PLAIN, blanks":    {plain.Auth{User: "b", Pass: " = ,"}.AsMechanism(), "User:b", ""},
		"PLAIN, another password": {plain.Auth{User: "alice", Pass: "x"}.AsMechanism(), "",
			"Authentication failed: Invalid username or password"},
		"PLAIN, an unknown user": {plain.Auth{User: "c", Pass: "x"}.AsMechanism(), "",
			"Authentication failed: Invalid username or password"},
		"PLAIN, the node's own name": {plain.Auth{User: "admin", Pass: "x"}.AsMechanism(), "",
			"Authentication failed: Invalid username or password"},
		"PLAIN as another": {plain.Auth{Zid: "b", User: "alice", Pass: "geheim"}.AsMechanism(), "",
			"Authentication failed: Client requested an authorization id that is different from username"},
		"SCRAM, another password": {franz.Auth{User: "alice", Pass: "x"}.AsSha256Mechanism(), "",
			invalid + "SCRAM-SHA-256"},
		"SCRAM, an unknown user": {franz.Auth{User: "b", Pass: "geheim"}.AsSha512Mechanism(), "",
			invalid + "SCRAM-SHA-512"},
		"SCRAM as another": {franz.Auth{Zid: "b", User: "alice", Pass: "geheim"}.AsSha256Mechanism(), "",
			"Authentication failed: Client requested an authorization id that is different from username"},
		"a delegation token": {franz.Auth{User: "alice", Pass: "geheim", IsToken: true}.AsSha256Mechanism(), "",
			invalid + "SCRAM-SHA-256"},
	} {
		user, err := authenticate(t, s.NewAuthenticator(test.mechanism.Name()), test.mechanism)
		if user != test.want || (err != nil) != (test.err != "") || (err != nil && err.Error() != test.err) {
			t.Errorf("%s: %q, %v", reason, user, err)
		}
	}
	again := s.NewAuthenticator("SCRAM-SHA-256")
	again.Reauthenticating = true
	if _, err := again.Next([]byte("x")); err == nil || !strings.Contains(err.Error(), "during re-authentication") {
		t.Error(err)
	}
}

func TestPlainMessages(t *testing.T) {
	s := saslServer(t)
	for message, want := range map[string]string{
		"":                                "Invalid SASL/PLAIN response: expected 3 tokens, got 1",
		"alice\x00geheim":                 "Invalid SASL/PLAIN response: expected 3 tokens, got 2",
		"\x00alice\x00geheim\x00":         "Invalid SASL/PLAIN response: expected 3 tokens, got 4",
		"\x00alice\x00geheim\x00\x00\x00": "Invalid SASL/PLAIN response: expected 3 tokens, got 4",
		"\x00\x00x":                       "Authentication failed: username not specified",
		"\x00empty\x00":                   "Authentication failed: password not specified",
	} {
		l := s.NewAuthenticator("PLAIN")
		_, err := l.Next([]byte(message))
		if _, done := l.Principal(); err == nil || err.Error() != want || done {
			t.Errorf("%q: %v", message, err)
		}
	}
}

// FuzzAuthenticator sends two messages with each mechanism. Authentication never succeeds without a password.
func FuzzAuthenticator(f *testing.F) {
	f.Add([]byte("\x00alice\x00x"), []byte(""))
	f.Add([]byte("n,,n=alice,r=abc"), []byte("c=biws,r=abc,p=AAAA"))
	f.Add([]byte("n,a=alice,n=al=3Dice,r=abc,tokenauth=true"), []byte("c=biws,r=,p="))
	f.Add([]byte("p=tls-unique,,n=alice,r=abc"), []byte("c=,r=,p=,"))
	s := saslServer(f)
	f.Fuzz(func(t *testing.T, first, second []byte) {
		for _, mechanism := range s.Mechanisms() {
			l := s.NewAuthenticator(mechanism)
			for _, message := range [][]byte{first, second} {
				challenge, err := l.Next(message)
				if len(challenge) > 2*len(message)+200 {
					t.Errorf("%s: %d bytes for %d", mechanism, len(challenge), len(message))
				}
				knows := strings.Contains(string(message), "geheim") || strings.Contains(string(message), " = ,")
				if p, done := l.Principal(); done && !knows {
					t.Fatalf("%s let in %v", mechanism, p)
				}
				if err != nil {
					break
				}
			}
		}
	})
}

func BenchmarkSCRAM(b *testing.B) {
	s := saslServer(b)
	client, err := scram.SHA512.NewClient("alice", "geheim", "") // it keeps the derived keys
	if err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		l, c := s.NewAuthenticator("SCRAM-SHA-512"), client.NewConversation()
		var challenge []byte
		for !c.Done() {
			message, err := c.Step(string(challenge))
			if err == nil && !c.Done() {
				challenge, err = l.Next([]byte(message))
			}
			if err != nil {
				b.Fatal(err)
			}
		}
	}
}
