package security

import (
	"errors"
	"strings"
	"testing"

	"kstorage/internal/base/problem"
)

// A value of several lines that is pasted into a properties file ends with the first line that does not continue.
func TestPastedValues(t *testing.T) {
	values := map[string]string{
		"ssl.keystore.key":               string(read(t, "client-key.pem")),
		"ssl.keystore.certificate.chain": string(read(t, "client.pem")),
		"ssl.truststore.certificates":    string(read(t, "ca.pem")),
		"sasl.jaas.config":               "PlainLoginModule required\nusername=\"a\"\npassword=\"b\";",
	}
	load := func(pasted, start, lineEnd string) error {
		lines := []string{"ssl.keystore.type=PEM", "ssl.truststore.type=PEM"}
		for key, value := range values {
			valueLines := strings.Split(strings.TrimSpace(value), "\n")
			if key == pasted {
				lines = append(lines, key+"="+start+strings.Join(valueLines, lineEnd))
			} else {
				lines = append(lines, key+"="+strings.Join(valueLines, " "))
			}
		}
		get := properties(t, lines...)
		_, keyErr := keyStore(get, new(warnings))
		_, _, trustErr := trustStore(get, new(warnings))
		_, _, jaasErr := jaasLine{key: "sasl.jaas.config", mechanism: "PLAIN"}.modules(get)
		return errors.Join(keyErr, trustErr, jaasErr)
	}
	for key := range values {
		for _, lineEnd := range []string{"\n", " \\ \n"} {
			for _, start := range []string{"", lineEnd} {
				err := load(key, start, lineEnd)
				p, _ := errors.AsType[*problem.Problem](err)
				if p == nil || !strings.Contains(p.What, key+" ") || !strings.Contains(p.Fix, fixContinuation) {
					t.Errorf("%s=%q with the line end %q: %+v", key, start, lineEnd, p)
				}
			}
		}
		if err := load(key, "", " \\\n"); err != nil {
			t.Errorf("%s with backslashes: %v", key, err)
		}
	}
}

func TestWholeValuesGetNoAdviceOnBackslashes(t *testing.T) {
	get := properties(t, "ssl.keystore.type=PEM", "ssl.keystore.key="+inline(read(t, "server-key.pem")),
		"ssl.keystore.certificate.chain="+inline(read(t, "client.pem")), "sasl.jaas.config=PlainLoginModule;")
	_, keyErr := keyStore(get, new(warnings))
	_, _, jaasErr := jaasLine{key: "sasl.jaas.config", mechanism: "PLAIN"}.modules(get)
	for _, err := range []error{keyErr, jaasErr} {
		if p, _ := errors.AsType[*problem.Problem](err); p == nil || strings.Contains(p.Fix, "backslash") {
			t.Errorf("%+v", p)
		}
	}
}
