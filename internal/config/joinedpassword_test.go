package config

import (
	"fmt"
	"strings"
	"testing"

	"kstorage/features"
	"kstorage/internal/base/problem"
)

const joinedBase = "process.roles=broker,controller\nnode.id=1\ncontroller.listener.names=CONTROLLER\n" +
	"listeners=PLAINTEXT://a:1,CONTROLLER://a:2\ncontroller.quorum.bootstrap.servers=a:2\n"

// messagesFor returns all that the tools can say about an input.
func messagesFor(in Input) (text string, isRefused bool) {
	c, err := Parse(in, nil)
	isRefused = err != nil
	var lines []string
	if c != nil {
		lines = append(c.Warnings, c.FormerTypeWarnings(features.OldestRelease())...)
	}
	for _, e := range problem.All(err) {
		lines = append(lines, fmt.Sprintf("%+v", *e.(*problem.Problem)))
	}
	return strings.Join(lines, "\n"), isRefused
}

func TestJoinedPasswordInEachSetting(t *testing.T) {
	for i := range settings {
		s := &settings[i]
		value := strings.NewReplacer(null, "", required, "").Replace(s.fallback)
		for _, lenient := range []bool{false, true} {
			content := joinedBase + s.name + "=" + value + "ssl.key.password=s3same\n"
			text, _ := messagesFor(Input{File: "f", Content: []byte(content), Lenient: lenient})
			if strings.Contains(strings.ToLower(text), "s3same") || !strings.Contains(text, "a line break is missing") {
				t.Errorf("%s, lenient %v:\n%s", s.name, lenient, text)
			}
		}
	}
}

func TestJoinedPasswordInOtherForms(t *testing.T) {
	for name, in := range map[string]Input{
		"blanks":     {Content: []byte(joinedBase + "node.id=1ssl.key.password = s3same")},
		"a query":    {Content: []byte(joinedBase + "node.id=1?assl.key.password=s3same")},
		"no sign":    {Content: []byte(joinedBase + "node.id=1ssl.key.password s3same")},
		"Kafka 3.9":  {Content: []byte(joinedBase + "node.id=1password.encoder.secret=s3same")},
		"a colon":    {Content: []byte(joinedBase + "node.id=1ssl.key.password: s3same")},
		"a prefix":   {Content: []byte(joinedBase + "node.id=1listener.name.a.plain.sasl.jaas.config=M a=s3same;")},
		"two lines":  {Content: []byte(joinedBase + "node.id=1ssl.key.password=s3samessl.keystore.password=s3same")},
		"a variable": {Content: []byte(joinedBase), Variables: []string{"KAFKA_NODE_ID=1KAFKA_SSL_KEY_PASSWORD=s3same"}},
	} {
		text, isRefused := messagesFor(in)
		if !isRefused || strings.Contains(text, "s3same") || !strings.Contains(text, "a line break is missing") {
			t.Errorf("%s:\n%s", name, text)
		}
	}
}

func TestValuesThatOnlyResembleAJoinedPassword(t *testing.T) {
	for _, line := range []string{
		"sasl.oauthbearer.token.endpoint.url=https://a/token?client.secret=a&password=b",
		"sasl.oauthbearer.jwks.endpoint.url=https://a/keys?b=c&ssl.truststore.password=d",
		`sasl.jaas.config=a.Module required password="a" ssl.truststore.password="b";`,
		`listener.name.controller.oauthbearer.sasl.jaas.config=a.Module required oauth.ssl.truststore.password="b" ;`,
		"plugin.client.settings=ssl.key.password=a,ssl.keystore.password=b",
		"plugin.url=jdbc:postgresql://a/b?password=c",
		"ssl.keystore.location=/etc/kafka/ssl.keystore.key",
		"ssl.keystore.location=${dir:/etc/sasl.jaas.config:path}",
		"ssl.key.password=password=a",
		"ssl.keystore.location=kafka_ssl_keystore_key ",
		`ssl.keystore.location=/etc/kafka/ssl.keystore.key\t \n`,
	} {
		in := Input{File: "f", Content: []byte(joinedBase + line)}
		if text, _ := messagesFor(in); text != "" {
			t.Errorf("%s:\n%s", line, text)
			continue
		}
		c, _ := Parse(in, nil)
		key, want, _ := strings.Cut(strings.TrimSuffix(strings.TrimSpace(line), `\t \n`), "=")
		if got, _, _ := c.Plugin(key); got != want && !strings.HasPrefix(key, "plugin.") { // only Java reads those
			t.Errorf("%s has the value %s", line, got)
		}
	}
}

// The parser of JAAS lines names the fault of such a line, so nothing may blame a line break.
func TestOptionOfModuleIsNoJoinedPassword(t *testing.T) {
	const option = `oauth.ssl.truststore.password="b"`
	for name, value := range map[string]string{
		"no semicolon":           `a.Module required ` + option,
		"another flag":           `a.Module\tOptional\t` + option,
		"no flag":                `a.Module ` + option,
		"a semicolon in a value": `a.Module required a="b;\\"" c='d;' ` + option,
		"an open quotation":      `a.Module required a="b; ssl.truststore.password=c`,
		"a comment at the end":   `a.Module required ` + option + `; // for Keycloak`,
		"two semicolons":         `a.Module required a="b"; ` + option + `;`,
	} {
		if text, _ := messagesFor(Input{File: "f", Content: []byte(joinedBase + "sasl.jaas.config=" + value)}); text != "" {
			t.Errorf("%s:\n%s", name, text)
		}
	}
}

func TestLineJoinedToJAASLine(t *testing.T) {
	const (
		key    = "listener.name.controller.plain.sasl.jaas.config="
		plain  = key + `a.Module required password="s3same"`
		option = key + `a.Module required oauth.ssl.truststore.password="s3same"`
	)
	for line, joined := range map[string]string{
		plain + ";" + plain + ";":           "sasl.jaas.config",
		plain + plain + ";":                 "sasl.jaas.config",
		option + ";" + plain + ";":          "sasl.jaas.config",
		plain + ";ssl.key.password=s3same":  "ssl.key.password",
		option + ";ssl.key.password=s3same": "ssl.key.password",
		key + "ssl.key.password = s3same":   "ssl.key.password",
	} {
		text, _ := messagesFor(Input{File: "f", Content: []byte(joinedBase + line)})
		isNamed := strings.Contains(text, "the setting "+joined) && strings.Contains(text, "a line break is missing")
		if strings.Contains(text, "s3same") || !isNamed {
			t.Errorf("%s:\n%s", line, text)
		}
	}
}
