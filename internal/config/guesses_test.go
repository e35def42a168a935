package config

import (
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/base/problem"
	"kstorage/internal/testing/shipped"
	"kstorage/internal/testing/tier"
)

// fixesOf returns all fixes for a refused file, in the order of its problems.
func fixesOf(t *testing.T, f shipped.File) (fixes []string) {
	t.Helper()
	_, err := parse("F", []byte(f.String()), noEnv)
	if err == nil {
		t.Fatalf("this file passes:\n%v", f)
	}
	for _, p := range problems(t, err) {
		fixes = append(fixes, p.Fix)
	}
	return fixes
}

// only returns Kafka's file for a broker with one other listener.
func only(name string) shipped.File {
	return shipped.Broker.With("listeners="+name+"://:9092", "advertised.listeners="+name+"://kafka:9092",
		"inter.broker.listener.name="+name)
}

func TestNoWrongGuess(t *testing.T) {
	const theMap = "listener.security.protocol.map="
	guess := regexp.MustCompile(`commas|are one listener|^correct|comment|quotes`)
	for name, f := range map[string]shipped.File{
		"SASL SSL in the map":        shipped.Broker.With(theMap + "PLAINTEXT:SASL SSL,CONTROLLER:SSL"),
		"SASL SSL as the protocol":   shipped.Controller.With("security.inter.broker.protocol=SASL SSL"),
		"SASL SSL as a listener":     only("SASL SSL"),
		"SASL SSL for controllers":   shipped.Broker.With("controller.listener.names=SASL SSL"),
		"a blank in a mechanism":     only("SASL_SSL").With("sasl.enabled.mechanisms=SCRAM SHA-256"),
		"a blank before a port":      shipped.Broker.With("listeners=PLAINTEXT://localhost :9092"),
		"localhost;9092 as listener": shipped.Broker.With("listeners=PLAINTEXT://localhost;9092"),
		"localhost;9092 as server":   shipped.Broker.With("controller.quorum.bootstrap.servers=localhost;9092"),
		"localhost;9092 as voter":    shipped.StaticServer.With("controller.quorum.voters=1@localhost;9092,2@b:9092"),
		"a listener named SASL":      only("SASL"),
		"SASL between brokers":       only("SSL").With("inter.broker.listener.name=SASL"),
		"a short name":               only("SSO"),
		"a numbered listener":        only("PLAINTEXT2"),
		"two similar listeners":      shipped.Server.With("listeners=NET_A://:1,NET_B://:2", theMap+"NET_A:SSL"),
		"like the controllers'":      only("NET_A").With("controller.listener.names=NET_C", theMap+"NET_C:SSL"),

		"#{HOST}":          shipped.Broker.With("listeners=PLAINTEXT://#{HOST}:9092"),
		"a template":       shipped.Broker.With("advertised.listeners={{ hosts['a'] }}"),
		"# in a reference": shipped.Broker.With(append(strings.Fields(vault), "listeners=${vault:kafka#listeners}")...),

		"a misspelt key beside the right one": only("OWN").With("advertised.listener=OWN://old:9092"),
	} {
		for _, fix := range fixesOf(t, f) {
			if fix == "" || (guess.MatchString(fix) && !strings.Contains(fix, "SASL SSL and SASL_SSL")) {
				t.Errorf("%s: the fix is %q", name, fix)
			}
		}
	}
}

