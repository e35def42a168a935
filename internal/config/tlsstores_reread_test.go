package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"kstorage/internal/base/textfile"
)

const twoTLSListeners = joinedBase + "listener.security.protocol.map=PLAINTEXT:SASL_SSL,CONTROLLER:SSL\n" +
	"sasl.mechanism.inter.broker.protocol=GSSAPI\nssl.truststore.location=old\nssl.truststore.password=s3same\n"

var controllerTrust = Store{listener: "CONTROLLER", isTrust: true}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newPipe returns a named pipe that has a text for its first reader. A second reader would wait forever.
func newPipe(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "pipe")
	must(t, syscall.Mkfifo(path, 0o600))
	go os.WriteFile(path, []byte(text), 0o600)
	return path
}

// reread returns the configuration with the controller listener's trust store as it is now.
func reread(t *testing.T, c *Config) *Config {
	t.Helper()
	stores, err := c.RereadStores()
	must(t, err)
	return c.WithStore(stores[controllerTrust])
}

func trustOf(c *Config, listener string) string {
	location, _, _ := c.Security(listener)("ssl.truststore.location")
	password, _, _ := c.Security(listener)("ssl.truststore.password")
	return location + " " + password
}

func TestRereadStores(t *testing.T) {
	withoutPassword := strings.Replace(twoTLSListeners, "ssl.truststore.password=s3same\n", "", 1)
	for name, test := range map[string]struct {
		text      string
		overrides []string
		want      string
	}{
		"unchanged":           {twoTLSListeners, nil, "old s3same"},
		"another location":    {twoTLSListeners + "ssl.truststore.location=new", nil, "new s3same"},
		"a prefix":            {twoTLSListeners + "listener.name.controller.ssl.truststore.location=new", nil, "new s3same"},
		"another listener":    {twoTLSListeners + "listener.name.plaintext.ssl.truststore.location=new", nil, "old s3same"},
		"a line that is gone": {withoutPassword, nil, "old "},
		"an invalid setting":  {twoTLSListeners + "num.io.threads=many\nssl.truststore.location=new", nil, "new s3same"},
		"an override": {twoTLSListeners + "ssl.truststore.location=new", []string{"ssl.truststore.location=old"},
			"old s3same"},
	} {
		path := filepath.Join(t.TempDir(), "server.properties")
		must(t, os.WriteFile(path, []byte(twoTLSListeners), 0o600))
		start, err := Load(path, nil, test.overrides...)
		must(t, err)
		must(t, os.WriteFile(path, []byte(test.text), 0o600))
		now := reread(t, start)
		if got := trustOf(now, "CONTROLLER"); got != test.want {
			t.Errorf("%s: the store has %q", name, got)
		}
		if trustOf(now, "PLAINTEXT") != "old s3same" || trustOf(start, "CONTROLLER") != "old s3same" {
			t.Errorf("%s: another store has changed", name)
		}
		isSame := now.SettingsOf(controllerTrust).ID == start.SettingsOf(controllerTrust).ID
		if isSame != (test.want == "old s3same") {
			t.Errorf("%s: the ids are equal: %v", name, isSame)
		}
		if text := fmt.Sprintf("%+v %+v", *now, now.SettingsOf(controllerTrust)); strings.Contains(text, "s3same") {
			t.Errorf("%s: the password is printed: %s", name, text)
		}
	}
}

func TestRereadOpensNoPipe(t *testing.T) {
	c, err := Load(newPipe(t, twoTLSListeners), nil)
	must(t, err)
	if got := trustOf(reread(t, c), "CONTROLLER"); got != "old s3same" {
		t.Errorf("with the file in a pipe, the store has %q", got)
	}

	reference := "${file:" + newPipe(t, "password=s3same") + ":password}"
	c, err = Parse(Input{Content: []byte(twoTLSListeners + "config.providers=file\nconfig.providers.file.class=" +
		fileProviderClass + "\nssl.truststore.password=" + reference)}, nil)
	must(t, err)
	if got := trustOf(reread(t, c), "CONTROLLER"); got != "old "+reference {
		t.Errorf("with a provider's file in a pipe, the store has %q", got)
	}

	secrets, name := filepath.Split(newPipe(t, "s3same"))
	environ := []string{"KAFKA_ADVERTISED_LISTENERS=SSL://a:1", "KAFKA_SSL_KEY_CREDENTIALS=" + name}
	_, err = variableProperties(environ, secrets, textfile.ReadRaw)
	must(t, err)
	if _, err := variableProperties(environ, secrets, readUnlessPipe); err == nil {
		t.Error("the password file of a variable was read again")
	}
}
