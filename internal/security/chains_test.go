package security

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/base/problem"
	"kstorage/internal/testing/pki"
	"kstorage/internal/testing/tier"
)

var (
	kafkaLibs = flag.String("kafka-libs", "", "record testdata/chains-javaN.txt with the jars in this directory")
	javaPath  = flag.String("java", "/usr/bin/java", "the Java that records")
)

// The verdicts.
const (
	accepts = "accepts"
	refuses = "refuses"
)

// onlyWeRefuse has the cases that package x509 cannot follow, with the cause that the error and the start must name.
// COMPAT.md lists them.
var onlyWeRefuse = map[string]string{
	"leaf: SHA-1":                          "is signed with ECDSA-SHA1",
	"intermediate: SHA-1":                  "is signed with ECDSA-SHA1",
	"intermediate out of order: SHA-1":     "is signed with ECDSA-SHA1",
	"new key of a CA with path length 0":   "has the path length 0",
	"RSA-PSS, the longest salt":            "which kstorage cannot verify",
	"URN below a constrained intermediate": "urn:example:node",
}

// onlyJavaRefuses has the chains that we accept from a peer, with the warning of a listener that has one as its own.
// COMPAT.md lists them.
var onlyJavaRefuses = map[string]string{
	"leaf: empty key usage":                  "lacks digitalSignature",
	"leaf: keyCertSign":                      "lacks digitalSignature",
	"leaf: keyEncipherment":                  "lacks digitalSignature",
	"leaf: nsCertType client":                "nsCertType lacks server",
	"leaf: nsCertType server":                "",
	"intermediate: another authority key id": "another key identifier",
	"intermediate: another authority serial": "another serial number",
	"re-signed root, the new one trusted":    "another serial number",
	"re-signed root, the old one sent":       "another serial number",
	"namesake of the root at the end":        "",
	"6 intermediates in reverse":             "",
	"7 intermediates in reverse":             "",
	"9 intermediates in reverse":             "",
}

// onlyWeAccept has the hosts that Java matches with no certificate. COMPAT.md has them.
var onlyWeAccept = []string{
	"host kafka_1: its alternative name", "host kafka_1: its common name",
	"host kafka_1.example: its alternative name", "host kafka_1.example: its common name",
}

func tempFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func trusting(trust ...*pki.Certificate) string {
	return "ssl.truststore.type=PEM\nssl.truststore.certificates=" + inline([]byte(pki.PEM(trust...)))
}

func owning(chain ...*pki.Certificate) string {
	return "ssl.keystore.type=PEM\nssl.keystore.key=" + inline([]byte(pki.KeyStore(chain...)))
}

func (c chainCase) identification() string {
	if c.anyName {
		return ""
	}
	return "https"
}

func recordChains(t *testing.T, cases []chainCase) {
	var input strings.Builder
	for _, c := range cases {
		key := pki.Must(x509.MarshalPKCS8PrivateKey(c.chain[0].Key))
		cells := []string{c.name, c.host, c.identification(), tempFile(t, pki.PEM(c.trust...))}
		for _, der := range slices.Insert(pki.TLS(c.chain...).Certificate, 0, key) {
			cells = append(cells, base64.StdEncoding.EncodeToString(der))
		}
		input.WriteString(strings.Join(cells, "\t") + "\n")
	}
	out, err := exec.CommandContext(t.Context(), *javaPath, "-cp", *kafkaLibs+"/*", "testdata/Chains.java",
		tempFile(t, input.String()), tempFile(t, pki.KeyStore(pki.SelfSigned("kafka")))).CombinedOutput()
	t.Logf("%s", out) // Java's reasons
	if err != nil {
		t.Fatal(err)
	}
}

// javaVerdicts has what each recorded version of Java does in a case.
type javaVerdicts struct{ ofClient, ofServer, serverName []string }

func recordedChains(t *testing.T) map[string]javaVerdicts {
	all := map[string]javaVerdicts{}
	for _, file := range pki.Must(filepath.Glob("testdata/chains-java*.txt")) {
		for line := range strings.Lines(string(read(t, filepath.Base(file)))) {
			if strings.HasPrefix(line, "#") {
				continue
			}
			cells := strings.Split(strings.TrimSpace(line), "\t")
			v := all[cells[0]]
			v.ofClient = append(v.ofClient, cells[1])
			v.ofServer = append(v.ofServer, cells[2])
			v.serverName = append(v.serverName, cells[3])
			all[cells[0]] = v
		}
	}
	return all
}

