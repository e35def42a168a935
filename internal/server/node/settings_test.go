package node

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"kstorage/features"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/config"
	"kstorage/internal/kraft/controller"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/server/node/nodedirs"
	"kstorage/internal/storage/raftlog"
)

// combined is the file of a node with both roles; tests append to it.
const combined = `process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers=c1:9093,:9094
listeners=PLAINTEXT://:9092,CONTROLLER://0.0.0.0:9093
advertised.listeners=PLAINTEXT://kafka.example.com:9092
controller.listener.names=CONTROLLER
log.dirs=/d1,/d2
`

func loadSettings(t *testing.T, text string) (settings, error) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "server.properties")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := config.Load(file, func(string) (string, bool) { return "", false })
	if err != nil {
		t.Fatal(err)
	}
	return newSettings(c, func() string { return "host1" }, nil)
}

func mustLoadSettings(t *testing.T, text string) settings {
	t.Helper()
	s, err := loadSettings(t, text)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestSettingsAreRefused(t *testing.T) {
	controller := strings.NewReplacer("broker,controller", "controller", "PLAINTEXT://:9092,", "",
		"advertised.listeners=PLAINTEXT://kafka.example.com:9092\n", "").Replace(combined)
	broker := strings.NewReplacer("broker,controller", "broker", ",CONTROLLER://0.0.0.0:9093", "").Replace(combined)
	tls := controller + "ssl.keystore.location=../../security/testdata/keystore.p12\nssl.keystore.password=changeit\n" +
		"ssl.truststore.location=../../security/testdata/truststore.p12\nssl.truststore.password=changeit\n"
	const refused = ": kstorage does not implement this protection"
	tests := []struct {
		reason, text string
		want         []string // one error each
	}{
		{"nothing to refuse", combined, nil},
		{"a listener with SASL, and nothing else", controller + "listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT\n",
			[]string{`sasl.enabled.mechanisms has "GSSAPI"`, "sasl.mechanism.controller.protocol GSSAPI"}},
		{"a broker whose controllers have one", broker + "listener.security.protocol.map=PLAINTEXT:PLAINTEXT," +
			"CONTROLLER:SASL_PLAINTEXT\n", []string{"sasl.mechanism.controller.protocol GSSAPI"}},
		{"a broker whose controllers have none", broker, nil},
		{"an authorizer of another make", combined + "authorizer.class.name=a.B\n",
			[]string{"authorizer.class.name: kstorage does not support the authorizer a.B"}},
		{"its users alone protect nothing", combined + "super.users=User:admin\n", nil},
		{"policies", combined + "alter.config.policy.class.name=a.C\ncreate.topic.policy.class.name=a.B\n",
			[]string{"alter.config.policy.class.name" + refused, "create.topic.policy.class.name" + refused}},
		{"quotas", combined + "client.quota.callback.class=a.B\n", []string{"client.quota.callback.class" + refused}},
		{"limits", combined + "max.connection.creation.rate=9\nmax.connections.per.ip.overrides=h:1\n",
			[]string{"max.connection.creation.rate" + refused, "max.connections.per.ip.overrides" + refused}},
		{"defaults ask for nothing", combined + "authorizer.class.name=\nssl.client.auth = none\n" +
			"max.connection.creation.rate=2147483647\nmax.connections.per.ip.overrides=\n", nil},
		{"a key of a listener from a provider that is not supported, once",
			tls + "listener.security.protocol.map=CONTROLLER:SSL\nconfig.providers=vault\n" +
				"config.providers.vault.class=com.example.Vault\nlistener.name.controller.ssl.keystore.type=PEM\n" +
				"listener.name.controller.ssl.keystore.key=${vault:key}\n",
			[]string{`listener.name.controller.ssl.keystore.key: ${vault:key}: config provider "com.example.Vault"`}},
		{"what a listener and a client share, once", tls + "listener.security.protocol.map=CONTROLLER:SSL\n" +
			"ssl.enabled.protocols=SSLv3\n", []string{`ssl.enabled.protocols has "SSLv3"`}},
		{"limits of a listener in use", combined +
			"listener.name.plaintext.max.connections=9\nlistener.name.controller.max.connection.creation.rate=9\n",
			[]string{"listener.name.plaintext.max.connections" + refused,
				"listener.name.controller.max.connection.creation.rate" + refused}},
		{"the threads of a listener in use", combined + "listener.name.plaintext.num.network.threads=9\n", nil},
		{"a listener that is not in use", combined + "listener.name.internal.sasl.enabled.mechanisms=PLAIN\n", nil},
		{"a port that is none, once", strings.Replace(controller, ":9093\nc", ":70000\nc", 1),
			[]string{"listeners: listener CONTROLLER has port 70000"}},
		{"an advertised port that is none", strings.Replace(combined, "com:9092", "com:-1", 1),
			[]string{"advertised.listeners: listener PLAINTEXT has port -1"}},
		{"all together", combined + "principal.builder.class=a.B\nauthorizer.class.name=a.B\n",
			[]string{"principal.builder.class: ", "authorizer.class.name: "}},
	}
	for _, test := range tests {
		t.Run(test.reason, func(t *testing.T) {
			_, err := loadSettings(t, test.text)
			errs := problem.All(err)
			if len(errs) != len(test.want) {
				t.Fatalf("%d errors, %d expected: %v", len(errs), len(test.want), err)
			}
			for i, err := range errs {
				e, ok := errors.AsType[*problem.Problem](err)
				if !ok || !strings.HasPrefix(e.What, test.want[i]) || e.Fix == "" ||
					(!strings.Contains(e.Where, "server.properties line ") && !strings.HasSuffix(e.Where, "Kafka's default")) {
					t.Errorf("%#v, expected %q with its line and a way out", err, test.want[i])
				}
				if strings.Contains(err.Error(), "secret") {
					t.Errorf("a password is shown: %v", err)
				}
			}
		})
	}
}

func TestSettingsOfCombinedNode(t *testing.T) {
	s := mustLoadSettings(t, combined+`
controller.quorum.voters=1@c1:9093,2@:9094
controller.quorum.auto.join.enable=true
controller.quorum.election.timeout.ms=1
controller.quorum.election.backoff.max.ms=2
controller.quorum.fetch.timeout.ms=3
controller.quorum.request.timeout.ms=4
controller.quorum.retry.backoff.ms=5
controller.quorum.fetch.max.bytes=6
controller.quorum.fetch.snapshot.max.bytes=7
metadata.max.retention.ms=9
metadata.max.retention.bytes=10
metadata.log.segment.bytes=8388609
metadata.log.segment.ms=12
metadata.log.max.record.bytes.between.snapshots=13
metadata.log.max.snapshot.interval.ms=14
metadata.max.idle.interval.ms=15
broker.heartbeat.interval.ms=16
broker.session.timeout.ms=32
initial.broker.registration.timeout.ms=18
max.connections=19
max.connections.per.ip=20
connections.max.idle.ms=9223372036854775807
socket.request.max.bytes=22
min.insync.replicas=2
broker.rack=r1
unstable.feature.versions.enable=true
metadata.log.dir=/meta
leader.imbalance.check.interval.seconds=23
unclean.leader.election.interval.ms=24
`)
	ms := time.Millisecond
	rack := "r1"
	c1 := raft.Endpoint{Listener: "CONTROLLER", Host: "c1", Port: 9093}
	local := raft.Endpoint{Listener: "CONTROLLER", Host: "localhost", Port: 9094}
	voters := []raft.Voter{
		{Key: raft.ReplicaKey{NodeID: 1}, Endpoints: []raft.Endpoint{c1}},
		{Key: raft.ReplicaKey{NodeID: 2}, Endpoints: []raft.Endpoint{local}},
	}
	want := settings{
		Config: nodedirs.Config{
			File: s.File, NodeID: 1, NodeIDFrom: "node.id (" + s.File + " line 2)", IsBroker: true, IsController: true,
			LogDirs: []string{"/d1", "/d2"}, MetadataDir: "/meta", StaticVoters: voters,
			Arguments: shell.Target{"--config", s.File},
			Log:       raftlog.Config{SegmentBytes: 8388609, SegmentMillis: 12},
		},
		Listeners:  []listen{{"PLAINTEXT", "", 9092, false, nil}, {"CONTROLLER", "0.0.0.0", 9093, true, nil}},
		Advertised: []raft.Endpoint{{Listener: "PLAINTEXT", Host: "kafka.example.com", Port: 9092}},
		Rack:       &rack,
		Raft: raft.Config{
			NodeID: 1, CanBeVoter: true, DefaultListener: "CONTROLLER",
			Listeners:        []raft.Endpoint{c1}, // as the voters have it, since it binds all interfaces
			StaticVoters:     voters,
			BootstrapServers: []raft.Endpoint{c1, local}, AutoJoin: true,
			ElectionTimeoutMillis: 1, ElectionBackoffMaxMillis: 2, FetchTimeoutMillis: 3, RequestTimeoutMillis: 4,
			RetryBackoffMillis: 5, FetchMaxBytes: 6, SnapshotMaxBytes: 7, RetentionMillis: 9, RetentionBytes: 10,
			MinRetentionMillis: 300_000, OpensElection: true,
		},
		Snapshots: metadata.SnapshotPolicy{MaxBytes: 13, MaxIntervalMillis: 14},
		Controller: controller.Config{
			NodeID: 1, SessionTimeoutMillis: 32, MaxIdleIntervalMillis: 15, Settings: s.Controller.Settings,
			BalanceMillis: 23_000, UncleanElectionMillis: 24,
			Supported: features.Claims(true), StaticVoters: []int32{1, 2},
		},
		Server: wire.ServerConfig{
			MaxFrameBytes: 22, IdleTimeout: s.Server.IdleTimeout,
		},
		MaxConnections: 19, MaxConnectionsPerIP: 20,
		HeartbeatInterval: 16 * ms, RegistrationTimeout: 18 * ms,
	}
	if s.Server.IdleTimeout < 290*365*24*time.Hour {
		t.Errorf("connections.max.idle.ms is %v", s.Server.IdleTimeout)
	}
	if !reflect.DeepEqual(s, want) {
		t.Errorf("settings are\n%+v, expected\n%+v", s, want)
	}
}

func TestSnapshotIntervalAdaptsUnlessSet(t *testing.T) {
	for line, want := range map[string]bool{"": true, "metadata.log.max.record.bytes.between.snapshots=20971520": false} {
		if got := mustLoadSettings(t, combined+line).Snapshots.Adaptive; got != want {
			t.Errorf("with %q, adaptive is %t", line, got)
		}
	}
}

func TestSettingsOfBroker(t *testing.T) {
	s := mustLoadSettings(t, "process.roles=broker\nnode.id=4\ncontroller.quorum.voters=1@c1:9093\n"+
		"controller.listener.names=ctl,other\nlisteners=PLAINTEXT://:0,X://h:0\n"+
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,X:PLAINTEXT,CTL:PLAINTEXT,OTHER:PLAINTEXT\n"+
		"connections.max.idle.ms=-1\nmax.connections=0\n")
	r := s.Raft
	c1 := raft.Endpoint{Listener: "CTL", Host: "c1", Port: 9093}
	if r.CanBeVoter || r.Listeners != nil || r.DefaultListener != "CTL" ||
		!reflect.DeepEqual(r.BootstrapServers, []raft.Endpoint{c1}) {
		t.Errorf("raft.Config of a broker is %+v; the voters are its bootstrap servers", r)
	}
	if s.Server.IdleTimeout != 0 || s.IsController || !s.IsBroker || s.Rack != nil {
		t.Errorf("settings are %+v", s)
	}
	if s.MaxConnections != 1 {
		t.Errorf("max.connections=0 allows %d connections; 0 would be no limit", s.MaxConnections)
	}
	s.bound("PLAINTEXT", 4711)
	want := []raft.Endpoint{{Listener: "PLAINTEXT", Host: "host1", Port: 4711}, {Listener: "X", Host: "h"}}
	if !reflect.DeepEqual(s.Advertised, want) {
		t.Errorf("advertised is %v, expected %v: the name of the host, the port that was bound", s.Advertised, want)
	}
}

func TestSettingsWarnings(t *testing.T) {
	tests := []struct {
		reason, text string
		want         []string
	}{
		{"nothing to say", combined, nil},
		{"settings without effect, in one line", combined + "num.io.threads=3\nzoo.keeper=1\n" +
			"auto.create.topics.enable=false\nsasl.kerberos.service.name=kafka\nssl.client.auth=none\n",
			[]string{"has settings that kstorage ignores: " +
				"auto.create.topics.enable, num.io.threads, sasl.kerberos.service.name, zoo.keeper"}},
		{"a key that goes on without a backslash", combined +
			"ssl.keystore.key=-----BEGIN PRIVATE KEY-----\nMIIEvQgeheim\nabcgeheim==\n",
			[]string{"has settings that kstorage ignores: the key at "}},
		{"super users, but no authorizer", combined + "super.users=User:admin\n",
			[]string{"super.users protects nothing without authorizer.class.name"}},
		{"a provider of values has its effect", combined + "config.providers=env\n" + envProvider, nil},
	}
	for _, test := range tests {
		t.Run(test.reason, func(t *testing.T) {
			got := mustLoadSettings(t, test.text).Warnings
			if len(got) != len(test.want) {
				t.Fatalf("warnings are %q, expected %q", got, test.want)
			}
			for i := range got {
				if !strings.Contains(got[i], test.want[i]) || strings.Contains(got[i], "geheim") {
					t.Errorf("warning %q lacks %q, or shows a secret", got[i], test.want[i])
				}
			}
		})
	}
}

const envProvider = "config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n"

// The files that Apache Kafka 3.9 to 4.4 ships in config/, without comments, and our example.
func TestShippedFilesAreAccepted(t *testing.T) {
	const common = `num.network.threads=3
num.io.threads=8
socket.send.buffer.bytes=102400
socket.receive.buffer.bytes=102400
socket.request.max.bytes=104857600
log.dirs=/tmp/kraft-logs
num.partitions=1
num.recovery.threads.per.data.dir=1
offsets.topic.replication.factor=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
log.retention.hours=168
log.segment.bytes=1073741824
log.retention.check.interval.ms=300000
controller.listener.names=CONTROLLER
`
	const protocols = "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL," +
		"SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL\n"
	example, err := os.ReadFile("../../../examples/standalone.properties")
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"server.properties": common + protocols + `process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers=localhost:9093
listeners=PLAINTEXT://:9092,CONTROLLER://:9093
inter.broker.listener.name=PLAINTEXT
advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
`,
		"broker.properties": common + protocols + `process.roles=broker
node.id=2
controller.quorum.bootstrap.servers=localhost:9093
listeners=PLAINTEXT://localhost:9092
inter.broker.listener.name=PLAINTEXT
advertised.listeners=PLAINTEXT://localhost:9092
`,
		"controller.properties": common + `process.roles=controller
node.id=1
controller.quorum.bootstrap.servers=localhost:9093
listeners=CONTROLLER://:9093
advertised.listeners=CONTROLLER://localhost:9093
`,
		"kraft/server.properties of 3.9": common + protocols + `process.roles=broker,controller
node.id=1
controller.quorum.voters=1@localhost:9093
listeners=PLAINTEXT://:9092,CONTROLLER://:9093
inter.broker.listener.name=PLAINTEXT
advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
`,
		"our example": string(example),
	} {
		if _, err := loadSettings(t, text); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestValuesFromFilesAreHidden: a reference may name the password in a file by mistake.
func TestValuesFromFilesAreHidden(t *testing.T) {
	file := filepath.Join(t.TempDir(), "secrets")
	if err := os.WriteFile(file, []byte("password=ge/heim,ge\"heim\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	text := combined + "listener.security.protocol.map=PLAINTEXT:SASL_SSL,CONTROLLER:SSL\nconfig.providers=f\n" +
		"config.providers.f.class=org.apache.kafka.common.config.provider.FileConfigProvider\n"
	for _, key := range []string{
		"authorizer.class.name", "super.users", "listener.name.plaintext.sasl.enabled.mechanisms",
		"sasl.mechanism.controller.protocol", "ssl.keystore.location", "ssl.truststore.location", "ssl.keystore.type",
		"ssl.enabled.protocols", "ssl.cipher.suites", "ssl.protocol", "ssl.principal.mapping.rules",
		"ssl.endpoint.identification.algorithm", "listener.name.controller.ssl.client.auth",
	} {
		text += key + "=${f:" + file + ":password}\n"
	}
	_, err := loadSettings(t, text)
	if problems := problem.All(err); len(problems) < 10 {
		t.Errorf("only %d problems: %v", len(problems), err)
	}
	for _, err := range problem.All(err) {
		p, ok := errors.AsType[*problem.Problem](err)
		if !ok || strings.Contains(p.What+p.Where+p.Fix, "heim") {
			t.Errorf("%+v", p)
		}
	}
}
