package node

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kstorage/internal/testing/pki"
)

// inlineTLS returns the settings of a controller with mutual TLS.
func inlineTLS(own, trusted *pki.Certificate) securityCase {
	escape := strings.NewReplacer("\n", `\n`).Replace
	key := strings.TrimSuffix(pki.KeyStore(own), pki.PEM(own))
	return securityCase{protocol: "SSL", lines: mutualTLS +
		"ssl.keystore.type=PEM\nssl.keystore.key=" + escape(key) + "\n" +
		"ssl.keystore.certificate.chain=" + escape(pki.PEM(own)) + "\n" +
		"ssl.truststore.type=PEM\nssl.truststore.certificates=" + escape(pki.PEM(trusted)) + "\n",
	}
}

// A quorum with mutual TLS passes the expiry of what it trusts, and a rolling restart. Each run of a node warns once.
func TestQuorumOutlivesItsTrustedCertificate(t *testing.T) {
	for _, selfSigned := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			end := time.Now().Add(time.Minute)
			trusted := pki.Root("ca", pki.Until(end))
			own := trusted.Issue("node")
			if selfSigned {
				own = trusted
			}
			pair := newSecuredPair(t, inlineTLS(own, trusted))
			checkWarnings := func(want int) {
				t.Helper()
				warning := "the trusted certificate CN=ca has expired at " + end.UTC().Format(time.RFC3339)
				for _, c := range pair {
					if log := fmt.Sprint(&c.log); strings.Count(log, warning) != want {
						t.Fatalf("expected %d warnings:\n%s", want, log)
					}
				}
			}
			for _, c := range pair {
				c.format(initialVoters(pair))
				c.start()
			}
			awaitQuorum(pair)
			checkWarnings(0)
			time.Sleep(time.Until(end) + 2*time.Second)
			checkWarnings(1)
			for _, c := range pair {
				c.stop()
				c.start()
				c.await("the new registration", func() bool {
					v := c.views.Load()
					return v.Loaded && v.Image.Controller(c.Config.NodeID).IncarnationID != c.incarnation
				})
			}
			checkWarnings(2)
		})
	}
}

func TestDryRunChecksOwnCertificates(t *testing.T) {
	ca, old := pki.Root("ca"), pki.Root("old", pki.Expired)
	withoutClientAuth := inlineTLS(ca.Issue("node", pki.OnlyServer), ca)
	withoutClientAuth.lines += ofController + "ssl.client.auth=none\n"
	for _, test := range []struct {
		securityCase
		want string
	}{
		{inlineTLS(ca.Issue("node"), ca), ""},
		{inlineTLS(old.Issue("node"), ca), ""}, // the peers may trust other CAs than this node
		{withoutClientAuth, ""},
		{inlineTLS(ca.Issue("node", pki.IssuerAlways), pki.Root("ca", pki.WithKey(ca.Key))), "both of its certificates"},
		{inlineTLS(old.Issue("node"), old), "the trusted certificate CN=old has expired at "},
		{inlineTLS(ca.Issue("node", pki.Expired), ca), "CN=node is valid from "},
		{inlineTLS(ca.Issue("node", pki.OnlyServer), ca), "its extended key usage lacks clientAuth"},
	} {
		loaded, _, _ := test.settings(t)
		got, err := CheckSettings(loaded, func() string { return "localhost" })
		if err != nil || len(got) != min(len(test.want), 1) || !strings.Contains(fmt.Sprint(got), test.want) {
			t.Errorf("expected %q: error %v, warnings %q", test.want, err, got)
		}
	}
}
