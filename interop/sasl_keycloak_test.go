//go:build interop && parts

package interop

import (
	"crypto/tls"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"kstorage/internal/security/oauth"
)

const (
	plainSecret    = "s3cr3t-plain"
	reservedSecret = "s3cr3t+/%41" // Keycloak expects it in URL encoding, which Kafka does not apply by default
)

func withPlainSecret(client string) string {
	return fmt.Sprintf(`clientId="%s" clientSecret="%s" `, client, plainSecret)
}

// keycloakNode is a Kafka node whose SASL listener and controller listener verify Keycloak's tokens.
type keycloakNode struct {
	*node
	keycloak
}

// TestKeycloak runs the commands against Keycloak, and one Kafka node that verifies its tokens.
func TestKeycloak(t *testing.T) {
	foreign := secretClient("foreign", plainSecret)
	foreign.Mappers = nil
	interactive := secretClient("interactive", plainSecret)
	interactive.ServiceAccount = false
	k := startKeycloak(t, secretClient("tools", plainSecret), secretClient("reserved", reservedSecret),
		signingClient(t, "rsa", "client.pem"), signingClient(t, "ec", "common-name.pem"), foreign, interactive)

	n := k.newNode(t, 1, "broker,controller")
	n.write(t, bootstrapServers(n.node))
	kstorage(t, n.dir(), nil, "format", "-c", n.config, "--cluster-id", clusterID, "--standalone").require(t, 0, "")
	server := startWithProperties(t, n.node, allowedURLs+k.keysURL+","+k.tokenURL)
	tool := newKafkaFeatures(t)
	server.wait(t, started)

	// WithOptions needs a krb5.conf.
	profile := (&kdc{dir: t.TempDir()}).writeProfile(t, "krb5.conf", "localhost", "")
	for _, c := range k.cases(t) {
		t.Run(c.name, func(t *testing.T) {
			address := n.saslAddress()
			if c.listener == "CONTROLLER" {
				address = n.controllerAddress()
			}
			c.options = append(allowAll(c.lines), profileOption(profile))
			c.check(t, c.runOurs(t, address), c.runTheirs(t, address, tool))
		})
	}
	t.Run("assertion in a file", n.testAssertionFile)
	t.Run("join", n.testJoin)
}

func (k keycloak) newNode(t *testing.T, id int, roles string) keycloakNode {
	n := newNode(t, t.TempDir(), id, roles, []string{"d1"},
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
		"sasl.mechanism.controller.protocol=OAUTHBEARER",
		"sasl.oauthbearer.token.endpoint.url="+k.tokenURL, "sasl.oauthbearer.jwks.endpoint.url="+k.keysURL,
		"sasl.oauthbearer.expected.issuer="+k.issuer, "sasl.oauthbearer.expected.audience="+keycloakAudience)
	for _, listener := range []string{"listener.name.sasl.", "listener.name.controller."} {
		mechanism := listener + "oauthbearer."
		n.properties = append(n.properties, listener+"sasl.enabled.mechanisms=OAUTHBEARER",
			mechanism+"sasl.jaas.config="+oauthModule+withPlainSecret("tools")+trustKeycloak("")+";",
			mechanism+"sasl.login.callback.handler.class="+oauthPackage+"OAuthBearerLoginCallbackHandler",
			mechanism+"sasl.server.callback.handler.class="+oauthPackage+"OAuthBearerValidatorCallbackHandler")
	}
	return keycloakNode{n, k}
}

// trustKeycloak returns the options of a LoginModule for Keycloak's CA. Their names begin with the prefix.
func trustKeycloak(prefix string) string {
	return fmt.Sprintf(`%sssl.truststore.type=PEM %[1]sssl.truststore.location="%s" `, prefix, securityData("ca.pem"))
}

func (k keycloak) clientFile(options string, more ...string) []string {
	return tokenFile(k.tokenURL, options+trustKeycloak(""), more...)
}

