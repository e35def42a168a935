package client

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/internal/config/javaprops"
	"kstorage/internal/security"
)

// properties is a client's properties file. It remembers which keys have been read: one that was not, and that no
// client of Kafka has, is unknown. No error contains a value, since that may be a password.
type properties struct {
	file  config.ClientFile
	lines []javaprops.Property
	taken map[string]bool // the keys that have been read, whether or not the file has them
}

// take returns the value of a key, and its place. ok is false if the file does not have the key. Like Kafka, it removes
// leading and trailing blanks, even from passwords.
func (p *properties) take(key string) (value, where string, ok bool) {
	switch {
	case security.IsVariable(key):
		value, ok = os.LookupEnv(key)
		return value, key, ok
	case key == security.ListenerKey:
		return "", "", false
	}
	p.taken[key] = true
	return p.file.Get(key)
}

// unresolved returns an error for each key that was read, but whose config provider is not supported.
func (p *properties) unresolved() error {
	var errs []error
	for _, key := range slices.Sorted(maps.Keys(p.taken)) {
		errs = append(errs, p.file.Check(key))
	}
	return errors.Join(errs...)
}

// unsecured reads the settings that have nothing to do with security.
func (p *properties) unsecured() (Settings, error) {
	s := DefaultSettings()
	errs := []error{
		p.takeMillis("request.timeout.ms", &s.RequestTimeout),
		p.takeMillis("default.api.timeout.ms", &s.Timeout),
		p.takeMillis("socket.connection.setup.timeout.ms", &s.ConnectTimeout),
		p.takeMillis("retry.backoff.ms", &s.RetryBackoff),
		p.takeMillis("retry.backoff.max.ms", &s.RetryBackoffMax),
	}
	_, _, s.HasTimeout = p.take("default.api.timeout.ms")
	id, where, _ := p.take("client.id")
	s.ClientID = id
	if len(id) > math.MaxInt16 {
		errs = append(errs, &problem.Problem{What: "client.id is too long", Where: where})
	}
	lookup, _, _ := p.take("client.dns.lookup")
	s.CanonicalNames = strings.EqualFold(lookup, "resolve_canonical_bootstrap_servers_only")
	return s, errors.Join(errs...)
}

// takeMillis sets target to the value of a key, if the file has it. It accepts 0, as Kafka does for some keys, although
// that only leads to a timeout.
func (p *properties) takeMillis(key string, target *time.Duration) error {
	value, where, ok := p.take(key)
	if !ok {
		return nil
	}
	millis, err := strconv.ParseInt(value, 10, 64)
	if err != nil || millis < 0 || millis > math.MaxInt32 {
		return &problem.Problem{
			What:  fmt.Sprintf("%s is not a number of milliseconds from 0 to %d", key, math.MaxInt32),
			Where: where,
		}
	}
	*target = time.Duration(millis) * time.Millisecond
	return nil
}

// unknown returns the keys that were not read and that no client of Kafka has. For a key that cannot be the name of a
// setting it returns only the line, because the key may be part of a secret.
func (p *properties) unknown() []string {
	var out []string
	for _, line := range p.lines {
		key := line.Key
		if p.isKnown(key) {
			continue
		}
		if !javaprops.IsName(key) {
			key = fmt.Sprintf("line %d", line.Line)
		}
		if !slices.Contains(out, key) {
			out = append(out, key)
		}
	}
	return out
}

func (p *properties) isKnown(key string) bool {
	ofGroup := func(prefix string) bool { return strings.HasPrefix(key, prefix) }
	return p.taken[key] || slices.Contains(known, key) || slices.ContainsFunc(knownPrefixes, ofGroup)
}

// joined returns a warning for each known setting whose value has taken in the line of a password.
func (p *properties) joined() error {
	warnings := map[string]error{}
	for _, line := range p.lines {
		if p.isKnown(line.Key) {
			warnings[line.Key] = p.file.Joined(line.Key)
		}
	}
	var sorted []error
	for _, key := range slices.Sorted(maps.Keys(warnings)) {
		sorted = append(sorted, warnings[key])
	}
	return errors.Join(sorted...)
}

// known has the settings of Kafka 4.4's admin client that the commands here may ignore: they are about connections that
// live longer than a command, or about security that the file does not turn on.
var known = []string{
	"bootstrap.controllers", "bootstrap.resolve.timeout.ms", "bootstrap.servers", "config.providers",
	"connections.max.idle.ms", "enable.metrics.push", "metadata.cluster.check.enable", "metadata.max.age.ms",
	"metadata.recovery.rebootstrap.trigger.ms", "metadata.recovery.strategy", "metric.reporters", "metrics.num.samples",
	"metrics.recording.level", "metrics.sample.window.ms", "receive.buffer.bytes", "reconnect.backoff.max.ms",
	"reconnect.backoff.ms", "retries", "security.providers", "send.buffer.bytes",
	"socket.connection.setup.timeout.max.ms",

	"sasl.client.callback.handler.class", "sasl.jaas.config", "sasl.mechanism",
	"ssl.cipher.suites", "ssl.enabled.protocols", "ssl.endpoint.identification.algorithm", "ssl.engine.factory.class",
	"ssl.key.password", "ssl.keymanager.algorithm",
	"ssl.keystore.certificate.chain", "ssl.keystore.key", "ssl.keystore.location",
	"ssl.keystore.password", "ssl.keystore.type", "ssl.protocol", "ssl.provider", "ssl.secure.random.implementation",
	"ssl.trustmanager.algorithm", "ssl.truststore.certificates", "ssl.truststore.location", "ssl.truststore.password",
	"ssl.truststore.type",
}

// knownPrefixes are the prefixes of further such settings: for other mechanisms, JAAS classes and config
// providers.
var knownPrefixes = []string{"sasl.kerberos.", "sasl.login.", "sasl.oauthbearer.", "config.providers."}
