package node

import (
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/config"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/security"
	"kstorage/internal/testing/tier"
)

var kafkaLibs = flag.String("kafka-libs", "", "record "+verdictsFile+" with the jars in this directory")

// verdictsFile has what Kafka 4.4.0 on OpenJDK 17.0.15 does with each case. A verdict is the principal that a
// controller has at its own listener, or one of these.
const (
	verdictsFile = "testdata/secured.txt"
	startRefused = "refused"
	noConnection = "no connection"
)

// unlikeKafka has our verdicts where they differ.
var unlikeKafka = map[string]string{
	"sha1.pem trusts ca.pem":                                  noConnection, // with a warning at the start
	"ssl.cipher.suites=TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA384": startRefused, // Go has no suite of the list

	"peer-AES.pem trusts ca.pem": "User:CN=peer", // Java 17 cannot decrypt the key
	// The certificate of a key is trusted. Java fails on the rest of its chain.
	"openssl.p12 trusts openssl.p12":         "User:CN=node",
	"legacy.p12 trusts legacy.p12":           "User:CN=node",
	"unencrypted.p12 trusts unencrypted.p12": "User:CN=node",
	"sha512.p12 trusts sha512.p12":           "User:CN=node",
	// The certificate of a key is trusted. Java's client does not send it, because its issuer is not.
	"peer.pem trusts foreign-key.p12":            "User:CN=peer",
	"peer.pem trusts peer+negative.p12":          "User:CN=peer",
	"peer.pem trusts negative+peer.p12":          "User:CN=peer",
	"peer+negative.p12 trusts peer+negative.p12": "User:CN=negative",
	"negative+peer.p12 trusts negative+peer.p12": "User:CN=negative",
	// The listener chooses its key by the host name that the client sends.
	"foreign-key.p12 trusts ca.pem":          "User:CN=peer",
	"foreign-key.p12 trusts foreign-key.p12": "User:CN=other",
	// Kafka checks the value although it has no effect.
	"PLAINTEXT " + ofController + "ssl.client.auth=Required":      "User:ANONYMOUS",
	"SASL_PLAINTEXT " + ofController + "ssl.client.auth=Required": "User:node",
}

func securityCases() []securityCase {
	return slices.Concat(settingCases(), storeCases(), tlsCases(), saslCases())
}

// write writes server.properties into dir. more overrides its lines.
func (c securityCase) write(t *testing.T, dir, more string) (file string) {
	t.Helper()
	file = filepath.Join(dir, "server.properties")
	text := "process.roles=controller\nnode.id=1\ncontroller.listener.names=CONTROLLER\n" +
		"listeners=CONTROLLER://localhost:9093\ncontroller.quorum.bootstrap.servers=localhost:9093,localhost:9094\n" +
		"listener.security.protocol.map=UNUSED:SASL_SSL,CONTROLLER:" + c.protocol + "\n" + c.lines + "\n" + more
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func (c securityCase) env(name string) (string, bool) {
	value, ok := map[string]string{"KAFKA_OPTS": c.kafkaOpts}[name]
	return value, ok
}

func (c securityCase) settings(t *testing.T) (*config.Config, settings, error) {
	t.Helper()
	loaded, err := config.Load(c.write(t, t.TempDir(), ""), c.env)
	if err != nil {
		return nil, settings{}, err
	}
	users := func(mechanism, user string) (security.Credential, bool) {
		return credentialOf(scramRecord(t, mechanism, user, "secret")), user == "node"
	}
	s, err := newSettings(loaded, func() string { return "localhost" }, users)
	return loaded, s, err
}

// verdict connects a controller to its own listener.
func (c securityCase) verdict(t *testing.T) (string, error) {
	_, s, err := c.settings(t)
	if err != nil {
		return startRefused, err
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var principal security.Principal
	server := wire.NewServer(wire.ServerConfig{
		APIs:     []wire.API{{Key: int16(kmsg.SASLHandshake), Max: 1}, {Key: int16(kmsg.SASLAuthenticate), Max: 2}},
		Security: s.Listeners[0].Security, Logger: slog.New(slog.DiscardHandler),
		Versions: func() wire.VersionInfo { return wire.VersionInfo{} },
		Handled:  func(h *wire.Handled) { principal = h.Principal },
	})
	go server.Serve(listener)
	address := fmt.Sprint("localhost:", listener.Addr().(*net.TCPAddr).Port)
	client := wire.NewClient(address, wire.Self{}, wire.Secure(s.ToControllers, wire.Self{}, nil))
	_, err = client.Version(t.Context(), int16(kmsg.ApiVersions))
	client.Close()
	server.Close()
	if err != nil {
		return noConnection, err
	}
	return principal.String(), nil
}

func recordVerdicts(t *testing.T) {
	var list []byte
	for _, c := range securityCases() {
		list = fmt.Appendf(list, "%s\t%s\t%s\n", c.name, c.kafkaOpts, c.write(t, t.TempDir(), ""))
	}
	input := filepath.Join(t.TempDir(), "cases")
	if err := os.WriteFile(input, list, 0o600); err != nil {
		t.Fatal(err)
	}
	java := exec.CommandContext(t.Context(), "java", "-cp", *kafkaLibs+"/*", "testdata/Secured.java", input, verdictsFile)
	if out, err := java.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

func kafkaVerdicts(t *testing.T) map[string]string {
	t.Helper()
	text, err := os.ReadFile(verdictsFile)
	if err != nil {
		t.Fatal(err)
	}
	verdicts := map[string]string{}
	for line := range strings.Lines(string(text)) {
		name, verdict, _ := strings.Cut(strings.TrimSpace(line), "\t")
		verdicts[name] = verdict
	}
	return verdicts
}

// Where Kafka's controllers connect, ours do, with the same principal. unlikeKafka has all differences.
func TestSecurityAsInKafka(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	if *kafkaLibs != "" {
		recordVerdicts(t)
	}
	verdicts := kafkaVerdicts(t)
	for _, c := range securityCases() {
		want, differs := unlikeKafka[c.name]
		if !differs {
			want = verdicts[c.name]
		}
		got, err := c.verdict(t)
		if errors.Is(err, security.ErrNotEnforced) && strings.Contains(c.name, "TLS_AES_256_GCM_SHA384") {
			continue // Go cannot offer only one of the suites of TLS 1.3
		}
		// A configuration that can never connect may be refused at once.
		if got != want && (got != startRefused || want != noConnection || differs) {
			t.Errorf("%s: %s, expected %q: %v", c.name, got, want, err)
		}
	}
}