// asClient connects to a server that sends the chain, and returns the server name that arrives there.
func (c chainCase) asClient(t *testing.T) (serverName string, err error) {
	server := &tls.Config{GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		serverName = hello.ServerName
		return new(pki.TLS(c.chain...)), nil
	}}
	client := newClient(t, trusting(c.trust...), "ssl.endpoint.identification.algorithm="+c.identification())
	_, _, err = connect(t, server, client.TLS(c.host))
	return cmp.Or(serverName, "-"), err
}

// asServer accepts a client that sends the chain.
func (c chainCase) asServer(t *testing.T, clientAuth string) error {
	send := func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return new(pki.TLS(c.chain...)), nil }
	client := &tls.Config{InsecureSkipVerify: true, GetClientCertificate: send}
	server := newServer(t, "SSL", nil, ListenerKey+"=SSL", owning(pki.SelfSigned("server")), trusting(c.trust...),
		"ssl.client.auth="+clientAuth)
	_, _, err := connect(t, server.TLS(), client)
	return err
}

// ownWarnings returns what a node reports about the chain in its own key store.
func (c chainCase) ownWarnings(t *testing.T) (text string) {
	server, err := ReadServer("SSL", properties(t, ListenerKey+"=SSL", owning(c.chain...), trusting(c.trust...)), nil)
	for _, warning := range problem.All(cmp.Or(err, server.Warnings())) {
		text += warning.Error() + "\n"
	}
	return text
}

// TestChainsAsInKafka compares our client and our listener with Kafka's. Where versions of Java differ, we may follow
// either. To record the verdicts again, run it with each version of Java:
//
//	go test ./internal/security -run TestChainsAsInKafka -v -kafka-libs "$KAFKA/libs" -java "$JAVA_HOME/bin/java"
func TestChainsAsInKafka(t *testing.T) {
	tier.Long(t)
	cases := chainCases()
	slices.SortFunc(cases, func(a, b chainCase) int { return strings.Compare(a.name, b.name) })
	if *kafkaLibs != "" {
		recordChains(t, cases)
	}
	recorded := recordedChains(t)
	if len(recorded) != len(cases) {
		t.Errorf("%d cases are recorded, and there are %d", len(recorded), len(cases))
	}
	for _, c := range cases {
		java := recorded[c.name]
		if name := strings.TrimSuffix(c.host, "."); slices.Contains([]string{"kafka", "first", "last"}, name) {
			java.serverName = []string{name} // Java sends no name without a dot
		}
		warning, differs := onlyJavaRefuses[c.name]
		if differs {
			if !slices.Contains(slices.Concat(java.ofClient, java.ofServer), refuses) {
				t.Errorf("%s: Java accepts it too", c.name)
			}
			java.ofClient, java.ofServer = []string{accepts}, []string{accepts}
		}
		serverName, err := c.asClient(t)
		if !slices.Contains(java.serverName, serverName) {
			t.Errorf("%s: the server name is %s, and in Java %q", c.name, serverName, java.serverName)
		}
		if slices.Contains(onlyWeAccept, c.name) {
			java.ofClient = []string{accepts}
		}
		c.compare(t, "client", err, java.ofClient)
		c.compare(t, "listener that requires it", c.asServer(t, "required"), java.ofServer)
		c.compare(t, "listener that requests it", c.asServer(t, "requested"), java.ofServer)

		warnings, cause := c.ownWarnings(t), cmp.Or(warning, onlyWeRefuse[c.name])
		if !strings.Contains(warnings, cause) || (err == nil && cause == "" && warnings != "") {
			t.Errorf("%s: the client has the error %v, and the start reports %q", c.name, err, warnings)
		}
	}
}

func (c chainCase) compare(t *testing.T, side string, err error, java []string) {
	t.Helper()
	ours := accepts
	if err != nil {
		ours = refuses
	}
	cause, differs := onlyWeRefuse[c.name]
	switch {
	case differs && (err == nil || !strings.Contains(err.Error(), cause) || !slices.Contains(java, accepts)):
		t.Errorf("%s: the %s has the error %v, expected %q; Java %s", c.name, side, err, cause, java)
	case !differs && !slices.Contains(java, ours):
		t.Errorf("%s: the %s %s (%q), and Java %s", c.name, side, ours, err, java)
	}
}
