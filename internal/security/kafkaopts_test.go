package security

import (
	"os"
	"path/filepath"
	"testing"
)

func TestJAASFile(t *testing.T) {
	const plain, scram = "a.PlainLoginModule required ", "a.ScramLoginModule required "
	const alice = `username=alice password="geheim";`
	file := filepath.Join(t.TempDir(), "jaas.conf")
	for text, wantErr := range map[string]string{
		"\ufeffKafkaClient {\r\n" + plain + alice + "\r\n};\r\n":                     "",
		"KafkaClient {" + scram + "username=bob password=x;" + plain + alice + "};":  "",
		"KafkaServer {" + plain + alice + "};":                                       "has no section KafkaClient",
		"KafkaClient {\n" + plain + alice + "\n}":                                    "line 3: a section must end with };",
		"KafkaClient {\n" + plain + "password=geheim\n};":                            "line 3: the options must have",
		"KafkaClient {}; KafkaClient {};":                                            "the same name",
		"KafkaClient {" + plain + `username=alice password="${geheim}";};`:           "without a value",
		"KafkaClient { com.sun.security.auth.module.Krb5LoginModule required a=b;};": "does not match",
		plain + alice: "line 1: a section must begin",
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		get := properties(t, "sasl.mechanism=PLAIN", "KAFKA_OPTS=-D"+jaasProperty+"=first -D"+jaasProperty+"="+file)
		if c, err := ReadClient("SASL_PLAINTEXT", "sasl.mechanism", get); wantErr != "" {
			checkProblem(t, err, wantErr)
		} else if err != nil || c.user != "alice" || c.password() != "geheim" {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func FuzzJAASFile(f *testing.F) {
	f.Add(string(read(f, "jaas.conf")))
	f.Fuzz(func(_ *testing.T, text string) { parseJAASFile(text) })
}

// The trust store of KAFKA_OPTS is watched too. If it is gone, the system's CAs do not replace it.
func TestJVMTrustStoreStays(t *testing.T) {
	keys, trust := keyFile(t, "server"), filepath.Join(t.TempDir(), "trust.jks")
	if err := os.WriteFile(trust, read(t, "truststore.jks"), 0o600); err != nil {
		t.Fatal(err)
	}
	s := newServer(t, "SSL", nil, serverKeys+keys, "KAFKA_OPTS=-D"+trustStoreProperty+"="+trust)
	before := s.Stores().current()
	if os.Remove(trust) != nil || os.Rename(keyFile(t, "server"), keys) != nil {
		t.Fatal("cannot replace the files")
	}
	if after := s.Stores().current(); after.certificate == before.certificate || after.roots == nil {
		t.Errorf("before %v, after %v", before.roots, after.roots)
	}
}

// A machine's default for all Java programs stops no client. A store that was named for Kafka does.
func TestUndecodableJVMTrustStore(t *testing.T) {
	garbage := filepath.Join(t.TempDir(), "garbage")
	if err := os.WriteFile(garbage, []byte("no store"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{garbage, "testdata/truststore.p12"} { // the second one lacks its password
		option := "=-D" + trustStoreProperty + "=" + file
		c := newClient(t, javaToolOptions+option)
		checkProblem(t, c.Warnings(), "so the system's CAs are trusted")
		if c.Stores().current().roots != nil {
			t.Errorf("%s: the system's CAs are not trusted", file)
		}
		_, err := readSettings(properties(t, javaToolOptions+option), serverSide, new(warnings))
		checkProblem(t, err, "cannot use "+trustStoreProperty)
		_, err = ReadClient("SSL", "sasl.mechanism", properties(t, KafkaOptsKey+option))
		checkProblem(t, err, "cannot use "+trustStoreProperty)
		_, err = ReadClient("SSL", "sasl.mechanism", properties(t, javaToolOptions+option, "ssl.truststore.location="+file))
		checkProblem(t, err, "cannot use ssl.truststore")
	}
}
