package quorumauth

import (
	"os"
	"strings"
	"testing"

	"kstorage/internal/config"
	_ "kstorage/internal/testing/isolated"
	"kstorage/internal/testing/pki"
)

// These are parts of a file, in which the last line of a key counts.
const (
	controller = `process.roles=controller
node.id=1
listeners=CONTROLLER://localhost:9093
controller.listener.names=CONTROLLER
controller.quorum.bootstrap.servers=localhost:9093,b:9093,c:9093
config.providers=vault,env,dir
config.providers.vault.class=com.example.Vault
config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
`
	own         = "listener.name.controller."
	protocol    = "listener.security.protocol.map=CONTROLLER:"
	servers     = "controller.quorum.bootstrap.servers="
	plainModule = "org.apache.kafka.common.security.plain.PlainLoginModule required "
	scramModule = "org.apache.kafka.common.security.scram.ScramLoginModule required "
	plainJAAS   = own + "plain.sasl.jaas.config="
	scramJAAS   = own + "scram-sha-512.sasl.jaas.config="
	sasl        = protocol + "SASL_SSL\n" + mechanismKey + "="
	plain       = sasl + "PLAIN\n" + plainJAAS + plainModule + "username=node password=secret;\n"
	scram       = sasl + "SCRAM-SHA-512\n" + scramJAAS + scramModule + "username=node password=secret;\n"
	ssl         = protocol + "SSL\n"
	authorizer  = "authorizer.class.name=" + standardAuthorizer + "\n"
	second      = "controller.listener.names=CONTROLLER,B\nlisteners=CONTROLLER://localhost:9093,B://localhost:9094\n"
)

// check expects one warning that contains want, or none if want is "".
func check(t *testing.T, n Node, lines, want string) {
	t.Helper()
	env := func(name string) (string, bool) {
		return "-Djava.security.auth.login.config=jaas", name == "KAFKA_OPTS"
	}
	for _, lenient := range []bool{false, true} {
		conf, err := config.Parse(config.Input{File: "F", Content: []byte(controller + lines), Lenient: lenient}, env)
		if err != nil && !lenient && strings.Contains(lines, "${") {
			continue
		}
		if err != nil {
			t.Errorf("%s\n%v", lines, err)
			continue
		}
		n.Config = conf
		n.LocalHostName = func() string { return "a" }
		got := strings.Join(n.Warnings(), "\n")
		isWrong := (got == "") != (want == "") || !strings.Contains(got, want)
		if isWrong || strings.Contains(got, "\n") || strings.Contains(got, "secret") {
			t.Errorf("%s\ngot %q, want %q", lines, got, want)
		}
	}
}

func write(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestSCRAM(t *testing.T) {
	const warns, handler = "know no SCRAM user", ".sasl.server.callback.handler.class="
	for _, test := range []struct{ lines, want string }{
		{"", "F line 11: " + mechanismKey},
		{mechanismKey + "=SCRAM-SHA-256", warns},
		{protocol + "SASL_PLAINTEXT", warns},
		{own + "plain" + handler + "com.example.Users", warns},
		{own + "scram-sha-512" + handler + "com.example.Users", ""},
		{own + "scram-sha-512" + handler + "${vault:a:b}", ""},
		{mechanismKey + "=${vault:a:b}", ""},
		{plain + "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512", ""},
		{ssl, ""},
		{second + protocol + "SSL,B:SASL_SSL", ""},
	} {
		check(t, Node{RunsKafka: true}, scram+test.lines, test.want)
		check(t, Node{}, scram+test.lines, "")
	}
}

func TestSuperUsers(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "user", "secret")
	const anonymous, named = "the brokers' anonymous clients would gain", "Add User:node to"
	const builder = "principal.builder.class="
	for _, test := range []struct{ lines, want string }{
		{"", "F: super.users lacks"},
		{"super.users=User:admin", anonymous},
		{"allow.everyone.if.no.acl.found=true", anonymous},
		{"super.users=User:*", anonymous},
		{"super.users=User:admin; User:ANONYMOUS ;", ""},
		{"super.users=${vault:a:b}", ""},
		{"super.users=${env:UNSET}", ""},
		{"authorizer.class.name=", ""},
		{"authorizer.class.name=com.example.Authorizer", ""},
		{builder + "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder", anonymous},
		{builder + "com.example.Builder", ""},
		{builder + "${vault:a:b}", ""},
		{own + builder + "com.example.Builder", ""},
		{ssl, anonymous},
		{ssl + "ssl.client.auth=required\n" + own + "ssl.client.auth=none", anonymous},
		{ssl + "ssl.client.auth=required", ""},
		{ssl + own + "ssl.client.auth=requested", ""},
		{ssl + "ssl.client.auth=${vault:a:b}", ""},
		{ssl + "ssl.engine.factory.class=com.example.Engine", ""},
		{plain, named},
		{scram, named},
		{plain + "super.users=User:admin,User:node", named},
		{plain + "super.users=User:Node;User:node1;User:ANONYMOUS", named},
		{plain + "super.users=User:admin;User:node", ""},
		{plain + second + protocol + "SASL_SSL,B:PLAINTEXT\nsuper.users=User:node", ""},
		{plain + plainJAAS + plainModule + `username=node password="${vault:a:b}";`, named},
		{plain + plainJAAS + plainModule + `username="${dir:.:user}";`, "as User:NAME"},
		{plain + plainJAAS + plainModule + `username="node password=secret";`, "as User:NAME"},
		{plain + plainJAAS + plainModule + `username="node,password=secret";`, "as User:NAME"},
		{plain + plainJAAS + plainModule + `username="j\u00f6rg";`, `Add User:j\u00f6rg to`},
		{plain + plainJAAS + plainModule + `username="${vault:a:b}";`, ""},
		{plain + plainJAAS + plainModule + ";", ""},
		{plain + plainJAAS + "${vault:a:b}", ""},
		{plain + plainJAAS + "com.example.PlainLoginModule required username=node;", ""},
		{plain + "sasl.client.callback.handler.class=com.example.Handler", ""},
		{plain + own + "plain.sasl.login.class=com.example.Login", ""},
		{scram + scramJAAS + scramModule + "username=id tokenauth=true;", ""},
		{sasl + "PLAIN", ""}, // the JAAS file is missing
		{sasl + "GSSAPI", ""},
		{sasl + "OAUTHBEARER", ""},
	} {
		check(t, Node{}, authorizer+test.lines, test.want)
	}
	write(t, "jaas", "KafkaServer { "+plainModule+"username=node; };")
	check(t, Node{}, authorizer+sasl+"PLAIN", named)
	write(t, "jaas", "KafkaServer { "+plainModule+"username=node; "+scramModule+"username=other; };")
	check(t, Node{}, authorizer+sasl+"PLAIN", "")
}