func (k keycloak) cases(t *testing.T) []clientCase {
	const setting, assertion = "sasl.oauthbearer.", "sasl.oauthbearer.assertion."
	const withID = assertion + "claim.jti.include=true"
	const es256 = assertion + "algorithm=ES256"
	const retriever = setting + "jwt.retriever.class"
	const invalidClient = `"Invalid client or Invalid client credentials"`
	signed := func(client, key string, more ...string) []string {
		return k.clientFile("", append([]string{
			assertion + "private.key.file=" + securityData(key), assertion + "claim.aud=" + k.issuer,
			assertion + "claim.iss=" + client, assertion + "claim.sub=" + client,
		}, more...)...)
	}
	strimzi := func(secret string) []string {
		const options = `oauth.token.endpoint.uri="%s" oauth.client.id=tools oauth.client.secret="%s" `
		return oauthFile(fmt.Sprintf(options, k.tokenURL, secret)+trustKeycloak("oauth."),
			"sasl.login.callback.handler.class=io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler")
	}
	reserved := `clientId=reserved clientSecret="` + reservedSecret + `" `
	otherRealm := strings.Replace(k.tokenURL, "/realms/", "/realms/other-", 1)

	return []clientCase{
		{name: "secret", lines: k.clientFile(withPlainSecret("tools") + `scope="profile email" `)},
		{name: "controller", listener: "CONTROLLER", lines: k.clientFile(withPlainSecret("tools"))},
		{name: "URL encoding", lines: k.clientFile(reserved, setting+"header.urlencode=true")},
		{name: "Strimzi's secret", lines: strimzi(plainSecret)},
		{name: "RS256", lines: signed("rsa", "client-key.pem", withID)},
		{name: "ES256", lines: signed("ec", "common-name-key.pem", withID, es256)},
		{name: "assertion with a client id, for the endpoint", lines: signed("rsa", "client-key.pem", withID,
			setting+"client.credentials.client.id=rsa", assertion+"claim.aud="+k.tokenURL)},

		{name: "no jti", lines: signed("rsa", "client-key.pem"), failure: `(?s)"Token jti claim is required".*` + withID},
		{name: "another key", lines: signed("ec", "server-key.pem", withID, es256),
			failure: `(?s)Signature on JWT token failed validation.*the assertion's key`},
		{name: "assertion for another server", lines: signed("rsa", "client-key.pem", withID, assertion+"claim.aud=other"),
			failure: `"Invalid token audience"`},
		{name: "jwt-bearer",
			lines:   signed("rsa", "client-key.pem", withID, retriever+"="+oauthPackage+"JwtBearerJwtRetriever"),
			failure: `(?s)` + invalidClient + `.*remove ` + retriever},
		{name: "wrong secret", lines: k.clientFile(`clientId=tools clientSecret="s3cr3t-not" `), failure: invalidClient},
		{name: "Strimzi's wrong secret", lines: strimzi("s3cr3t-not"), failure: invalidClient},
		{name: "no URL encoding", lines: k.clientFile(reserved), failure: setting + "header.urlencode=true"},
		{name: "no service account", lines: k.clientFile(withPlainSecret("interactive")),
			failure: `"Client not enabled to retrieve service account"`},
		{name: "unknown scope", lines: k.clientFile(withPlainSecret("tools") + "scope=none "),
			failure: `"Invalid scopes: none"`},
		{name: "unknown realm", lines: tokenFile(otherRealm, withPlainSecret("tools")+trustKeycloak("")),
			failure: `(?s)"Realm does not exist".*token endpoint`},
		{name: "URL of the realm", lines: tokenFile(k.issuer, withPlainSecret("tools")+trustKeycloak("")),
			failure: `(?s)405.*token endpoint`},
		{name: "default audience", lines: k.clientFile(withPlainSecret("foreign")),
			failure: `(?s)invalid_token.*the audience "account".*sasl.oauthbearer.expected.audience`},
	}
}

// testAssertionFile has no comparison with Kafka's tool, because Keycloak accepts an assertion only once.
func (n keycloakNode) testAssertionFile(t *testing.T) {
	pair, err := tls.LoadX509KeyPair(securityData("client.pem"), securityData("client-key.pem"))
	if err != nil {
		t.Fatal(err)
	}
	claims := map[string]any{"iss": "rsa", "sub": "rsa", "aud": n.issuer}
	signed, err := oauth.Assertion{Key: pair.PrivateKey, Payload: claims, After: time.Hour, HasID: true}.Sign(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "assertion")
	writeFile(t, path, signed)
	c := clientCase{lines: n.clientFile("", "sasl.oauthbearer.assertion.file="+path)}
	c.runOurs(t, n.saslAddress()).require(t, 0, "metadata.version")
	c.runOurs(t, n.saslAddress()).require(t, 1, `"Token reuse detected"`)
}

// testJoin formats brokers with the settings of their controller listener.
func (n keycloakNode) testJoin(t *testing.T) {
	for i, option := range []string{"--auto", "--cluster-id-from-quorum"} {
		broker := n.newNode(t, 2+i, "broker")
		broker.write(t, bootstrapServers(n.node))
		requireJoin(t, broker.node, nil, option)
	}
}
