package security

import (
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/base/problem"
	"kstorage/internal/security/issuer"
	"kstorage/internal/testing/tokenserver"
)

const (
	kerberosLine = "sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required "
	oauthLine    = "sasl.mechanism=OAUTHBEARER\nsasl.jaas.config=" + kafkaPackage +
		"oauthbearer.OAuthBearerLoginModule required "
	withKafkaHandler   = ";\n" + handlerKey + "=" + kafkaHandler + "\n"
	withStrimziHandler = ";\n" + handlerKey + "=io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler\n"
)

func TestInvalidSettingsOfIssuers(t *testing.T) {
	const cache = kerberosLine + "useTicketCache=true serviceName=kafka;\n"
	const endpoint = oauthLine + withKafkaHandler + endpointKey + "=http://issuer.test\n"
	const key = endpoint + assertionPrefix + "claim.iss=a\n" + assertionPrefix + "private.key.file=testdata/"
	for file, want := range map[string]string{
		"":                               "for another mechanism than Kafka's default GSSAPI, set sasl.mechanism",
		kerberosLine + ";":               "neither useKeyTab=true nor useTicketCache=true",
		kerberosLine + "useKeyTab=true;": "has no principal",
		"sasl.jaas.config=a.B required;": "exists only in Java, use Kafka's kafka-features.sh",
		cache + "sasl.login.class=a.B":   "sasl.login.class names a Java class",
		cache + handlerKey + "=a.B":      "kafka-metadata-quorum.sh",
		cache + "KAFKA_OPTS=-Djava.security.krb5.realm=A": "set both or neither",

		"sasl.mechanism=AWS_MSK_IAM": "use Kafka's kafka-features.sh",
		oauthLine + ";\n" + handlerKey + "=software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler": "kafka-features",
		oauthLine + withKafkaHandler: endpointKey + " is not set",
		oauthLine + "clientId=a clientSecret=s3cr3t" + withKafkaHandler + endpointKey + "=s3cr3t": "not an http or https URL",
		oauthLine + "extension_a1=s3cr3t" + withKafkaHandler + endpointKey + "=file:a":            "not a valid SASL",
		endpoint: "the client id or the client secret is not set",
		endpoint + oauthPrefix + "jwt.retriever.class=a.B": "names a Java class",
		key + "none":                 "no such file",
		key + "ca.pem":               "it has no private key",
		key + "jaas.conf":            "it is corrupt",
		key + "server-key.pem":       "does not match " + assertionPrefix + "algorithm",
		key + "client-key-3des.pem":  "check " + assertionPrefix + "private.key.passphrase",
		key + "client-key-pkcs1.pem": "not one in PKCS#8",
		key + "client-key.pem\n" + assertionPrefix + "template.file=testdata/ca.pem":          "it is not JSON",
		key + "client-key.pem\nKAFKA_OPTS=-Dorg.apache.kafka.sasl.oauthbearer.allowed.files=": "is not allowed",
		oauthLine + withStrimziHandler:                                   "has no credentials",
		oauthLine + `oauth.access.token="a s3cr3t"` + withStrimziHandler: "is not a token",
		oauthLine + `oauth.refresh.token="s3cr3t"` + withStrimziHandler:  "use Kafka's kafka-features.sh",
	} {
		_, err := ReadCommandClient("SASL_PLAINTEXT", "sasl.mechanism", properties(t, file))
		var text string
		for _, e := range problem.All(err) {
			text += fmt.Sprintln(e, e.(*problem.Problem).Fix)
		}
		if !strings.Contains(text, want) || strings.Contains(text, "s3cr3t") {
			t.Errorf("%s\n%swant %s", file, text, want)
		}
	}
}

// firstMessage returns what the mechanism of a client's file sends first.
func firstMessage(t *testing.T, lines ...string) string {
	t.Helper()
	c, err := ReadCommandClient("SASL_PLAINTEXT", "sasl.mechanism", properties(t, lines...))
	if err != nil {
		t.Fatal(err)
	}
	_, first, err := c.Mechanism().Authenticate(t.Context(), "node:1")
	if err != nil {
		t.Fatal(err)
	}
	return string(first)
}

// The requests are those of Kafka 4.4.0 and Strimzi 0.17.1. The interop tests compare them, with Strimzi 0.18.1, which
// differs only in that it URL-encodes the client's id and secret.
func TestRequestsForTokens(t *testing.T) {
	certificate, err := tls.LoadX509KeyPair("testdata/server.pem", "testdata/server-key.pem")
	if err != nil {
		t.Fatal(err)
	}
	server := tokenserver.Start(t, certificate, certificate.Leaf.PublicKey)
	const secret = `clientId=a clientSecret="` + tokenserver.Secret + `" scope="b+c" `
	endpoint := endpointKey + "=" + server.URL + "/token\n"
	for file, want := range map[string]string{
		oauthLine + secret + withKafkaHandler + endpoint: "a:s3cr3t+/= map[grant_type:[client_credentials] scope:[b c]]",
		oauthLine + secret + ";\n" + endpoint + oauthPrefix + "header.urlencode=true\n" + handlerKey + "=" + kafkaPackage +
			"oauthbearer.secured.OAuthBearerLoginCallbackHandler": "a:s3cr3t%2B%2F%3D " +
			"map[grant_type:[client_credentials] scope:[b+c]]",
		oauthLine + withKafkaHandler + endpoint + oauthPrefix + "jwt.retriever.class=" + kafkaPackage +
			"oauthbearer.JwtBearerJwtRetriever\n" + assertionPrefix + "algorithm=ES256\n" + assertionPrefix +
			"private.key.file=testdata/server-key.pem": ": map[assertion:[map[alg:ES256 typ:JWT] " +
			"map[exp:300 iat:0 nbf:-60]] grant_type:[urn:ietf:params:oauth:grant-type:jwt-bearer]]",
		oauthLine + "oauth.client.id=unused oauth.ssl.truststore.type=PEM" + withStrimziHandler +
			"OAUTH_CLIENT_ID=b\nOAUTH_SSL_TRUSTSTORE_LOCATION=testdata/ca.pem\nOAUTH_CLIENT_SECRET=" + tokenserver.Secret +
			"\nKAFKA_OPTS=-Doauth.token.endpoint.uri=" + server.TLSURL + "/token": "b:s3cr3t+/= " +
			"map[grant_type:[client_credentials]]",
	} {
		before := len(server.Requests())
		first := firstMessage(t, file)
		if got := server.Requests()[before:]; !slices.Equal(got, []string{want}) || !strings.Contains(first, "Bearer eyJ") {
			t.Errorf("%s\nrequests %q", file, got)
		}
	}
}

