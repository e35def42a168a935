//go:build interop

package interop

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	harness "kstorage/internal/testing/cluster"
)

const clusterID = harness.ID

var host = harness.Loopback()

// node is a server.properties and its content. The log directories are beside the file.
type node struct {
	id         int
	controller bool
	broker     bool
	dirs       []string // log.dirs
	metadata   string   // the log directory with the metadata log
	config     string   // the path of server.properties
	properties []string

	controllerPort, brokerPort, saslPort int
}

// newNode makes a node, with its directory nodeID below dir. roles is process.roles. A broker has the listeners
// PLAINTEXT and SASL, where clients authenticate with SCRAM. extra has more lines for server.properties.
func newNode(t *testing.T, dir string, id int, roles string, dirs []string, extra ...string) *node {
	t.Helper()
	n := &node{id: id, controller: strings.Contains(roles, "controller"), broker: strings.Contains(roles, "broker")}
	n.config = filepath.Join(dir, fmt.Sprintf("node%d", id), "server.properties")
	for _, d := range dirs {
		n.dirs = append(n.dirs, filepath.Join(filepath.Dir(n.config), d))
	}
	n.metadata = n.dirs[0]
	ports := freePorts(t, 3)
	n.controllerPort, n.brokerPort, n.saslPort = ports[0], ports[1], ports[2]
	var listeners []string
	if n.broker {
		listeners = append(listeners, "PLAINTEXT://"+n.brokerAddress(), "SASL://"+n.saslAddress())
	}
	if n.controller {
		listeners = append(listeners, "CONTROLLER://"+n.controllerAddress())
	}
	n.properties = append([]string{
		"process.roles=" + roles,
		fmt.Sprintf("node.id=%d", id),
		"listeners=" + strings.Join(listeners, ","),
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
		"controller.listener.names=CONTROLLER",
		"log.dirs=" + strings.Join(n.dirs, ","),
		"listener.name.sasl.sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512",
		"listener.name.sasl.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
		"listener.name.sasl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
		"offsets.topic.replication.factor=1",
		"offsets.topic.num.partitions=1",
		"transaction.state.log.replication.factor=1",
		"transaction.state.log.num.partitions=1",
		"group.initial.rebalance.delay.ms=0",
		"initial.broker.registration.timeout.ms=240000", // by default, a broker gives up after a minute
		"log.cleaner.dedupe.buffer.size=10000000",       // by default, 128 MB for each broker
	}, extra...)
	return n
}

func (n *node) controllerAddress() string { return fmt.Sprintf("%s:%d", host, n.controllerPort) }
func (n *node) brokerAddress() string     { return fmt.Sprintf("%s:%d", host, n.brokerPort) }
func (n *node) saslAddress() string       { return fmt.Sprintf("%s:%d", host, n.saslPort) }
func (n *node) dir() string               { return filepath.Dir(n.config) }
func (n *node) metadataDir() string       { return filepath.Join(n.metadata, "__cluster_metadata-0") }

// putMetadataLast makes the last log directory the metadata directory. By default, it is the first.
func (n *node) putMetadataLast() *node {
	n.metadata = n.dirs[len(n.dirs)-1]
	n.properties = append(n.properties, "metadata.log.dir="+n.metadata)
	return n
}

// write writes server.properties. quorum is its line about the quorum, from staticVoters or bootstrapServers.
// Unlike harness.WriteProperties, it keeps empty values and the text of the examples: Kafka must read them as they are.
func (n *node) write(t *testing.T, quorum string) *node {
	t.Helper()
	if err := os.MkdirAll(n.dir(), 0o755); err != nil {
		t.Fatal(err)
	}
	writeFile(t, n.config, strings.Join(append(n.properties, quorum), "\n")+"\n")
	return n
}

func staticVoters(controllers ...*node) string {
	var voters []string
	for _, c := range controllers {
		voters = append(voters, fmt.Sprintf("%d@%s", c.id, c.controllerAddress()))
	}
	return "controller.quorum.voters=" + strings.Join(voters, ",")
}

func asQuorum(controllers []*node) (q harness.Quorum) {
	for _, c := range controllers {
		q = append(q, &harness.Node{ID: c.id, Address: c.controllerAddress()})
	}
	return q
}

func bootstrapServers(controllers ...*node) string { return asQuorum(controllers).BootstrapServers() }
func initialControllers(controllers ...*node) string {
	return asQuorum(controllers).InitialControllers()
}

var directoryIDs = harness.DirectoryIDs

func freePorts(_ *testing.T, count int) (ports []int) {
	for range count {
		ports = append(ports, harness.FreshPort())
	}
	return ports
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// formatter is kstorage or kafka-storage.
type formatter struct {
	name string
	// run runs `NAME COMMAND -c server.properties args…`.
	run func(t *testing.T, n *node, command string, args ...string) result
}

var (
	byKstorage = formatter{"kstorage", func(t *testing.T, n *node, command string, args ...string) result {
		t.Helper()
		return kstorage(t, n.dir(), nil, append([]string{command, "-c", n.config}, args...)...)
	}}
	byKafka = formatter{"kafka-storage", func(t *testing.T, n *node, command string, args ...string) result {
		t.Helper()
		return kafkaTool(t, storageTool, append([]string{command, "-c", n.config}, args...)...)
	}}
)

// format formats n and fails the test if that fails.
func (f formatter) format(t *testing.T, n *node, args ...string) {
	t.Helper()
	if r := f.run(t, n, "format", append([]string{"-t", clusterID}, args...)...); r.exit != 0 {
		t.Fatal(r)
	}
}