func TestTextsOfFixes(t *testing.T) {
	const theMap = "listener.security.protocol.map"
	sasl := only("SASL_SSL")
	for name, c := range map[string]struct {
		file shipped.File
		want string // the beginning of the first fix
	}{
		"no mechanism": {sasl.With("sasl.enabled.mechanisms=PLAIN"),
			"set sasl.mechanism.inter.broker.protocol to the mechanism of all brokers: " +
				`sasl.enabled.mechanisms enables ["PLAIN"]`},
		"no list of mechanisms": {sasl.With("sasl.mechanism.inter.broker.protocol=PLAIN"),
			`add it to sasl.enabled.mechanisms, or write one of ["GSSAPI"]`},
		"Kerberos on purpose": {sasl.With("sasl.enabled.mechanisms=PLAIN", "sasl.mechanism.inter.broker.protocol=GSSAPI"),
			`add it to sasl.enabled.mechanisms, or write one of ["PLAIN"]`},
		"the listener's own list": {sasl.With("sasl.enabled.mechanisms=PLAIN", "sasl.mechanism.inter.broker.protocol=PLAIN",
			"listener.name.sasl_ssl.sasl.enabled.mechanisms=GSSAPI"), "add it to listener.name.sasl_ssl.sasl.enabled."},
		"a misspelt key keeps the fix": {only("OWN").Without(theMap).With(theMap + "s=OWN:SSL"),
			"correct " + theMap + "s (F line 10) to " + theMap + "\nif the problem remains: set " + theMap + "=OWN:PROTOCOL,"},
		"a stray character keeps the fix of another problem": {
			shipped.Server.With("listeners=PLAINTEXT://:1,CONTROLLER://:1", `inter.broker.listener.name="PLAINTEXT"`),
			"give each its own port"},
		"Kafka's map is no sign of TLS": {only("OWN"), "add OWN:PLAINTEXT to "},
		"a name is a sign":              {only("OWN_TLS"), "add OWN_TLS:PROTOCOL to "},
		"a key is a sign":               {only("OWN").With("listener.name.own.ssl.client.auth=none"), "add OWN:PROTOCOL to "},
		"an unused entry is a sign":     {only("OWN").With(theMap + "=OLD:SSL"), "add OWN:PROTOCOL,CONTROLLER:PROTOCOL to "},
		"TLS is advertised, and the default is only bound": {
			only("SSL").Without("inter.broker.listener.name").With("listeners=SSL://:9092,PLAINTEXT://:9094"),
			"write one of SSL\nor, if the other brokers use PLAINTEXT, add PLAINTEXT://HOST:9094 to advertised.listeners"},
		"TLS is advertised, and Kafka's line still names PLAINTEXT": {
			only("SSL").With("listeners=SSL://:9092,PLAINTEXT://:9094", "inter.broker.listener.name=PLAINTEXT"),
			"write one of SSL\nor, if the other brokers use PLAINTEXT, add "},
		"a broker's listener on a controller": {shipped.Controller.With("listeners=CONTROLLER://:9093,OWN://:9092"),
			"remove it, or give it a name from controller.listener.names"},
		"a part of Kafka's map is a sign": {shipped.Controller.With(theMap + "=SSL:SSL"), "add CONTROLLER:PROTOCOL to "},
		"Kafka's advertised line on a secured node": {sasl.With("advertised.listeners=PLAINTEXT://localhost:9092",
			"sasl.mechanism.inter.broker.protocol=GSSAPI", "inter.broker.listener.name=PLAINTEXT"),
			"advertise the names in listeners instead\n"},
		"a former plaintext listener between brokers": {only("OWN").With("inter.broker.listener.name=OLD",
			theMap+"=OWN:SSL,OLD:PLAINTEXT,CONTROLLER:SSL"), "write the listener that all brokers use, one of OWN"},
		"a broker with the default listener": {shipped.Broker.With(theMap+"=PLAINTEXT:PLAINTEXT").
			Without("listeners", "advertised.listeners", "inter.broker.listener.name"), "add CONTROLLER:PLAINTEXT to "},
		"a typo of a short name that is used": {only("SSL").With("listeners=SLL://:9092"),
			"if SLL and SSL are one listener, give it the name SSL"},
		"a comment after a blank in the map": {shipped.Broker.With(theMap + "=PLAINTEXT:SSL, CONTROLLER: SSL#was TLS"),
			"remove the comment"},
		"an odd character stays out of the map": {shipped.Broker.With("controller.listener.names=CONTROLLER // ours"),
			"list all listeners"},
	} {
		if got := fixesOf(t, c.file)[0]; !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: the fix is %q, want %q", name, got, c.want)
		}
	}
}

// A reference may name the file of a password by mistake, and a password may look like a valid entry.
func TestFixesHideWhatAProviderHasRead(t *testing.T) {
	const secret = "s3same"
	passwords := []string{secret, "S3SAME", secret + "#1", `"` + secret, secret + " " + secret, secret + ":SSL",
		secret + "://" + secret + ":1", secret + "://0.0.0.0:1",
		"PLAINTEXT://" + secret + ":1", "CONTROLLER://" + secret + ":1"}
	keys := append([]string{"process.roles", "controller.quorum.voters", "controller.quorum.bootstrap.servers",
		"security.inter.broker.protocol", "sasl.enabled.mechanisms", "sasl.mechanism.inter.broker.protocol",
		"listener.name.sasl_ssl.sasl.enabled.mechanisms", "early.start.listeners"}, namingKeys...)
	dir := t.TempDir()
	check := func(f lines, key, content string) {
		if err := os.WriteFile(filepath.Join(dir, "value"), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		f = f.with("config.providers", "d").with("config.providers.d.class", directoryProviderClass)
		_, err := parse("F", []byte(f.with(key, "${d:"+dir+":value}").String()), noEnv)
		for _, e := range problem.All(err) {
			fix := e.(*problem.Problem).Fix
			blamesPassword := regexp.MustCompile(`remove the \w+ from ` + key + ` `).MatchString(fix)
			if fix == "" || blamesPassword || strings.Contains(strings.ToLower(fix), secret) {
				t.Errorf("with %q in %s, the fix is %q:\n%v", content, key, fix, f)
			}
		}
	}
	// In these files, a fix would otherwise print the entry.
	server := linesOf(shipped.Server).with("listener.security.protocol.map", "S3SAME:SSL,PLAINTEXT:SSL,CONTROLLER:SSL")
	check(server, "advertised.listeners", "PLAINTEXT://0.0.0.0:9092,CONTROLLER://s3same:9093")
	check(server.with("listeners", "S3SAME://:9092,CONTROLLER://:9093"), "advertised.listeners", "S3SAME://kafka:9092")
	check(linesOf(shipped.Server).with("listeners", "S3SAM://:9092"), "inter.broker.listener.name", secret)

	random := rand.New(rand.NewPCG(1, 2))
	pick := func(files map[string]lines) lines {
		return files[slices.Sorted(maps.Keys(files))[random.IntN(len(files))]]
	}
	files := healthyFiles()
	for _, key := range keys {
		for _, password := range passwords {
			for range tier.Count(2, 20) {
				healthy := pick(files)
				broken := pick(slipsOf(healthy))
				check(healthy, key, password)
				check(broken, key, password)
				check(broken, key, broken.withEntry(key, password)[key])
			}
		}
	}
}
