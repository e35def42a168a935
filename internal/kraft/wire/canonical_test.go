package wire

import (
	"context"
	"net"
	"testing"
	"testing/synctest"

	"kstorage/internal/security"
)

// The server's certificate is for localhost. It has no GSSAPI, so that mechanism fails after the lookup.
func TestCanonicalNameIsLookedUpOnlyIfNeeded(t *testing.T) {
	password := append(identity(t, "client"), asAlice("PLAIN", "secret")...)
	ticket := []string{
		"sasl.kerberos.service.name=kafka",
		"sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required useTicketCache=true;",
	}
	for _, test := range []struct {
		protocol, host, ownName string
		client                  []string
		lookups                 int
		connects                bool
	}{
		{"SASL_PLAINTEXT", "alias.test", "localhost", password, 0, true},
		{"SASL_PLAINTEXT", "alias.test", "localhost", ticket, 1, false},
		{"SASL_SSL", "localhost", "other.test", password, 0, true},
		{"SASL_SSL", "alias.test", "localhost", password, 1, true},
		{"SASL_SSL", "alias.test", "other.test", password, 1, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := startServer(func(c *ServerConfig) { withSASL(t, c, test.protocol) })
			defer s.stop(t)
			c, err := security.ReadCommandClient(test.protocol, "sasl.mechanism", settings(t, test.client...))
			if err != nil {
				t.Fatal(err)
			}
			lookups := 0
			lookUp := func(context.Context) string {
				lookups++
				return test.ownName
			}
			dial := func(context.Context, string) (net.Conn, error) { return WithCanonicalName(s.dial(), lookUp), nil }
			conn, err := Secure(c, Self{}, dial)(t.Context(), test.host+":1")
			if err == nil {
				conn.Close()
			}
			if lookups != test.lookups || (err == nil) != test.connects {
				t.Errorf("%s to %s, which is %s: %d lookups, %v", test.protocol, test.host, test.ownName, lookups, err)
			}
		})
	}
}
