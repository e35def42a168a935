package node

import (
	"encoding/base64"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/format"
	"kstorage/internal/kraft/wire"
)

// challenge returns the salt and the iterations that a client gets for a name.
func (c *securedController) challenge(name string) (salt, iterations string) {
	c.t.Helper()
	conn, err := c.dial(c.t.Context(), c.address)
	if err != nil {
		c.t.Fatal(err)
	}
	defer conn.Close()
	var response kmsg.Response
	for _, q := range []kmsg.Request{
		&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: scram256},
		&kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: []byte("n,,n=" + name + ",r=abc")},
	} {
		conn.Write(wire.AppendRequest(nil, q, wire.Self{}, 0))
		frame, err := wire.ReadFrame(conn, wire.MaxFrame, nil)
		if err == nil {
			response, _, err = wire.DecodeResponse(q, frame)
		}
		if err != nil {
			c.t.Fatal(err)
		}
	}
	r := response.(*kmsg.SASLAuthenticateResponse)
	fields := strings.Split(string(r.SASLAuthBytes), ",")
	if len(fields) != 3 {
		c.t.Fatalf("%s gets no challenge, but the error code %d", name, r.ErrorCode)
	}
	decoded, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(fields[1], "s="))
	if err != nil {
		c.t.Fatal(err)
	}
	return string(decoded), fields[2]
}

func TestChallengeOfAnUnknownName(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		pair := newSecuredPair(t, scramCase("node", "secret"))
		first, second := pair[0], pair[1]
		first.format(func(o *format.Options) {
			o.Standalone = true
			o.Scram = []format.ScramArgument{
				format.NewScramArgument(scram256 + "=[name=node,password=secret,iterations=4100]"),
			}
		})
		second.format(func(o *format.Options) { o.NoInitialControllers, o.Scram = true, nil })
		first.start()
		second.start()
		awaitQuorum(pair)
		looksReal := func(c *securedController) string {
			t.Helper()
			userSalt, userIterations := c.challenge("node")
			salt, iterations := c.challenge("carol")
			if len(salt) != len(userSalt) || iterations != userIterations || salt == userSalt {
				t.Errorf("a user gets %x and %s, an unknown name %x and %s", userSalt, userIterations, salt, iterations)
			}
			return salt
		}
		before := looksReal(first)
		if looksReal(second) != before {
			t.Error("the controllers send different salts")
		}
		if _, err := first.authenticate("carol"); err == nil || strings.Contains(err.Error(), "no credential") {
			t.Errorf("the client gets %v", err)
		}
		if !strings.Contains(first.log.String(), "the client's name has no credential") {
			t.Errorf("the log lacks the cause:\n%s", first.log.String())
		}

		// Without a leader, the controller has its users only on disk.
		second.stop()
		first.stop()
		second.start()
		looksReal(second)

		// Both nodes run in this process, so only this shows that the salt depends on the metadata.
		first.start()
		first.awaitRegistration()
		if looksReal(first) == before {
			t.Error("the salt does not depend on the first controller's registration")
		}
	})
}
