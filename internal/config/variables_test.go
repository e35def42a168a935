package config

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"kstorage/internal/base/textfile"
)

func settingsOfVariables(t *testing.T, secrets string, environ ...string) map[string]string {
	t.Helper()
	properties, err := variableProperties(environ, secrets, textfile.ReadRaw)
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]string{}
	for _, p := range properties {
		out[p.Key] = p.Value
	}
	return out
}

func TestVariablesAsInKafka(t *testing.T) {
	type verdict struct {
		Env      string
		Settings map[string]string
	}
	for _, v := range kafkaCases[verdict](t, "variables.jsonl") {
		if got := settingsOfVariables(t, t.TempDir(), v.Env); !maps.Equal(got, v.Settings) {
			t.Errorf("%q: got %q, want %q", v.Env, got, v.Settings)
		}
	}
}

func TestVariablesDeriveListenersAndStores(t *testing.T) {
	secrets := t.TempDir()
	if err := os.WriteFile(filepath.Join(secrets, "creds"), []byte("geheim7\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	const advertised = "KAFKA_ADVERTISED_LISTENERS=SSL://a:1,B://[::1]:2"
	got := settingsOfVariables(t, secrets, advertised, "KAFKA_SSL_CLIENT_AUTH=required",
		"KAFKA_SSL_KEY_CREDENTIALS=creds", "KAFKA_SSL_TRUSTSTORE_FILENAME=ca.jks")
	want := map[string]string{
		"advertised.listeners": "SSL://a:1,B://[::1]:2", "listeners": "SSL://0.0.0.0:1,B://0.0.0.0:2",
		"ssl.client.auth": "required", "ssl.key.password": "geheim7", "ssl.truststore.location": secrets + "/ca.jks",
	}
	if !maps.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	got = settingsOfVariables(t, secrets, "KAFKA_PROCESS_ROLES=controller", "KAFKA_ADVERTISED_LISTENERS=")
	if len(got) != 1 {
		t.Errorf("got %q, want only process.roles", got)
	}
	_, err := variableProperties([]string{advertised, "KAFKA_SSL_KEY_CREDENTIALS=geheim7"}, secrets, textfile.ReadRaw)
	if err == nil || strings.Contains(err.Error(), "geheim7") {
		t.Errorf("got %v, want an error without the value", err)
	}
}

func TestArgumentsOmitSecrets(t *testing.T) {
	in := Input{File: "f", Variables: []string{}, Overrides: []string{"log.dirs=a b", "ssl.key.password=geheim7"}}
	want := "kstorage info --config f --config-from-env --override 'log.dirs=a b'"
	if got := in.arguments().Kstorage("info").String(); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// Each further line of a variable becomes a key, and may be a part of a private key.
func TestSourceHidesLinesOfVariables(t *testing.T) {
	c, err := Parse(Input{Variables: []string{
		"KAFKA_PROCESS_ROLES=controller", "KAFKA_NODE_ID=1", "KAFKA_CONTROLLER_LISTENER_NAMES=C", "KAFKA_LISTENERS=C://a:1",
		"KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:1", "KAFKA_SSL_KEYSTORE_KEY=-----BEGIN PRIVATE KEY-----\ngeheim7",
	}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := c.Source("geheim7"), "KAFKA_SSL_KEYSTORE_KEY line 2"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestBitnamiPrefix(t *testing.T) {
	const want = "variables with the prefix KAFKA_CFG_ are not settings"
	in := Input{Variables: []string{"KAFKA_CFG_NODE_ID=1", "KAFKA_CFG_PROCESS_ROLES=controller"}}
	if _, err := Parse(in, nil); err == nil || !strings.HasPrefix(err.Error(), want) {
		t.Errorf("without other settings: %v", err)
	}
	in.Content = []byte("node.id=1\nprocess.roles=broker\ncontroller.listener.names=C\ncontroller.quorum.voters=2@c:9093")
	c, err := Parse(in, nil)
	if err != nil || !strings.Contains(strings.Join(c.Warnings, "\n"), want) {
		t.Errorf("beside a file: %v, %+v", err, c)
	}
}
