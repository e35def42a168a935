package client

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"kstorage/internal/config"
	"kstorage/internal/config/javaprops"
	"kstorage/internal/disk"
	"kstorage/internal/problem"
	"kstorage/internal/security"
	"kstorage/internal/textfile"
)

// Settings are the settings of a client, as in the properties file of Kafka's Java clients.
type Settings struct {
	ClientID        string           // client.id; "": the name of the program
	RequestTimeout  time.Duration    // request.timeout.ms: for each request
	Timeout         time.Duration    // default.api.timeout.ms: for the whole command
	ConnectTimeout  time.Duration    // socket.connection.setup.timeout.ms: for each connection
	RetryBackoff    time.Duration    // retry.backoff.ms: after the first try, then doubled
	RetryBackoffMax time.Duration    // retry.backoff.max.ms
	OfServer        bool             // the file is the configuration of a server: it has process.roles
	Security        *security.Client // nil: PLAINTEXT
	Warnings        error            // about Security: *problem.Problem, joined
}

// SettingsHelp describes the settings, for help texts.
const SettingsHelp = `--command-config takes the same file as Apache Kafka's tools. These settings have an effect:
security.protocol, sasl.mechanism (PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512), sasl.jaas.config,
ssl.truststore.* and ssl.keystore.* (PEM, JKS or PKCS12), request.timeout.ms and
default.api.timeout.ms.`

// DefaultSettings returns Kafka's defaults.
func DefaultSettings() Settings {
	return Settings{
		RequestTimeout:  30 * time.Second,
		Timeout:         60 * time.Second,
		ConnectTimeout:  10 * time.Second,
		RetryBackoff:    100 * time.Millisecond,
		RetryBackoffMax: time.Second,
	}
}

// ReadSettings reads a properties file. If it is for a client, unknown has the keys that no client of Kafka has. It
// fails if the file, or one that it names, cannot be read, if a value is invalid, or if a setting that protects
// something is not supported.
func ReadSettings(path string) (s Settings, unknown []string, err error) {
	b, err := textfile.Read(path)
	if err != nil {
		return s, nil, &problem.Problem{
			What:  "cannot read the client's configuration",
			Where: path + ": " + disk.Reason(err),
			Fix:   "pass a properties file for Kafka clients, or remove the option",
			Err:   err,
		}
	}
	return parseSettings(path, b)
}

func parseSettings(path string, b []byte) (s Settings, unknown []string, err error) {
	all, err := javaprops.Parse(b)
	if err != nil {
		return s, nil, &problem.Problem{
			What:  "the client's configuration is not a properties file",
			Where: path + ": " + err.Error(),
			Err:   err,
		}
	}
	file, err := config.ResolveClient(path, all, os.LookupEnv)
	if err != nil {
		return s, nil, err
	}
	p := &properties{file, all, map[string]bool{}}
	s, err = p.unsecured()
	_, _, s.OfServer = p.take("process.roles")
	protocol, protocolErr := p.protocol()
	errs := []error{err, protocolErr}
	if protocol != "PLAINTEXT" {
		errs = append(errs, p.refuse(protocol))
	}
	s.Security, err = security.ReadClient(protocol, "sasl.mechanism", p.take)
	errs = append(errs, err)
	s.Warnings = file.Conceal(s.Security.Warnings())
	if !s.OfServer {
		unknown = p.unknown()
	}
	return s, unknown, cmp.Or(p.unresolved(), file.Conceal(errors.Join(errs...)))
}

func (p *properties) protocol() (string, error) {
	value, where, ok := p.take("security.protocol")
	if !ok {
		return "PLAINTEXT", nil
	}
	name := strings.ToUpper(value)
	if !slices.Contains(config.SecurityProtocols, name) {
		return "PLAINTEXT", &problem.Problem{
			What:  fmt.Sprintf("security.protocol is %q, which Kafka does not know", value),
			Where: where,
			Fix:   "use one of " + strings.Join(config.SecurityProtocols, ", "),
		}
	}
	return name, nil
}

// javaOnly are settings that name a Java class or provider.
var javaOnly = []string{
	"security.providers", "ssl.engine.factory.class", "ssl.provider",
	"sasl.client.callback.handler.class", "sasl.login.callback.handler.class", "sasl.login.class",
}

// refuse returns an error for each setting that would secure a connection in a way that is not supported.
func (p *properties) refuse(protocol string) error {
	var errs []error
	for _, key := range javaOnly {
		layer, _, _ := strings.Cut(strings.ToUpper(key), ".")
		if layer != "SECURITY" && !strings.Contains(protocol, layer) {
			continue
		}
		if value, where, _ := p.take(key); value != "" && !config.IsBuiltIn(key, value) {
			errs = append(errs, &problem.Problem{
				What:  key + " is not supported",
				Where: where,
				Fix:   "remove it, or use Kafka's own tool",
			})
		}
	}
	return errors.Join(errs...)
}