func TestSuperUsersWithCertificates(t *testing.T) {
	t.Chdir(t.TempDir())
	ca := pki.Root("ca")
	write(t, "ca.pem", pki.PEM(ca))
	write(t, "node.pem", pki.KeyStore(ca.Issue("node")))
	write(t, "acme.pem", pki.KeyStore(ca.Issue("Acme, Müller")))
	write(t, "semicolon.pem", pki.KeyStore(ca.Issue("a;b")))
	write(t, "two.jks", pki.JKS(ca.Issue("node"), ca.Issue("other")))
	write(t, "roles.jks", pki.JKS(ca.Issue("server", pki.OnlyServer), ca.Issue("client", pki.OnlyClient)))
	const required = authorizer + ssl + "ssl.client.auth=required\nssl.truststore.type=PEM\n" +
		"ssl.truststore.location=ca.pem\nssl.keystore.type=PEM\nssl.keystore.location=node.pem\n"
	const jks = "ssl.keystore.type=JKS\nssl.keystore.password=" + pki.Password + "\nssl.keystore.location="
	const rules, acme = "ssl.principal.mapping.rules=", `User:CN=Acme\\, M\u00fcller`
	for _, test := range []struct{ lines, want string }{
		{"", "Add User:CN=node to super.users of all controllers, with semicolons"},
		{"super.users=User:admin;User:CN=node", ""},
		{"super.users=User:admin,User:CN=node", "with semicolons"},
		{rules + "RULE:^CN=(.*)$/$1/U\nsuper.users=User:CN=node", "Add User:NODE to"},
		{own + rules + "RULE:^CN=(.*)$/$1/\nsuper.users=User:node", ""},
		{rules + "RULE:^CN=(.*)$//", "has an empty name, so correct ssl.principal.mapping.rules"},
		{rules + "RULE:^CN=(.*)$/ /", "has an empty name"}, // Kafka trims the entries of super.users
		{rules + "RULE:^OU=(.*)$/$1/", ""},
		{rules + "RULE:^CN=(?=n)(.*)$/$1/", ""}, // only Java has lookahead
		{"ssl.keystore.location=acme.pem", "Add " + acme + " to"},
		{"ssl.keystore.location=acme.pem\nsuper.users=" + acme, ""},
		{"ssl.keystore.location=acme.pem\nsuper.users=User:CN=Acme\\, Müller", "Add " + acme + " to"},
		{"ssl.keystore.location=semicolon.pem", "has a semicolon"},
		{"ssl.keystore.location=missing.pem", ""},
		{"ssl.client.auth=requested", ""},
		{"ssl.engine.factory.class=com.example.Engine", ""},
		{"principal.builder.class=com.example.Builder", ""},
		{jks + "two.jks", ""},
		{jks + "roles.jks", "Add User:CN=client to"},
		{jks + "roles.jks\nssl.keystore.password=${vault:a:b}", ""},
	} {
		check(t, Node{}, required+test.lines, test.want)
	}
}

func TestOnlyOneOfSeveralControllersIsWarned(t *testing.T) {
	const warns = "after all controllers have stopped"
	const brokerListener = protocol + "SASL_SSL,PLAINTEXT:PLAINTEXT\nlisteners=PLAINTEXT://localhost:9092"
	for _, test := range []struct {
		lines   string
		initial int
		want    string
	}{
		{"controller.quorum.voters=1@a:9093,2@b:9093", 0, warns},
		{"controller.quorum.voters=1@a:9093", 0, ""},
		{servers + "service:9093", 0, ""},
		{servers + "service:9093", 1, ""},
		{servers + "service:9093", 3, warns},
		{servers + "localhost:9093,127.0.0.1:9093", 0, ""},
		{"process.roles=broker\n" + brokerListener, 3, ""},
		{"process.roles=broker,controller\n" + brokerListener + ",CONTROLLER://localhost:9093", 0, warns},
	} {
		for _, fault := range []string{scram, authorizer + plain} {
			check(t, Node{RunsKafka: true, InitialControllers: test.initial}, fault+test.lines, test.want)
		}
	}
}