func TestHintOnURLEncodingForStrimzi(t *testing.T) {
	certificate, err := tls.LoadX509KeyPair("testdata/server.pem", "testdata/server-key.pem")
	if err != nil {
		t.Fatal(err)
	}
	server := tokenserver.Start(t, certificate)
	file := oauthLine + `oauth.token.endpoint.uri="` + server.URL + `/token" oauth.client.id=a oauth.client.secret=`
	for rest, place := range map[string]string{
		`"s3cr3t+x"` + withStrimziHandler:                         "the variable OAUTH_CLIENT_SECRET",
		`"s3cr3t%x"` + withStrimziHandler:                         "the variable OAUTH_CLIENT_SECRET",
		`"s3cr3t-x"` + withStrimziHandler:                         "",
		`"s3cr3t-x"` + withStrimziHandler + "OAUTH_CLIENT_ID=a+b": "the variable OAUTH_CLIENT_ID",

		// A variable would not override the system property.
		"x" + withStrimziHandler + "KAFKA_OPTS=-Doauth.client.secret=s3cr3t+x": "-Doauth.client.secret in KAFKA_OPTS",
	} {
		c, err := ReadCommandClient("SASL_PLAINTEXT", "sasl.mechanism", properties(t, file+rest))
		if err != nil {
			t.Fatal(err)
		}
		_, _, err = c.Mechanism().Authenticate(t.Context(), "node:1")
		refusal, isRefusal := errors.AsType[*issuer.Error](err)
		if !isRefusal {
			t.Fatalf("%s: %v", rest, err)
		}
		text := fmt.Sprintln(refusal, refusal.Fix)
		hasHint := strings.Contains(text, "URL encoding")
		if hasHint != (place != "") || !strings.Contains(text, place) || strings.Contains(text, "s3cr3t") {
			t.Errorf("%s\n%s", rest, text)
		}
	}
}

func TestUnsecuredToken(t *testing.T) {
	options := strings.ReplaceAll(`#StringClaim_sub=alice #NumberClaim_n="1.5" #ListClaim_scope=",a,b" #Extension_id=x;`,
		"#", unsecuredPrefix)
	parts := strings.Split(firstMessage(t, oauthLine+options), ".")
	claims, _ := base64.RawURLEncoding.DecodeString(parts[1])
	if !strings.HasSuffix(string(claims), `"n":1.5,"scope":["a","b"],"sub":"alice"}`) || parts[2] != "\x01id=x\x01\x01" {
		t.Errorf("%s, %q", claims, parts[2])
	}
}

// A running node connects only with the mechanisms that its own listeners can have.
func TestNodeRefusesIssuers(t *testing.T) {
	const key = "sasl.mechanism.controller.protocol"
	get := properties(t, ListenerKey+"=CONTROLLER", "gssapi."+kerberosLine+"useTicketCache=true serviceName=kafka;")
	if c, err := ReadCommandClient("SASL_PLAINTEXT", key, get); err != nil || c.Mechanism().Name() != "GSSAPI" {
		t.Errorf("a command: %v", err)
	}
	_, err := ReadClient("SASL_PLAINTEXT", key, get)
	checkProblem(t, err, key+" GSSAPI is not supported")
}

func TestSystemProperties(t *testing.T) {
	got := systemProperties(properties(t, `JAVA_TOOL_OPTIONS=-Da=1 -Db="x y"  '-Dc=2'`, `KAFKA_OPTS=-Xmx1g -Da="3`))
	if want := `map[a:{"3 KAFKA_OPTS} b:{x y JAVA_TOOL_OPTIONS} c:{2 JAVA_TOOL_OPTIONS}]`; fmt.Sprint(got) != want {
		t.Errorf("%v", got)
	}
}

func TestProxy(t *testing.T) {
	options := systemProperties(properties(t,
		"KAFKA_OPTS=-Dhttps.proxyHost=proxy -Dhttps.proxyPort=3128 -Dhttp.nonProxyHosts=*.inside.test|10.*"))
	for address, want := range map[string]string{
		"https://issuer.test": "http://proxy:3128", "http://issuer.test": "<nil>", "https://a.Inside.test": "<nil>",
		"https://10.1.1.1": "<nil>", "https://localhost:1": "<nil>",
	} {
		target, _ := url.Parse(address)
		if got := fmt.Sprint(proxyFor(target, options)); got != want {
			t.Errorf("%s: %s", address, got)
		}
	}
}
