package security

import (
	"fmt"
	"testing"

	"github.com/xdg-go/scram"
)

func TestStandIn(t *testing.T) {
	const (
		key      = "sasl.mechanism.controller.protocol"
		enabled  = "gssapi." + kerberosLine + ";\n" + ListenerKey + "=C\n" + enabledKey + "=GSSAPI, "
		plain    = "\nplain.sasl.jaas.config=PlainLoginModule required "
		scram256 = "\nscram-sha-256.sasl.jaas.config=ScramLoginModule required username=node password="
	)
	users := func(_, user string) (Credential, bool) {
		c, _ := scram.SHA256.NewClient(user, "right", "")
		keys, _ := c.GetStoredCredentialsWithError(scram.KeyFactors{Salt: "salt", Iters: 4096})
		return Credential{Salt: []byte("salt"), Iterations: 4096, StoredKey: keys.StoredKey}, true
	}
	for file, want := range map[string]string{
		enabled + "OAUTHBEARER":                            `serves [], needs "GSSAPI", has none`,
		enabled + "PLAIN" + plain + ";":                    `serves [PLAIN], needs "GSSAPI", has none`,
		enabled + "PLAIN" + plain + "username=a;":          `serves [PLAIN], needs "GSSAPI", has PLAIN`,
		enabled + "PLAIN" + plain + ";\n" + key + "=PLAIN": `serves [PLAIN], needs "", has none`,
		enabled + "SCRAM-SHA-256" + scram256 + "wrong;":    `serves [SCRAM-SHA-256], needs "GSSAPI", has none`,
		enabled + "PLAIN,SCRAM-SHA-256" + plain + "username=a;" + scram256 + "right;": `serves [PLAIN SCRAM-SHA-256], ` +
			`needs "GSSAPI", has SCRAM-SHA-256`,
	} {
		get := properties(t, file)
		if _, err := ReadServer("SASL_PLAINTEXT", get, users); err == nil {
			t.Errorf("a node starts with\n%s", file)
		}
		server, _ := ReadServer("SASL_PLAINTEXT", OnlyServed(get), users)
		alternative := "none"
		if c := ReadAlternative("SASL_PLAINTEXT", key, get, users); c != nil {
			alternative = c.Mechanism().Name()
		}
		got := fmt.Sprintf("serves %v, needs %q, has %s", server.Mechanisms(), Unserved("SASL_SSL", key, get), alternative)
		if got != want || Unserved("SSL", key, get) != "" {
			t.Errorf("%s\n%s, want %s", file, got, want)
		}
	}
}
