package security

import (
	"crypto/tls"
	"errors"
	"os"
	"testing"

	"kstorage/internal/testing/pki"
)

// storeFiles are a key store and a trust store that a test replaces.
type storeFiles struct {
	t                *testing.T
	keys, trust      string
	refusals, faults error
}

func newStoreFiles(t *testing.T, keys, trust []*pki.Certificate) *storeFiles {
	return &storeFiles{t: t, keys: tempFile(t, pki.JKS(keys...)), trust: tempFile(t, pki.PEM(trust...))}
}

func (f *storeFiles) lines() string {
	return "ssl.keystore.location=" + f.keys + "\nssl.keystore.password=" + pki.Password +
		"\nssl.truststore.type=PEM\nssl.truststore.location=" + f.trust
}

func (f *storeFiles) replace(path, text string) {
	if err := os.Rename(tempFile(f.t, text), path); err != nil {
		f.t.Fatal(err)
	}
}

func (f *storeFiles) watch(s *ReloadingStores) *ReloadingStores {
	s.OnReload(func(err error) { f.refusals = errors.Join(f.refusals, err) },
		func(err error) { f.faults = errors.Join(f.faults, err) })
	return s
}

func (f *storeFiles) server(clientAuth string) *Server {
	return newServer(f.t, "SSL", nil, f.lines(), ListenerKey+"=SSL", "ssl.client.auth="+clientAuth)
}

func (f *storeFiles) client(clientAuth string) *Client {
	c := newClient(f.t, f.lines())
	c.ConnectsTo(f.server(clientAuth))
	return c
}

func checkReport(t *testing.T, err error, want string) {
	t.Helper()
	if want != "" {
		checkProblem(t, err, want)
	} else if err != nil {
		t.Error(err)
	}
}

func TestRenewals(t *testing.T) {
	type opener func(*storeFiles) *ReloadingStores
	listener := func(f *storeFiles) *ReloadingStores { return f.server("required").Stores() }
	metrics := func(f *storeFiles) *ReloadingStores { return newServer(f.t, "SSL", nil, f.lines()).Stores() }
	clientOf := func(auth string) opener {
		return func(f *storeFiles) *ReloadingStores { return f.client(auth).Stores() }
	}
	client := clientOf("required")

	ca, outside := pki.Root("ca"), pki.Root("outside")
	of := func(ca *pki.Certificate, options ...pki.Option) []*pki.Certificate {
		return list(ca.Issue("node", options...))
	}
	good, expired, unsigning := of(ca), of(ca, pki.Expired), of(ca, pki.OnlyEncipherment)
	onlyServer, onlyClient, pinned := of(ca, pki.OnlyServer), of(ca, pki.OnlyClient), of(ca, pki.OnlyServer)
	const noClient, noSignature = "lacks clientAuth", "lacks digitalSignature"
	for _, test := range []struct {
		name           string
		open           opener
		before, after  []*pki.Certificate
		refusal, fault string
	}{
		{"no clientAuth, required", client, good, onlyServer, noClient, ""},
		{"no clientAuth, requested", clientOf("requested"), good, onlyServer, noClient, ""},
		{"no clientAuth, not asked for", clientOf("none"), good, onlyServer, "", ""},
		{"no clientAuth, listener", listener, good, onlyServer, "", ""},
		{"no clientAuth, itself trusted", client, good, pinned, "", ""},
		{"no clientAuth after the expiry", client, expired, onlyServer, "", noClient},
		{"no clientAuth after a lesser fault", client, unsigning, onlyServer, noClient, ""},
		{"no serverAuth, listener", listener, good, onlyClient, "lacks serverAuth", ""},
		{"no serverAuth, client", client, good, onlyClient, "", ""},
		{"no host, client", client, of(ca, forTestHost), good, "", ""},
		{"no host, listener", listener, of(ca, forTestHost), good, "is not for " + testHost, ""},
		{"no digitalSignature, listener", listener, good, unsigning, noSignature, ""},
		{"no digitalSignature, client", client, good, unsigning, noSignature, ""},
		{"no digitalSignature, metrics", metrics, good, unsigning, "", ""},
		{"no digitalSignature, as before", listener, of(ca, pki.OnlyEncipherment), unsigning, "", noSignature},
		{"no digitalSignature after the expiry", listener, expired, unsigning, "", noSignature},
		{"no digitalSignature after the CA's removal", listener, of(outside), unsigning, "", noSignature},
		{"no digitalSignature after a faulty spare key", listener, list(good[0], expired[0]), unsigning, noSignature, ""},
		{"nsCertType", client, good, of(ca, netscapeType(0x40)), "nsCertType lacks client", ""},
		{"another serial number", listener, good, of(pki.Root("ca", pki.WithKey(ca.Key)), pki.IssuerAlways), "serial", ""},
		{"an expired second key", listener, good, list(good[0], expired[0]), "is valid from", ""},
		{"a second key of an outside CA", listener, good, append(of(ca), of(outside)...), "", ""},
		{"outside CA", listener, of(outside), of(outside), "", ""},
		{"outside CA, expired", listener, of(outside), of(outside, pki.Expired), "is valid from", ""},
		{"outside CA, no serverAuth", listener, of(outside), of(outside, pki.OnlyClient), "lacks serverAuth", ""},
		{"self-signed, which peers trust", client, of(nil), of(nil, pki.OnlyServer), "", ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			f := newStoreFiles(t, test.before, list(ca, pinned[0]))
			s := f.watch(test.open(f))
			before := s.current().certificate
			f.replace(f.keys, pki.JKS(test.after...))
			if kept := s.current().certificate == before; kept != (test.refusal != "") {
				t.Errorf("the previous keys are kept: %t", kept)
			}
			checkReport(t, f.refusals, test.refusal)
			checkReport(t, f.faults, test.fault)
		})
	}
}

