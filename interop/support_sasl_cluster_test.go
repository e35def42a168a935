//go:build interop

package interop

import (
	"crypto/tls"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	harness "kstorage/internal/testing/cluster"
	"kstorage/internal/testing/tokenserver"
)

const (
	oauthPackage = "org.apache.kafka.common.security.oauthbearer."
	oauthModule  = oauthPackage + "OAuthBearerLoginModule required "
	scramModule  = "org.apache.kafka.common.security.scram.ScramLoginModule required "
	allowedURLs  = "-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls="
)

// issuers are a KDC and a token server.
type issuers struct {
	*kdc
	tokens *tokenserver.Server
}

// securityData returns the path of a certificate or a store. The server's certificate is for localhost.
func securityData(name string) string {
	path, _ := filepath.Abs("../internal/security/testdata/" + name)
	return path
}

func startIssuers(t *testing.T) issuers {
	t.Helper()
	load := func(name string) tls.Certificate {
		c, err := tls.LoadX509KeyPair(securityData(name+".pem"), securityData(name+"-key.pem"))
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	tokens := tokenserver.Start(t, load("server"), load("client").Leaf.PublicKey, load("common-name").Leaf.PublicKey)
	return issuers{startKDC(t), tokens}
}

// saslNode is a Kafka node on localhost, the only name that resolves in both directions without DNS. The name of a
// listener decides its SASL mechanism: see listenerLines.
type saslNode struct {
	*node
	issuers
	addresses map[string]string // by listener
}

// newSASLNode makes a node. It connects to controllers with the listener CONTROLLER, and to brokers with KERBEROS.
func (i issuers) newSASLNode(t *testing.T, id int, roles string, listeners ...string) *saslNode {
	n := &saslNode{node: newNode(t, t.TempDir(), id, roles, []string{"d1"}), issuers: i, addresses: map[string]string{}}
	var endpoints []string
	protocols := map[string]bool{}
	for _, name := range listeners {
		n.addresses[name] = fmt.Sprint("localhost:", harness.SharedPort())
		endpoints = append(endpoints, name+"://"+n.addresses[name])
	}
	for _, name := range append(listeners, "CONTROLLER", "KERBEROS") {
		protocol, lines := i.listenerLines(t, name)
		protocols[name+":"+protocol] = true
		for _, line := range lines {
			n.properties = append(n.properties, "listener.name."+strings.ToLower(name)+"."+line)
		}
	}
	n.properties = append(n.properties, "listeners="+strings.Join(endpoints, ","),
		"listener.security.protocol.map="+strings.Join(slices.Sorted(maps.Keys(protocols)), ","),
		"inter.broker.listener.name=KERBEROS", "sasl.kerberos.service.name=kafka",
		"sasl.kerberos.principal.to.local.rules=RULE:[1:$1],RULE:[2:$1]")
	return n
}

// listenerLines returns the protocol of a listener, and its settings without their prefix.
func (i issuers) listenerLines(t *testing.T, name string) (protocol string, lines []string) {
	kerberos := "gssapi.sasl.jaas.config=" + i.withKeytab("kafka", "kafka/localhost@"+nodeRealm)
	unsecured := []string{"sasl.enabled.mechanisms=OAUTHBEARER", "oauthbearer.sasl.jaas.config=" + oauthModule + ";"}
	switch name {
	case "ENCRYPTED":
		keys := i.path("server.pem")
		writeFile(t, keys, readFile(t, securityData("server-key.pem"))+readFile(t, securityData("server.pem")))
		return "SASL_SSL", []string{kerberos, "ssl.keystore.type=PEM", "ssl.keystore.location=" + keys}
	case "DELEGATED":
		return "SASL_PLAINTEXT", []string{
			"sasl.enabled.mechanisms=SCRAM-SHA-256", "scram-sha-256.sasl.jaas.config=" + scramModule + ";",
		}
	case "UNSECURED":
		return "SASL_PLAINTEXT", unsecured
	case "OAUTH", "OAUTH_CONTROLLER":
		return "SASL_PLAINTEXT", append(unsecured,
			"oauthbearer.sasl.server.callback.handler.class="+oauthPackage+"OAuthBearerValidatorCallbackHandler",
			"sasl.oauthbearer.jwks.endpoint.url="+i.tokens.URL+"/keys",
			"sasl.oauthbearer.expected.audience="+tokenserver.Audience,
			"sasl.oauthbearer.expected.issuer="+tokenserver.Issuer)
	}
	return "SASL_PLAINTEXT", []string{kerberos}
}

// kafkaOpts is the environment of a command that needs the KDC.
func (k *kdc) kafkaOpts() []string { return []string{"KAFKA_OPTS=" + profileOption(k.profile)} }

// formatWith runs kstorage format.
func (n *saslNode) formatWith(t *testing.T, args ...string) result {
	t.Helper()
	return kstorage(t, n.dir(), n.kafkaOpts(), append([]string{"format", "-c", n.config}, args...)...)
}

func (n *saslNode) start(t *testing.T) *server {
	t.Helper()
	return startWithProperties(t, n.node, profileOption(n.profile), allowedURLs+n.tokens.URL+"/keys")
}

// startWithProperties starts a Kafka server with system properties, each in the form -DNAME=VALUE.
func startWithProperties(t *testing.T, n *node, properties ...string) *server {
	t.Helper()
	return runServer(t, n, lab.kafka.serverWith(properties, n.config))
}

// controllersAt returns the setting with the addresses of one listener of the nodes.
func controllersAt(listener string, nodes ...*saslNode) string {
	var addresses []string
	for _, n := range nodes {
		addresses = append(addresses, n.addresses[listener])
	}
	return "controller.quorum.bootstrap.servers=" + strings.Join(addresses, ",")
}

// writeClientFile writes the properties of a client, and returns the path.
func writeClientFile(t *testing.T, lines ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "client.properties")
	if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// kerberosFile returns the lines of a client's file with a LoginModule.
func kerberosFile(module string, more ...string) []string {
	return append([]string{
		"security.protocol=SASL_PLAINTEXT", "sasl.kerberos.service.name=kafka", "sasl.jaas.config=" + module,
	}, more...)
}

// oauthFile returns the lines of a client's file with the options of its LoginModule.
func oauthFile(options string, more ...string) []string {
	return append([]string{
		"security.protocol=SASL_PLAINTEXT", "sasl.mechanism=OAUTHBEARER", "sasl.jaas.config=" + oauthModule + options + ";",
	}, more...)
}

// tokenFile is oauthFile for Kafka's handler and the URL of a token endpoint.
func tokenFile(url, options string, more ...string) []string {
	return oauthFile(options, append([]string{
		"sasl.login.callback.handler.class=" + oauthPackage + "OAuthBearerLoginCallbackHandler",
		"sasl.oauthbearer.token.endpoint.url=" + url, "sasl.login.retry.backoff.max.ms=200",
	}, more...)...)
}

func withSecret(client string) string {
	return fmt.Sprintf(`clientId="%s" clientSecret="%s" `, client, tokenserver.Secret)
}
