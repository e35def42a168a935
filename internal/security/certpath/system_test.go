package certpath

import (
	"crypto/x509"
	"sync"
	"testing"
	"time"

	_ "kstorage/internal/testing/isolated"
	"kstorage/internal/testing/pki"
)

// systemCAs are the certificates that stand in for the system's.
type systemCAs struct{ constrained, expired, server *pki.Certificate }

// installSystemCAs runs once, because package x509 takes its roots only once.
var installSystemCAs = sync.OnceValue(func() systemCAs {
	s := systemCAs{
		constrained: pki.Root("constrained", func(d *pki.Draft) { d.PermittedDNSDomains = []string{"example.com"} }),
		expired:     pki.Root("expired", pki.Expired),
		server:      pki.SelfSigned("server", func(d *pki.Draft) { d.KeyUsage = x509.KeyUsageKeyEncipherment }),
	}
	pool := x509.NewCertPool()
	for _, c := range []*pki.Certificate{s.constrained, s.expired, s.server} {
		pool.AddCert(c.Certificate)
	}
	x509.SetFallbackRoots(pool)
	return s
})

func TestSystemCAs(t *testing.T) {
	t.Setenv("GODEBUG", "x509usefallbackroots=1")
	system := installSystemCAs()
	issuing := system.constrained.IssueCA("Issuing-CA")
	for name, test := range map[string]struct {
		chain    []*pki.Certificate
		accepted bool
	}{
		"a permitted name": {
			[]*pki.Certificate{issuing.Issue("a.example.com", pki.Hosts("a.example.com")), issuing}, true},
		"another name":        {[]*pki.Certificate{issuing.Issue("a", pki.Hosts("a.example.org")), issuing}, false},
		"another common name": {[]*pki.Certificate{issuing.Issue("a.example.org"), issuing}, false},
		"an expired CA":       {[]*pki.Certificate{system.expired.Issue("a")}, false},
		"the server's own certificate, without digitalSignature": {[]*pki.Certificate{system.server}, true},
	} {
		var chain []*x509.Certificate
		for _, c := range test.chain {
			chain = append(chain, c.Certificate)
		}
		var noTrustStore *Anchors
		if _, err := noTrustStore.Verify(chain, Server, time.Now()); (err == nil) != test.accepted {
			t.Errorf("%s: %v", name, err)
		}
	}
}
