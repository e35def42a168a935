package security

import (
	"bytes"
	"log/slog"
	"regexp"
	"strings"
	"testing"

	franz "github.com/twmb/franz-go/pkg/sasl/scram"
)

// Whatever a client without a password sends, an unknown name gets the same responses as a user, and at the same step.
func TestUnknownNameFailsAsAWrongPassword(t *testing.T) {
	s := saslServer(t)
	challenge := regexp.MustCompile(`^r=(abc[^,]+),s=[^,]+,i=4096$`)
	for mechanism, proof := range map[string]string{
		"SCRAM-SHA-256": strings.Repeat("A", 43) + "=", "SCRAM-SHA-512": strings.Repeat("A", 86) + "==",
	} {
		for reason, messages := range map[string][]string{
			"a wrong proof":        {"n,,n=NAME,r=abc", "c=biws,r=NONCE,p=" + proof},
			"a short proof":        {"n,,n=NAME,r=abc", "c=biws,r=NONCE,p=AAAA"},
			"another nonce":        {"n,,n=NAME,r=abc", "c=biws,r=x,p=" + proof},
			"no proof":             {"n,,n=NAME,r=abc", "x"},
			"in another's name":    {"n,a=carol,n=NAME,r=abc"},
			"a delegation token":   {"n,,n=NAME,r=abc,tokenauth=true"},
			"with channel binding": {"p=tls-unique,,n=NAME,r=abc"},
		} {
			responses := func(name string) (all string) {
				l, nonce := s.NewAuthenticator(mechanism), ""
				for _, m := range messages {
					response, err := l.Next([]byte(strings.NewReplacer("NAME", name, "NONCE", nonce).Replace(m)))
					if err != nil {
						return all + string(response) + err.Error()
					}
					parts := challenge.FindStringSubmatch(string(response))
					if parts == nil {
						t.Fatalf("%s, %s: %s gets %q", mechanism, reason, name, response)
					}
					nonce = parts[1]
					all += "a challenge, then "
				}
				return all
			}
			if user, unknown := responses("alice"), responses("bob"); user != unknown {
				t.Errorf("%s, %s:\na user gets %s\nan unknown name gets %s", mechanism, reason, user, unknown)
			}
		}
	}
}

func TestLogHasTheCauseOfAFailure(t *testing.T) {
	s := saslServer(t)
	for name, want := range map[string]string{
		"alice": `(wrong password for the user \"alice\")`, "hunter2": "(the client's name has no credential",
	} {
		mechanism := franz.Auth{User: name, Pass: "x"}.AsSha256Mechanism()
		_, err := authenticate(t, s.NewAuthenticator(mechanism.Name()), mechanism)
		var log bytes.Buffer
		slog.New(slog.NewTextHandler(&log, nil)).Warn("failed", "reason", err)
		if !strings.Contains(log.String(), want) || strings.Contains(log.String(), "hunter2") {
			t.Errorf("%s: %s", name, &log)
		}
	}
}
