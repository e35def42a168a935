package security

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"kstorage/internal/base/problem"
	"kstorage/internal/config/javaprops"
)

func read(t testing.TB, name string) []byte {
	t.Helper()
	b, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// properties looks up the lines of a file. PEM in a value has \n for line breaks.
func properties(t testing.TB, lines ...string) Lookup {
	t.Helper()
	file, err := javaprops.Parse([]byte(strings.Join(lines, "\n")))
	if err != nil {
		t.Fatal(err)
	}
	return func(key string) (value, where string, ok bool) {
		for _, p := range file {
			if p.Key == key {
				return p.Value, fmt.Sprintf("line %d", p.Line), true
			}
		}
		return "", "", false
	}
}

func inline(pems ...[]byte) string {
	return strings.ReplaceAll(string(bytes.Join(pems, nil)), "\n", `\n`)
}

// checkProblem checks that err is a *problem.Problem that contains part, but no secret of the tests.
func checkProblem(t *testing.T, err error, part string) {
	t.Helper()
	var e *problem.Problem
	if !errors.As(err, &e) || !strings.Contains(e.Error()+"\n"+e.Fix, part) {
		t.Errorf("error %v, expected %q", err, part)
	}
	for _, secret := range []string{"changeit", "secret", "geheim"} {
		if err != nil && strings.Contains(fmt.Sprintf("%v %+v %s", err, err, e.Fix), secret) {
			t.Errorf("a secret is in %v", err)
		}
	}
}

func TestTrustStore(t *testing.T) {
	const l, p, k = "ssl.truststore.location=testdata/", "ssl.truststore.password=", "ssl.truststore.type="
	for reason, test := range map[string]struct {
		lines []string
		err   string
	}{
		"JKS":                             {[]string{l + "truststore.jks", p + "changeit"}, ""},
		"JKS without a password":          {[]string{l + "truststore.jks"}, ""},
		"JKS with another password":       {[]string{l + "truststore.jks", p + "geheim"}, "check ssl.truststore.password"},
		"a key store as a trust store":    {[]string{l + "keystore.jks", p + "changeit"}, ""},
		"PKCS12":                          {[]string{l + "truststore.p12", p + "changeit", k + "PKCS12"}, ""},
		"PKCS12 where JKS is the default": {[]string{l + "truststore.p12", p + "changeit"}, ""},
		"JKS with the other type":         {[]string{l + "truststore.jks", p + "changeit", k + "pkcs12"}, ""},
		"PKCS12 with another password":    {[]string{l + "truststore.p12", p + "geheim"}, "check ssl.truststore.password"},
		"PKCS12 without a password":       {[]string{l + "truststore.p12"}, "set ssl.truststore.password"},
		"PKCS12 with a key":               {[]string{l + "keystore.p12", p + "changeit"}, ""},
		"PEM":                             {[]string{l + "ca.pem", k + "PEM"}, ""},
		"PEM in the property": {[]string{"ssl.truststore.certificates=" +
			inline(read(t, "ca.pem")), k + "PEM"}, ""},
		"PEM in the property, no type": {[]string{"ssl.truststore.certificates=" + inline(read(t, "ca.pem"))},
			"set ssl.truststore.type=PEM"},
		"PEM without its type":      {[]string{l + "ca.pem"}, "it is a PEM file: set ssl.truststore.type=PEM"},
		"neither JKS nor PKCS12":    {[]string{l + "make.sh"}, "neither a JKS nor a PKCS12 store"},
		"PEM without a certificate": {[]string{l + "make.sh", k + "PEM"}, "it has no certificate"},
		"an empty location": {[]string{"ssl.truststore.location="},
			"ssl.truststore.location or ssl.truststore.certificates is empty"},
		"empty PEM":    {[]string{"ssl.truststore.certificates=", k + "PEM"}, "is empty"},
		"both":         {[]string{l + "ca.pem", k + "PEM", "ssl.truststore.certificates=x"}, "both set"},
		"no file":      {[]string{l + "none"}, "no such file"},
		"another type": {[]string{l + "truststore.jks", k + "BCFKS"}, `ssl.truststore.type is "BCFKS"`},
	} {
		t.Run(reason, func(t *testing.T) {
			pool, _, err := trustStore(properties(t, test.lines...), new(warnings))
			if test.err != "" {
				checkProblem(t, err, test.err)
				return
			}
			want := "ca.pem"
			if strings.Contains(test.lines[0], "keystore") {
				want = "client.pem"
			}
			block, _ := pem.Decode(read(t, want))
			c, _ := x509.ParseCertificate(block.Bytes)
			only := x509.NewCertPool()
			only.AddCert(c)
			if err != nil || !pool.Pool().Equal(only) {
				t.Errorf("error %v", err)
			}
		})
	}
	if pool, _, err := trustStore(properties(t), new(warnings)); pool != nil || err != nil {
		t.Errorf("without a setting: %v, %v", pool, err)
	}
}

func TestKeyStore(t *testing.T) {
	const l, p, kp, k = "ssl.keystore.location=testdata/", "ssl.keystore.password=",
		"ssl.key.password=", "ssl.keystore.type="
	chain := "ssl.keystore.certificate.chain=" + inline(read(t, "client.pem"), read(t, "ca.pem"))
	key := func(name string) string { return "ssl.keystore.key=" + inline(read(t, name)) }
	both := t.TempDir() + "/both.pem"
	if err := os.WriteFile(both, append(read(t, "client-key.pem"), read(t, "client.pem")...), 0o600); err != nil {
		t.Fatal(err)
	}
	for reason, test := range map[string]struct {
		lines []string
		chain int
		err   string
	}{
		"JKS": {[]string{l + "keystore.jks", p + "changeit", kp + "other-secret"}, 2, ""},
		"JKS, the password of the key": {[]string{l + "keystore.jks", p + "changeit"}, 0,
			"check ssl.key.password"},
		"JKS, the password of the store": {[]string{l + "keystore.jks", p + "geheim", kp + "other-secret"}, 0,
			"check ssl.keystore.password"},
		"JKS without a key":            {[]string{l + "truststore.jks", p + "changeit"}, 0, "it has no private key"},
		"PKCS12 of openssl":            {[]string{l + "keystore.p12", p + "changeit", k + "PKCS12"}, 2, ""},
		"PKCS12 of keytool":            {[]string{l + "keystore-keytool.p12", p + "changeit"}, 2, ""},
		"PKCS12 with another password": {[]string{l + "keystore.p12", p + "geheim"}, 0, "check ssl.keystore.password"},
		"PEM in a file":                {[]string{"ssl.keystore.location=" + both, k + "PEM"}, 1, ""},
		"PEM in properties":            {[]string{key("client-key.pem"), chain, k + "PEM"}, 2, ""},
		"PEM, encrypted": {[]string{key("client-key-encrypted.pem"), chain, k + "PEM",
			kp + "changeit"}, 2, ""},
		"PEM, encrypted with SHA-1": {[]string{key("client-key-sha1.pem"), chain, k + "PEM", kp + "changeit"}, 2, ""},
		"PEM, encrypted, no password": {[]string{key("client-key-encrypted.pem"), chain, k + "PEM"}, 0,
			"check ssl.key.password"},
		"PEM, encrypted, another password": {[]string{key("client-key-encrypted.pem"), chain, k + "PEM", kp + "geheim"}, 0,
			"check ssl.key.password"},
		"PEM, encrypted with 3DES": {[]string{key("client-key-3des.pem"), chain, k + "PEM", kp + "changeit"}, 2, ""},
		"PEM, not PKCS#8": {[]string{key("client-key-pkcs1.pem"), chain, k + "PEM"}, 0,
			"openssl pkcs8 -topk8 -v1 PBE-SHA1-3DES"},
		"PEM without a certificate": {[]string{key("client-key.pem"), k + "PEM"}, 0,
			"it has no certificate for its key"},
		"PEM, the key of another": {[]string{key("server-key.pem"), chain, k + "PEM"}, 0,
			"its first certificate does not match the key"},
		"a chain alone": {[]string{chain, k + "PEM"}, 0, "is set without ssl.keystore.key"},
	} {
		t.Run(reason, func(t *testing.T) {
			c, err := keyStore(properties(t, test.lines...), new(warnings))
			if test.err != "" {
				checkProblem(t, err, test.err)
				return
			}
			block, _ := pem.Decode(read(t, "client.pem"))
			if err != nil || len(c[0].Certificate) != test.chain || !bytes.Equal(c[0].Certificate[0], block.Bytes) {
				t.Errorf("%v", err)
			}
		})
	}
	if c, err := keyStore(properties(t), new(warnings)); c != nil || err != nil {
		t.Errorf("without a setting: %v, %v", c, err)
	}
}

// TestPEMInOneLine: in a property, PEM may have any blanks instead of line breaks.
func TestPEMInOneLine(t *testing.T) {
	for _, blank := range []string{"\n", " ", "\t", "\r\n", " \n  ", "  "} {
		form := func(names ...string) []byte {
			var all []byte
			for _, name := range names {
				all = append(all, read(t, name)...)
			}
			return bytes.ReplaceAll(all, []byte("\n"), []byte(blank))
		}
		for name, password := range map[string]string{"client-key.pem": "", "client-key-encrypted.pem": "changeit"} {
			keys, err := pemKey(form("client.pem", name, "ca.pem"))
			if err != nil {
				t.Fatal(err)
			}
			if c, err := keys[0].Certificate(password); err != nil || len(c.Certificate) != 2 {
				t.Errorf("blanks %q, %s: %v", blank, name, err)
			}
		}
	}
}
