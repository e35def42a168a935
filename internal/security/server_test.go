package security

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"kstorage/internal/testing/pki"
)

// Settings of the stores in testdata.
const (
	serverKeys  = "ssl.keystore.type=PEM\nssl.keystore.location="
	clientKeys  = "ssl.keystore.location=testdata/keystore.p12\nssl.keystore.password=changeit\n"
	trustTestCA = "ssl.truststore.type=PEM\nssl.truststore.location=testdata/ca.pem\n"
)

// keyFile returns a file with the key and the certificate of a name.
func keyFile(t testing.TB, name string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name+".pem")
	write(t, path, name)
	return path
}

func write(t testing.TB, path, name string) {
	t.Helper()
	if err := os.WriteFile(path, slices.Concat(read(t, name+"-key.pem"), read(t, name+".pem")), 0o600); err != nil {
		t.Fatal(err)
	}
}

func newServer(t testing.TB, protocol string, users Users, lines ...string) *Server {
	t.Helper()
	s, err := ReadServer(protocol, properties(t, lines...), users)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func newClient(t testing.TB, lines ...string) *Client {
	t.Helper()
	c, err := ReadClient("SSL", "sasl.mechanism", properties(t, lines...))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// connect returns what each side knows of the other after a handshake and a byte from the server, with which a client
// learns that TLS 1.3 has let it in.
func connect(t testing.TB, server, client *tls.Config) (ofClient, ofServer tls.ConnectionState, err error) {
	t.Helper()
	// In a net.Pipe, an alert would block while the other side writes too.
	listener := pki.Must(net.Listen("tcp", "127.0.0.1:0"))
	defer listener.Close()
	b := pki.Must(net.Dial("tcp", listener.Addr().String()))
	a := pki.Must(listener.Accept())
	accepted := tls.Server(a, server)
	done := make(chan error)
	go func() {
		_, err := accepted.Write([]byte{1})
		a.Close()
		done <- err
	}()
	conn := tls.Client(b, client)
	_, err = conn.Read(make([]byte, 1))
	b.Close()
	err = errors.Join(err, <-done)
	return accepted.ConnectionState(), conn.ConnectionState(), err
}

func TestClientAuth(t *testing.T) {
	keys := serverKeys + keyFile(t, "server")
	const required, suites = "ssl.client.auth=required\n", "ssl.cipher.suites=TLS_ECDHE_ECDSA_WITH_AES_"
	for reason, test := range map[string]struct {
		auth, client string
		want         string // the principal; "": refused
	}{
		"no client is asked":      {"", clientKeys, "User:ANONYMOUS"},
		"none":                    {"ssl.client.auth=none", clientKeys, "User:ANONYMOUS"},
		"requested and there":     {"ssl.client.auth=requested", clientKeys, "User:CN=client"},
		"requested and not there": {"ssl.client.auth=requested", "", "User:ANONYMOUS"},
		"required":                {"ssl.client.auth=required", clientKeys, "User:CN=client"},
		"required and not there":  {"ssl.client.auth=required", "", ""},
		"a rule":                  {required + "ssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/U", clientKeys, "User:CLIENT"},
		"no rule for the name":    {required + "ssl.principal.mapping.rules=RULE:^O=(.*)$/$1/", clientKeys, ""},
		"an older version":        {required + "ssl.enabled.protocols=TLSv1.2", clientKeys, "User:CN=client"},
		"no suite in common":      {suites + "128_GCM_SHA256", suites + "256_GCM_SHA384", ""},
	} {
		t.Run(reason, func(t *testing.T) {
			s := newServer(t, "SSL", nil, keys, trustTestCA, test.auth)
			c := newClient(t, trustTestCA, test.client)
			state, _, err := connect(t, s.TLS(), c.TLS("localhost"))
			var p Principal
			if err == nil {
				p, err = s.CertificatePrincipal(state)
			}
			if refused := err != nil; refused != (test.want == "") || (!refused && p.String() != test.want) {
				t.Errorf("%v, %v", p, err)
			}
		})
	}
}

// A changed file counts for the next connection, in both directions, unless it cannot be used.
func TestReload(t *testing.T) {
	keys, trust := keyFile(t, "server"), filepath.Join(t.TempDir(), "trust.pem")
	writeTrust := func(text []byte) {
		t.Helper()
		if err := os.WriteFile(trust, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	writeTrust(read(t, "ca.pem"))
	trustFile := "ssl.truststore.type=PEM\nssl.truststore.location=" + trust
	const anyName = "ssl.allow.dn.changes=true\nssl.allow.san.changes=True"
	s := newServer(t, "SSL", nil, serverKeys+keys, trustFile, "ssl.client.auth=required", anyName)
	own := newClient(t, serverKeys+keys, trustTestCA, anyName)
	var reports []error
	s.Stores().OnReload(func(err error) { reports = append(reports, err) }, nil)

	check := func(step, wantName string, allowed bool) {
		t.Helper()
		config := own.TLS("localhost")
		config.ClientSessionCache = tls.NewLRUClientSessionCache(1)
		for range 2 { // the second time with a session ticket, if there were any
			ofClient, ofServer, err := connect(t, s.TLS(), config)
			if (err == nil) != allowed {
				t.Fatalf("%s: %v", step, err)
			}
			if err != nil {
				continue
			}
			for _, state := range []tls.ConnectionState{ofClient, ofServer} {
				if name := state.PeerCertificates[0].Subject.CommonName; name != wantName || state.DidResume {
					t.Errorf("%s: %s, resumed: %t", step, name, state.DidResume)
				}
			}
		}
	}
	checkReports := func(step string, want ...string) {
		t.Helper()
		if len(reports) != len(want) {
			t.Fatalf("%s: %v", step, reports)
		}
		for i, part := range want {
			if (reports[i] == nil) != (part == "") || (part != "" && !strings.Contains(reports[i].Error(), part)) {
				t.Errorf("%s: %v", step, reports)
			}
		}
		reports = nil
	}
	check("at the start", "server", true)
	checkReports("at the start")

	write(t, keys, "common-name")
	check("another certificate", "localhost", true)
	checkReports("another certificate", "")

	whole := read(t, "server-key.pem")
	for _, part := range [][]byte{whole[:len(whole)/2], whole, {}} {
		if err := os.WriteFile(keys, part, 0o600); err != nil {
			t.Fatal(err)
		}
		check("a half-written file", "localhost", true)
	}
	if err := os.Remove(keys); err != nil {
		t.Fatal(err)
	}
	check("no file", "localhost", true)
	checkReports("corrupt files", "cannot use ssl.keystore")

	write(t, keys, "server")
	check("whole again", "server", true)
	checkReports("whole again", "")

	writeTrust(read(t, "client.pem"))
	check("the CA is no longer trusted", "", false)
	checkReports("another CA", "")
	writeTrust([]byte("x"))
	check("a corrupt trust store admits no client", "", false)
	writeTrust(read(t, "ca.pem"))
	check("trusted again", "server", true)
	checkReports("trusted again", "cannot use ssl.truststore", "")
}

// certify writes a key and a certificate for an owner and hosts.
func certify(t *testing.T, path string, end time.Time, owner string, hosts ...string) {
	t.Helper()
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	text, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	c := x509.Certificate{
		Subject: pkix.Name{CommonName: owner}, DNSNames: hosts, IPAddresses: []net.IP{{127, 0, 0, 1}}, NotAfter: end,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	signed, err := x509.CreateCertificate(rand.Reader, &c, &c, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	blocks := slices.Concat(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: text}),
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}))
	if err := os.WriteFile(path, blocks, 0o600); err != nil {
		t.Fatal(err)
	}
}

// A file in the wrong place does not change the principal of a running node.
func TestReloadKeepsTheName(t *testing.T) {
	keys := filepath.Join(t.TempDir(), "keys.pem")
	for _, test := range []struct{ owner, hosts, settings, refused string }{
		{"node1", "a b c", "", ""},
		{"NODE1", "b a", "", ""},
		{"node2", "a b", "", "the new certificate is for CN=node2, the previous one for CN=node1"},
		{"node2", "a b", "ssl.allow.dn.changes=true", ""},
		{"node1", "a", "ssl.allow.dn.changes=true", "the new certificate is not for b"},
		{"node1", "a", "ssl.allow.san.changes=true", ""},
	} {
		certify(t, keys, time.Now().Add(time.Hour), "node1", "a", "b")
		s := newServer(t, "SSL", nil, serverKeys+keys, test.settings)
		var reports []error
		s.Stores().OnReload(func(err error) { reports = append(reports, err) }, nil)
		before := s.Stores().current().certificate
		certify(t, keys, time.Now().Add(time.Hour), test.owner, strings.Fields(test.hosts)...)
		after := s.Stores().current().certificate
		if len(reports) != 1 || (after == before) != (test.refused != "") {
			t.Errorf("%v: reloaded: %t, reported: %v", test, after != before, reports)
		} else if test.refused != "" {
			checkProblem(t, reports[0], test.refused)
		}
	}
}

// A new certificate is also refused if the node's own trust store does not accept it.
func TestReloadKeepsTrust(t *testing.T) {
	dir := t.TempDir()
	keys, trust, other := filepath.Join(dir, "keys"), filepath.Join(dir, "trust"), filepath.Join(dir, "other")
	copyFile := func(from, to string) {
		t.Helper()
		text, err := os.ReadFile(from)
		if err == nil {
			err = os.WriteFile(to, text, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	certify(t, keys, time.Now().Add(time.Hour), "node1", "a")
	copyFile(keys, trust)
	s := newServer(t, "SSL", nil, serverKeys+keys, "ssl.truststore.type=PEM\nssl.truststore.location="+trust)
	var reports []error
	s.Stores().OnReload(func(err error) { reports = append(reports, err) }, nil)
	before := s.Stores().current().certificate

	certify(t, other, time.Now().Add(time.Hour), "node1", "a")
	copyFile(other, keys)
	if s.Stores().current().certificate != before || len(reports) != 1 {
		t.Fatalf("a certificate of another CA is in use: %v", reports)
	}
	checkProblem(t, reports[0], "this node's trust store does not accept the new certificate")

	copyFile(other, trust) // the CA has changed, too
	if s.Stores().current().certificate == before || len(reports) != 3 || errors.Join(reports[1:]...) != nil {
		t.Errorf("it is not in use with its CA: %v", reports)
	}
}

// Callers that reconnect log each distinct reason once. So the reason must not change with the time.
func TestExpiredServer(t *testing.T) {
	keys := filepath.Join(t.TempDir(), "keys.pem")
	certify(t, keys, time.Time{}, "node1", "localhost")
	s := newServer(t, "SSL", nil, serverKeys+keys)
	c := newClient(t, trustTestCA)
	_, _, err := connect(t, s.TLS(), c.TLS("localhost"))
	if err == nil || !strings.Contains(err.Error(), "CN=node1 is valid from 0001-01-01T00:00:00Z to ") ||
		strings.Contains(err.Error(), "current time") {
		t.Error(err)
	}
}

func TestExpiring(t *testing.T) {
	s := newServer(t, "SSL", nil, serverKeys+keyFile(t, "server"))
	end := s.Stores().current().certificate.Leaf.NotAfter
	for days, want := range map[int]string{-31: "", -29: "certificate expires at ", 1: "certificate has expired at "} {
		err := s.Stores().Expiring(end.AddDate(0, 0, days))
		if want == "" && err != nil {
			t.Error(err)
		} else if want != "" {
			checkProblem(t, err, want)
		}
	}
	if err := newClient(t).Stores().Expiring(end); err != nil {
		t.Errorf("without a certificate: %v", err)
	}
}

// TestRefused: a node reports why others do not accept its certificate.
func TestRefused(t *testing.T) {
	keys := filepath.Join(t.TempDir(), "keys.pem")
	certify(t, keys, time.Time{}, "node1", "localhost")
	ca := pki.Root("ca")
	server := ca.Issue("node1", extendedUsage(x509.ExtKeyUsageServerAuth))
	const trust = "ssl.truststore.type=PEM\nssl.truststore.location="
	for _, tt := range []struct{ reason, lines, want string }{
		{"none", trustTestCA, "set ssl.keystore.location"},
		{"expired", trustTestCA + serverKeys + keys,
			keys + " (line 4): x509: certificate has expired or is not yet valid: CN=node1 is valid from"},
		{"only for servers", trusting(ca) + "\n" + owning(server), "extended key usage lacks clientAuth"},
		{"another CA", trust + keys + "\n" + clientKeys, x509.UnknownAuthorityError{}.Error()},
		{"a CA that others may lack", trustTestCA + clientKeys, "their trust stores may lack its CA, "},
	} {
		if got := newClient(t, tt.lines).Stores().Refused(); !strings.Contains(got, tt.want) {
			t.Errorf("%s: %s", tt.reason, got)
		}
	}
}

func TestPlaintext(t *testing.T) {
	s, serverErr := ReadServer("PLAINTEXT", properties(t, "ssl.keystore.location=none"), nil)
	c, clientErr := ReadClient("PLAINTEXT", "sasl.mechanism", properties(t, "ssl.keystore.location=none"))
	if s != nil || c != nil || serverErr != nil || clientErr != nil {
		t.Fatal(s, c, serverErr, clientErr)
	}
	if s.TLS() != nil || s.Mechanisms() != nil || s.Stores() != nil || c.TLS("x") != nil || c.Mechanism() != nil ||
		c.Stores() != nil || s.Stores().Expiring(time.Time{}) != nil {
		t.Error("nil is not PLAINTEXT")
	}
}

// What a listener cannot honour is refused.
func TestRefusedServers(t *testing.T) {
	keys := serverKeys + keyFile(t, "server")
	const module = "org.apache.kafka.common.security.plain.PlainLoginModule required "
	for reason, test := range map[string]struct {
		protocol string
		lines    []string
		err      string
	}{
		"no key store":         {"SSL", nil, "set ssl.keystore.location"},
		"no trust store":       {"SSL", []string{keys, "ssl.client.auth=required"}, "set ssl.truststore.location"},
		"neither":              {"SSL", []string{"ssl.client.auth=requested"}, "set ssl.keystore.location"},
		"another client auth":  {"SSL", []string{keys, "ssl.client.auth=Required"}, "use one of required"},
		"an empty client auth": {"SSL", []string{keys, "ssl.client.auth="}, "use one of required"},
		"a rule that Go lacks": {"SSL", []string{keys, trustTestCA, "ssl.client.auth=required",
			"ssl.principal.mapping.rules=RULE:(?=x)/y/"}, "(?="},
		"a version that Go lacks":  {"SSL", []string{keys, "ssl.enabled.protocols=SSLv3"}, `"SSLv3"`},
		"a protocol that Go lacks": {"SSL", []string{keys, "ssl.protocol=DTLS"}, `"DTLS"`},
		"a suite that Go lacks": {"SSL", []string{keys, "ssl.cipher.suites=TLS_DHE_RSA_WITH_AES_256_GCM_SHA384"},
			`"TLS_DHE_RSA_WITH_AES_256_GCM_SHA384"`},
		"the default mechanism": {"SASL_PLAINTEXT", nil, "set sasl.enabled.mechanisms to one or several of SCRAM-SHA-512"},
		"OAUTHBEARER":           {"SASL_PLAINTEXT", []string{"sasl.enabled.mechanisms=OAUTHBEARER,PLAIN"}, `"OAUTHBEARER"`},
		"no LoginModule": {"SASL_PLAINTEXT", []string{"sasl.enabled.mechanisms=PLAIN"},
			"write listener.name.NAME.plain.sasl.jaas.config=" + module +
				`username="NAME" password="PASSWORD" user_NAME="PASSWORD";`},
		"no LoginModule for SCRAM": {"SASL_PLAINTEXT", []string{"sasl.enabled.mechanisms=SCRAM-SHA-256"},
			".scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="},
		"the module of another": {"SASL_PLAINTEXT", []string{"sasl.enabled.mechanisms=SCRAM-SHA-256",
			`scram-sha-256.sasl.jaas.config=a.B required password="geheim";`}, "does not match sasl.enabled.mechanisms"},
		"the line of a client": {"SASL_PLAINTEXT", []string{"sasl.enabled.mechanisms=PLAIN",
			"sasl.jaas.config=" + module + ";"}, "sasl.jaas.config alone (line 2) is for clients"},
		"no number": {"SASL_PLAINTEXT", []string{"sasl.enabled.mechanisms=PLAIN", "plain.sasl.jaas.config=" + module + ";",
			"connections.max.reauth.ms=x"}, "not a number"},
	} {
		t.Run(reason, func(t *testing.T) {
			s, err := ReadServer(test.protocol, properties(t, test.lines...), nil)
			checkProblem(t, err, test.err)
			if s != nil {
				t.Error("there is a listener")
			}
		})
	}
}

func BenchmarkHandshake(b *testing.B) {
	s := newServer(b, "SSL", nil, serverKeys+keyFile(b, "server"), trustTestCA, "ssl.client.auth=required")
	c := newClient(b, trustTestCA, serverKeys+keyFile(b, "common-name"))
	for b.Loop() {
		if _, _, err := connect(b, s.TLS(), c.TLS("localhost")); err != nil {
			b.Fatal(err)
		}
	}
}
