package client

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// A client takes credentials from KAFKA_OPTS and from Kafka's config providers.
func TestSourcesOfSettings(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"secrets": "store=changeit\n", "password": "changeit"} {
		if err := os.WriteFile(dir+"/"+name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("STORE", "changeit")
	const data, class = "../../security/testdata/", ".class=org.apache.kafka.common.config.provider."
	const tls = "security.protocol=SSL\nconfig.providers=f,d,e,v\nconfig.providers.f" + class + "FileConfigProvider\n" +
		"config.providers.d" + class + "DirectoryConfigProvider\nconfig.providers.e" + class + "EnvVarConfigProvider\n" +
		"config.providers.v.class=com.example.Vault\n"
	const password = tls + "ssl.truststore.location=" + data + "truststore.p12\nssl.truststore.password="
	const trust = "-Djavax.net.ssl.trustStore=" + data + "truststore.p12"
	for _, test := range []struct{ file, kafkaOpts, err string }{
		{password + "${f:" + dir + "/secrets:store}", "", ""},
		{password + "${d:" + dir + ":password}", "", ""},
		{password + "${e:STORE}", "", ""},
		{password + "${f:" + dir + "/none:store}", "", "no such file"},
		{password + "${v:store}", "", `"com.example.Vault" is not supported`},
		{tls + "sasl.jaas.config=${v:unused}\nsasl.login.class=a.Unused\nssl.provider=SunJSSE", "", ""},
		{tls + "ssl.protocol=${d:" + dir + ":password}", "", "ssl.protocol is (hidden)"},
		{tls, trust + " -Djavax.net.ssl.trustStorePassword=changeit", ""},
		{tls, trust, "the password is missing"},
		{"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512",
			"-Djava.security.auth.login.config=" + data + "jaas.conf", ""},
	} {
		t.Setenv("KAFKA_OPTS", test.kafkaOpts)
		_, unknown, err := parseSettings("f", []byte(test.file))
		got := fmt.Sprint(err)
		if (err == nil) != (test.err == "") || !strings.Contains(got, test.err) || strings.Contains(got, "changeit") ||
			unknown != nil {
			t.Errorf("%s\nerror %v, expected %q; unknown %q", test.file, err, test.err, unknown)
		}
	}
}
