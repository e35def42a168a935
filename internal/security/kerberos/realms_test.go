package kerberos

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"

	"kstorage/internal/security/issuer"
)

// hosts is a Resolver with a record for each name, IP address or service.
type hosts map[string]string

func (h hosts) find(name string) ([]string, error) {
	if h[name] == "" {
		return nil, &net.DNSError{Name: name, IsNotFound: true}
	}
	return strings.Fields(h[name]), nil
}

func (h hosts) LookupAddr(_ context.Context, addr string) ([]string, error) { return h.find(addr) }

func (h hosts) LookupNetIP(_ context.Context, _, host string) (ips []netip.Addr, err error) {
	records, err := h.find(strings.ToLower(strings.TrimSuffix(host, ".")))
	for _, record := range records {
		ips = append(ips, netip.MustParseAddr(record))
	}
	return ips, err
}

func (h hosts) LookupSRV(_ context.Context, service, proto, name string) (_ string, all []*net.SRV, err error) {
	targets, err := h.find("_" + service + "._" + proto + "." + name)
	for _, target := range targets {
		all = append(all, &net.SRV{Target: target, Port: 88})
	}
	return "", all, err
}

var dns = hosts{
	"node.test": "192.0.2.1", "node": "2001:db8::1 192.0.2.1", "alias.test": "192.0.2.1", "192.0.2.1": "Node.test.",
	"192.0.2.2": "node.test.", "_kerberos._tcp.DNS.TEST.": "kdc.dns.test.",
}

func realmsOf(t *testing.T, text string) *realms {
	t.Helper()
	p, err := parse(text, snippets)
	if err != nil {
		t.Fatal(err)
	}
	return &realms{Config: &Config{Profile: "krb5.conf", Resolver: dns}, file: p, defaults: p.block("libdefaults")}
}

// outcome formats a value, or else the *issuer.Error.
func outcome[T any](value T, err error) string {
	if e, ok := errors.AsType[*issuer.Error](err); ok {
		return e.What + "; " + e.Fix
	}
	if err != nil {
		return "an error without a fix"
	}
	return fmt.Sprint(value)
}

func requireOutcome(t *testing.T, got, part string) {
	t.Helper()
	if !strings.Contains(got, part) {
		t.Errorf("%s\nwant %s", got, part)
	}
}

func TestKDCs(t *testing.T) {
	r := realmsOf(t, distribution)
	requireOutcome(t, outcome(r.kdcs(t.Context(), "MAIN.TEST")), "[one.test:88 two.test:750 [::1]:88]")
	requireOutcome(t, outcome(r.kdcs(t.Context(), "DNS.TEST")), "krb5.conf names no KDC of the realm DNS.TEST")
	requireOutcome(t, outcome(realmsOf(t, "").kdcs(t.Context(), "DNS.TEST")), "[kdc.dns.test.:88]")

	r.Realm = "MAIN.TEST"
	r.KDCs = []string{"property.test"}
	requireOutcome(t, outcome(r.kdcs(t.Context(), "MAIN.TEST")), "[property.test:88]")

	r, err := readRealms(&Config{Profile: filepath.Join(t.TempDir(), "none"), Resolver: dns})
	if err != nil {
		t.Fatal(err)
	}
	requireOutcome(t, outcome(r.kdcs(t.Context(), "A")), "none does not exist; name your krb5.conf with -Djava")
}

func TestRealmOfHost(t *testing.T) {
	r := realmsOf(t, "[libdefaults]\ndefault_realm = D\n[domain_realm]\nnode.a.test = N\n.a.test = A\nb.test = B")
	for host, want := range map[string]string{"node.a.test": "N", "x.y.a.test": "A", "x.b.test": "B", "a.test": "D"} {
		if got := r.realmOf(host); got != want {
			t.Errorf("%s: %s, want %s", host, got, want)
		}
	}
}

func TestPathBetweenRealms(t *testing.T) {
	r := realmsOf(t, "[capaths]\nA = {\nD = C\nC = B\nB = .\nE = B C\n}")
	for _, test := range [][3]string{
		{"A", "D", "B C"}, {"A", "B", ""}, {"A", "E", "B C"}, {"X.COM", "X.COM", ""}, {"S.X.COM", "X.COM", ""},
		{"A.S.X.COM", "B.T.X.COM", "S.X.COM X.COM T.X.COM"}, {"X.COM", "Y.ORG", "COM ORG"},
	} {
		if got := strings.Join(r.path(test[0], test[1]), " "); got != test[2] {
			t.Errorf("from %s to %s: %q, want %q", test[0], test[1], got, test[2])
		}
	}
}

func TestEncryptionTypes(t *testing.T) {
	for lines, want := range map[string]string{
		"": "[18 17 20 19]",
		"permitted_enctypes = aes256-sha2, camellia256-cts aes128-cts":       "[20 17]",
		"permitted_enctypes = aes128-cts\ndefault_tkt_enctypes = aes256-cts": "[18]",
		"permitted_enctypes = DEFAULT -aes128-sha1 +rc4":                     "[18 20 19]",
		"default_tkt_enctypes = rc4-hmac":                                    "allows no AES",
	} {
		requireOutcome(t, outcome(realmsOf(t, "[libdefaults]\n"+lines).encryptionTypes("default_tkt_enctypes")), want)
	}
}

func TestServiceHost(t *testing.T) {
	usual := realmsOf(t, "")
	literal := realmsOf(t, "[libdefaults]\ndns_canonicalize_hostname = false")
	for host, want := range map[string][2]string{
		"NODE.Test.": {"node.test", "node.test"},
		"node":       {"node.test", "node"},
		"alias.test": {"alias.test", "alias.test"},
		"192.0.2.1":  {"node.test", "node.test"},
		"192.0.2.2":  {"192.0.2.2", "192.0.2.2"}, // its name resolves to another address
		"192.0.2.3":  {"192.0.2.3", "192.0.2.3"},
		"unknown":    {"unknown", "unknown"},
	} {
		if got := [2]string{usual.serviceHost(t.Context(), host), literal.serviceHost(t.Context(), host)}; got != want {
			t.Errorf("%s: %v, want %v", host, got, want)
		}
	}
}

func TestParsePrincipal(t *testing.T) {
	for text, want := range map[string]string{
		"alice": `["alice"] `, "kafka/host@R": `["kafka" "host"] R`, `a\@b\/c@R`: `["a@b/c"] R`,
	} {
		if p := parsePrincipal(text); fmt.Sprintf("%q %s", p.name.NameString, p.realm) != want {
			t.Errorf("%s: %#v", text, p)
		}
	}
}
