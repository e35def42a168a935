package security

import (
	"crypto/tls"
	"crypto/x509"
	"slices"
	"testing"

	"kstorage/internal/testing/pki"
)

func TestVersionsAndSuites(t *testing.T) {
	const (
		old      = "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384"
		onlySome = "TLS_AES_128_GCM_SHA256,TLS_AES_256_GCM_SHA384"
		allNew   = onlySome + ", TLS_CHACHA20_POLY1305_SHA256"
	)
	oldID := []uint16{tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384}
	for reason, test := range map[string]struct {
		versions, suites string
		min, max         uint16
		ciphers          []uint16
		err              string
	}{
		"the defaults":         {"", "", tls.VersionTLS12, tls.VersionTLS13, nil, ""},
		"one version":          {"TLSv1.2", "", tls.VersionTLS12, tls.VersionTLS12, nil, ""},
		"old ones":             {"TLSv1.1, TLSv1", "", 0, 0, nil, "disabled here as in Java 17"},
		"old ones too":         {"TLSv1.2,TLSv1.1,TLSv1", "", tls.VersionTLS12, tls.VersionTLS12, nil, ""},
		"a gap":                {"TLSv1.3,TLSv1.1", "", tls.VersionTLS13, tls.VersionTLS13, nil, ""},
		"suites of both":       {"", old + "," + allNew, tls.VersionTLS12, tls.VersionTLS13, oldID, ""},
		"only of TLS 1.2":      {"", old, tls.VersionTLS12, tls.VersionTLS12, oldID, ""},
		"only of TLS 1.3":      {"", allNew, tls.VersionTLS13, tls.VersionTLS13, nil, ""},
		"some of TLS 1.3":      {"", old + "," + onlySome, tls.VersionTLS12, tls.VersionTLS12, oldID, ""},
		"nothing else":         {"", onlySome, tls.VersionTLS13, tls.VersionTLS13, nil, ""},
		"of the other version": {"TLSv1.3", old, 0, 0, nil, "no supported suite"},
	} {
		get := properties(t, "ssl.enabled.protocols="+test.versions, "ssl.cipher.suites="+test.suites)
		s, err := readSettings(get, serverSide, new(warnings))
		if test.err != "" {
			checkProblem(t, err, test.err)
		} else if err != nil || s.min != test.min || s.max != test.max || !slices.Equal(s.ciphers, test.ciphers) {
			t.Errorf("%s: %+v, %v", reason, s, err)
		}
	}
}

// As in Java, ssl.protocol is a limit for clients alone.
func TestProtocol(t *testing.T) {
	s := newServer(t, "SSL", nil, serverKeys+keyFile(t, "server"), "ssl.protocol=TLSv1.2")
	for value, want := range map[string]uint16{"TLS": tls.VersionTLS13, "TLSv1.2": tls.VersionTLS12} {
		_, state, err := connect(t, s.TLS(), newClient(t, trustTestCA, "ssl.protocol="+value).TLS("localhost"))
		if err != nil || state.Version != want {
			t.Errorf("%q: %x, %v", value, state.Version, err)
		}
	}
	_, err := ReadClient("SSL", "sasl.mechanism", properties(t, "ssl.protocol=TLSv1.1"))
	checkProblem(t, err, "below the enabled versions")
}

// In a suite TLS_RSA_*, the key of the server decrypts. In all others it signs. Only Kafka insists on that.
func TestKeyUsageFitsTheSuite(t *testing.T) {
	ca := pki.Root("ca")
	keys := owning(ca.Issue("node", forTestHost, pki.WithKey(rsaKey()), keyUsage(x509.KeyUsageKeyEncipherment)))
	for suite, want := range map[string]bool{
		"TLS_RSA_WITH_AES_128_GCM_SHA256": true, "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256": false,
	} {
		s := newServer(t, "SSL", nil, ListenerKey+"=SSL", keys, trusting(ca), "ssl.cipher.suites="+suite)
		_, _, err := connect(t, s.TLS(), newClient(t, trusting(ca), "ssl.cipher.suites="+suite).TLS(testHost))
		if err != nil || (s.Warnings() == nil) != want {
			t.Errorf("%s: error %v, warnings %v", suite, err, s.Warnings())
		}
	}
}
