package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"kstorage/internal/config"
	"kstorage/internal/security"
	"kstorage/internal/testing/tier"
)

// TestHonouredSettingsHaveAnEffect compares what the table of settings calls honoured with what a node reads.
func TestHonouredSettingsHaveAnEffect(t *testing.T) {
	tier.Long(t)
	const base = `process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers=c1:9093
listeners=PLAINTEXT://:9092,CONTROLLER://:9093,EXTRA://:9094
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,EXTRA:PLAINTEXT
controller.listener.names=CONTROLLER
broker.rack=${env:RACK}
` + envProvider
	// Each line, behind base, changes what a node gets, or keeps it from starting.
	const changes = `advertised.listeners=PLAINTEXT://other:9092
auto.leader.rebalance.enable=false
broker.heartbeat.interval.ms=1
broker.id=2
broker.rack=r
broker.session.timeout.ms=10000
config.providers=env
connections.max.idle.ms=1
controller.listener.names=CONTROLLER,EXTRA
controller.quorum.auto.join.enable=true
controller.quorum.bootstrap.servers=c2:9093
controller.quorum.election.backoff.max.ms=1
controller.quorum.election.timeout.ms=1
controller.quorum.fetch.max.bytes=1
controller.quorum.fetch.snapshot.max.bytes=1
controller.quorum.fetch.timeout.ms=1
controller.quorum.request.timeout.ms=1
controller.quorum.retry.backoff.ms=1
controller.quorum.voters=1@c1:9093
controller.quota.window.num=1
controller.quota.window.size.seconds=2
delete.topic.enable=false
initial.broker.registration.timeout.ms=1
leader.imbalance.check.interval.seconds=1
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,EXTRA:SSL
listeners=PLAINTEXT://:9092,CONTROLLER://:9093
log.dir=/d
log.dirs=/d
max.connections=1
max.connections.per.ip=1
metadata.log.dir=/d
metadata.log.max.record.bytes.between.snapshots=1
metadata.log.max.snapshot.interval.ms=1
metadata.log.segment.bytes=8388608
metadata.log.segment.ms=1
metadata.max.idle.interval.ms=1
metadata.max.retention.bytes=1
metadata.max.retention.ms=1
node.id=2
process.roles=controller
socket.request.max.bytes=1
unclean.leader.election.interval.ms=1
unstable.feature.versions.enable=true`

	const jaas = "org.apache.kafka.common.security.plain.PlainLoginModule required " +
		"username=node password=b user_node=b;\n"
	const secured = `process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers=c1:9093
listeners=CLIENTS://:9092,CONTROLLER://:9093,BROKERS://:9094
listener.security.protocol.map=CLIENTS:SSL,CONTROLLER:SASL_SSL,BROKERS:SASL_SSL,SSL:SASL_SSL
controller.listener.names=CONTROLLER
inter.broker.listener.name=BROKERS
ssl.keystore.location=../../security/testdata/keystore.p12
ssl.keystore.password=changeit
ssl.truststore.location=../../security/testdata/truststore.p12
ssl.truststore.password=changeit
sasl.enabled.mechanisms=PLAIN
sasl.mechanism.controller.protocol=PLAIN
sasl.mechanism.inter.broker.protocol=PLAIN
listener.name.controller.plain.sasl.jaas.config=` + jaas + "listener.name.brokers.plain.sasl.jaas.config=" + jaas
	const changesOfSecured = `authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
connection.failed.authentication.delay.ms=1
connections.max.reauth.ms=1
inter.broker.listener.name=CLIENTS
listener.name.brokers.plain.sasl.jaas.config=
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256
sasl.mechanism.controller.protocol=SCRAM-SHA-256
sasl.mechanism.inter.broker.protocol=SCRAM-SHA-256
sasl.server.max.receive.size=1
security.inter.broker.protocol=SSL
ssl.allow.dn.changes=true
ssl.allow.san.changes=true
ssl.cipher.suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256
ssl.client.auth=required
ssl.enabled.protocols=TLSv1.2
ssl.endpoint.identification.algorithm=
ssl.key.password=other
ssl.keystore.certificate.chain=none
ssl.keystore.key=none
ssl.keystore.location=none
ssl.keystore.password=none
ssl.keystore.type=PEM
ssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/
ssl.protocol=TLSv1.2
ssl.truststore.certificates=none
ssl.truststore.location=none
ssl.truststore.password=none
ssl.truststore.type=PEM`

	file := filepath.Join(t.TempDir(), "server.properties")
	// What secures connections has functions, which are never equal. There, it counts what is looked up.
	type effects struct {
		settings
		brokerListener string // this and the next are for package apis
		deletesTopics  bool
		quotaWindow    int // for package controller
		secured        map[string]string
	}
	load := func(base, change string) (effects, error) {
		if err := os.WriteFile(file, []byte(base+change), 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := config.Load(file, func(string) (string, bool) { return "r1", true })
		if err != nil {
			return effects{}, err
		}
		s, err := newSettings(c, func() string { return "host1" }, nil)
		s.Warnings, s.Controller.Settings, s.ToControllers, s.ToBrokers = nil, nil, nil, nil
		window := c.Int("controller.quota.window.num") * c.Int("controller.quota.window.size.seconds")
		e := effects{s, c.BrokerListener, c.Bool("delete.topic.enable"), window, map[string]string{}}
		for i, l := range s.Listeners {
			s.Listeners[i].Security = nil
			get := func(key string) (value, where string, ok bool) {
				value, where, ok = c.Security(l.Name)(key)
				e.secured[l.Name+" "+key] = fmt.Sprint(ok, value)
				return value, where, ok
			}
			_, serverErr := security.ReadServer(c.Protocols[l.Name], get, nil)
			mechanism := "sasl.mechanism.inter.broker.protocol"
			if l.IsController {
				mechanism = "sasl.mechanism.controller.protocol"
			}
			_, clientErr := security.ReadClient(c.Protocols[l.Name], mechanism, get)
			err = errors.Join(err, serverErr, clientErr)
		}
		return e, err
	}
	var effective []string
	for base, changes := range map[string]string{base: changes, secured: changesOfSecured} {
		before, err := load(base, "")
		if err != nil {
			t.Fatal(err)
		}
		if after, err := load(base, "num.io.threads=9"); err != nil || !reflect.DeepEqual(after, before) {
			t.Fatalf("a setting without meaning changes something: %v", err)
		}
		for change := range strings.SplitSeq(changes, "\n") {
			key, _, _ := strings.Cut(change, "=")
			effective = append(effective, strings.TrimPrefix(key, "listener.name.brokers.plain."))
			if after, err := load(base, change); err == nil && reflect.DeepEqual(after, before) {
				t.Errorf("%s changes nothing", change)
			}
		}
	}

	table, err := os.ReadFile("../../config/settings.go")
	if err != nil {
		t.Fatal(err)
	}
	reader, err := os.ReadFile("settings.go")
	if err != nil {
		t.Fatal(err)
	}
	rows := regexp.MustCompile(`\{"([a-z0-9.]+)", [^}]*?(\w+)\},\n`).FindAllSubmatch(table, -1)
	if len(rows) < 300 {
		t.Fatalf("%d settings found in the table", len(rows))
	}
	for _, row := range rows {
		key, use := string(row[1]), string(row[2])
		read := slices.Contains(effective, key) || strings.Contains(string(reader), strconv.Quote(key))
		switch {
		case use == "inherited": // package config has a test for them
		case use != "honoured" && use != "ignored" && use != "refused":
			t.Errorf("%s is neither honoured nor ignored nor refused, but %s", key, use)
		case use == "honoured" && !slices.Contains(effective, key):
			t.Errorf("%s is called honoured, but nothing shows that a node reads it", key)
		case use != "honoured" && read:
			t.Errorf("%s is called %s, but a node reads it", key, use)
		}
	}
}
