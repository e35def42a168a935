package client

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/textfile"
)

// withoutUsers returns a controller that refuses every SASL user.
func withoutUsers(t *testing.T) server {
	apis := []int16{int16(kmsg.ApiVersions), int16(kmsg.SASLHandshake), int16(kmsg.SASLAuthenticate)}
	return speaks(t, apis, func(q kmsg.Request) (kmsg.Response, error) {
		r := q.ResponseKind()
		if refusal, ok := r.(*kmsg.SASLAuthenticateResponse); ok {
			refusal.ErrorCode = kerr.SaslAuthenticationFailed.Code
		}
		return r, nil
	})
}

func saslSettings(t *testing.T, mechanism, module string) Settings {
	file := filepath.Join(t.TempDir(), "client.properties")
	text := "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=" + mechanism +
		"\nsasl.jaas.config=org.apache.kafka.common.security." + module + ` required username="u" password="p";`
	writeErr := os.WriteFile(file, []byte(text), 0o600)
	settings, _, readErr := ReadSettings(file, textfile.ReadRaw)
	if err := errors.Join(writeErr, readErr); err != nil {
		t.Fatal(err)
	}
	return settings
}

func TestRefusedUserIsAwaited(t *testing.T) {
	for _, test := range []struct {
		reason            string
		mechanism, module string
		waits, accepted   bool
		want              retryLimit
	}{
		{"another node knows the user", "SCRAM-SHA-512", "scram.ScramLoginModule", true, true, untilTimeout},
		{"the password may be wrong", "SCRAM-SHA-512", "scram.ScramLoginModule", true, false, noRetry},
		{"the command does not wait", "SCRAM-SHA-512", "scram.ScramLoginModule", false, true, noRetry},
		{"the users are in a file", "PLAIN", "plain.PlainLoginModule", true, true, noRetry},
	} {
		settings := saslSettings(t, test.mechanism, test.module)
		synctest.Test(t, func(t *testing.T) {
			k := newTalk(t, network{"c2:1": withoutUsers(t)}, "c2:1", true)
			k.options.Settings = settings
			k.options.FullTimeout = test.waits
			k.discovery.accepted = test.accepted
			_, atBootstrap := k.discovery.find(t.Context())
			asked := Node{Address: "c1:1", cluster: clusterOf(2)}
			_, atLeader := k.discovery.reach(t.Context(), asked.other(2, "c2:1"))
			for _, err := range []error{atBootstrap, atLeader} {
				if !errors.Is(err, kerr.SaslAuthenticationFailed) || k.policy(task{}).limit(err) != test.want {
					t.Errorf("%s: limit %d: %v", test.reason, k.policy(task{}).limit(err), err)
				}
			}
		})
	}
}
