package security

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"kstorage/internal/base/problem"
	"kstorage/internal/security/certpath"
	"kstorage/internal/testing/pki"
)

func TestCommandsWarnOfOutdatedAnchors(t *testing.T) {
	old := pki.Root("old", pki.Until(time.Date(2020, 1, 2, 3, 4, 5, 0, time.UTC)))
	const expired = "CN=old has expired at 2020-01-02T03:04:05Z, but is still trusted"
	bundle := list(old)
	for i := range bundleSize {
		bundle = append(bundle, pki.Root(fmt.Sprint("public ", i)))
	}
	for reason, test := range map[string]struct{ trust, keys, want string }{
		"a current CA":            {trusting(pki.Root("ca")), "", ""},
		"an expired CA":           {trusting(old, old), owning(old.Issue("admin")), expired},
		"a future CA":             {trusting(pki.Root("ca", pki.Future)), "", "CN=ca is not valid before "},
		"a renewed CA":            {trusting(old, pki.Root("old", pki.WithKey(old.Key))), "", ""},
		"a spare CA of a bundle":  {trusting(bundle...), owning(bundle[1].Issue("admin")), ""},
		"the own CA of a bundle":  {trusting(bundle...), owning(old.Issue("admin")), expired},
		"an expired own identity": {trusting(bundle[1]), owning(old), "CN=old is valid from "},
	} {
		c := pki.Must(ReadCommandClient("SSL", "sasl.mechanism", properties(t, test.trust, test.keys)))
		got := problem.All(c.Warnings())
		if len(got) != min(len(test.want), 1) || !strings.Contains(fmt.Sprint(got), test.want) {
			t.Errorf("%s: %v", reason, got)
		}
	}
}

// Both sides name the certificate that has expired.
func TestExpiredLinkIsNamed(t *testing.T) {
	root, old := pki.Root("root", pki.Expired), pki.Root("old", pki.Expired)
	sub, oldSub := root.IssueCA("sub"), root.IssueCA("sub", pki.Expired)
	for i, chain := range [][]*pki.Certificate{
		list(sub.Issue("node", pki.Expired), sub),
		list(oldSub.Issue("node"), oldSub),
		append(descend(old, 1), old),
	} {
		c := chainCase{chain: chain, trust: list(root), host: testHost}
		_, ofClient := c.asClient(t)
		want := fmt.Sprintf("%s is valid from %s to %s (certificate %d of the chain)", chain[i].Subject,
			chain[i].NotBefore.Format(time.RFC3339), chain[i].NotAfter.Format(time.RFC3339), i+1)
		for _, err := range []error{ofClient, c.asServer(t, "required")} {
			if !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%v, expected %q", err, want)
			}
		}
	}
}

// Only a configured trust store makes a certificate trusted as it is.
func TestSystemDoesNotTrustTheChain(t *testing.T) {
	root := pki.Root("root")
	if _, err := verifyOwn(nil, new(pki.TLS(root.Issue("node"), root)), certpath.Server); err == nil {
		t.Error("it is accepted")
	}
}