func TestRefusalAfterHalfWrittenFile(t *testing.T) {
	ca := pki.Root("ca")
	f := newStoreFiles(t, list(ca.Issue("node")), list(ca))
	s := f.watch(f.client("required").Stores())
	for _, text := range []string{"", pki.JKS(ca.Issue("node", pki.OnlyServer))} {
		f.refusals = nil
		f.replace(f.keys, text)
		s.Reload()
	}
	checkProblem(t, f.refusals, "lacks clientAuth")
}

func TestNewTrustStoreAlwaysApplies(t *testing.T) {
	ca, next := pki.Root("ca"), pki.Root("next")
	resigned := pki.Root("ca", pki.WithKey(ca.Key))
	for name, test := range map[string]struct {
		trust, keys []*pki.Certificate
		fault       string
	}{
		"CA removed":          {list(next), nil, "the new trust store does not accept this node's certificate"},
		"both stores at once": {list(next), list(next.Issue("node")), ""},
		"CA signed again":     {list(resigned), nil, "both of its certificates"},
		"both certificates":   {list(resigned, ca), nil, ""},
	} {
		t.Run(name, func(t *testing.T) {
			f := newStoreFiles(t, list(ca.Issue("node", pki.IssuerAlways)), list(ca))
			s := f.watch(f.server("required").Stores())
			f.replace(f.trust, pki.PEM(test.trust...))
			if test.keys != nil {
				f.replace(f.keys, pki.JKS(test.keys...))
			}
			if !s.current().roots.Certificates()[0].Equal(test.trust[0].Certificate) || f.refusals != nil {
				t.Errorf("a previous store is in use: %v", f.refusals)
			}
			checkReport(t, f.faults, test.fault)
		})
	}
}

func TestKeysByRole(t *testing.T) {
	ca := pki.Root("ca")
	server := ca.Issue("server", forTestHost, pki.OnlyServer)
	client := ca.Issue("client", pki.OnlyClient, pki.Until(server.NotAfter.AddDate(0, -1, 0)))
	for name, test := range map[string]struct {
		keys, trust []*pki.Certificate
		sent        *pki.Certificate // by the client
		warning     string
	}{
		"server first":                       {list(server, client), list(ca), client, ""},
		"client first":                       {list(client, server), list(ca), client, ""},
		"a trusted leaf":                     {list(server), list(server), server, ""},
		"a trusted leaf keeps its principal": {list(server, client), list(ca, server), server, `prefers "CN=server"`},
	} {
		t.Run(name, func(t *testing.T) {
			f := newStoreFiles(t, test.keys, test.trust)
			s, c := f.server("required"), f.client("required")
			state, _, err := connect(t, s.TLS(), c.TLS(testHost))
			if err != nil || !state.PeerCertificates[0].Equal(test.sent.Certificate) {
				t.Errorf("the client is not %s: %v", test.sent.Subject, err)
			}
			if expiry, _ := c.Stores().Expiry(); !expiry.Equal(test.sent.NotAfter) {
				t.Errorf("the client's certificate expires at %v", expiry)
			}
			checkReport(t, errors.Join(s.Warnings(), c.Warnings()), test.warning)
		})
	}
}

// The cipher suites must fit the key of the other nodes' listeners, whatever type the client's key has.
func TestSuitesFollowTheServerKey(t *testing.T) {
	ca := pki.Root("ca")
	keys := list(ca.Issue("node", pki.OnlyClient), ca.Issue("node", pki.OnlyServer, pki.WithKey(rsaKey())))
	c := newClient(t, newStoreFiles(t, keys, list(ca)).lines(), ListenerKey+"=SSL",
		"ssl.cipher.suites=TLS_AES_256_GCM_SHA384,TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384")
	if c.TLS(testHost).MaxVersion != tls.VersionTLS13 {
		t.Error("the client is limited to TLS 1.2, where no suite fits the listener's key")
	}
}
