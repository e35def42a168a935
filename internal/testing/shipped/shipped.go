// Package shipped has the settings of the configuration files in a distribution of Apache Kafka, so that a test can
// edit some lines and leave the others, as operators do. It leaves out the sizes of thread pools, buffers and logs.
package shipped

import (
	"slices"
	"strings"
)

// File is the lines of a configuration file, each as key=value.
type File []string

const protocols = "listener.security.protocol.map=" +
	"CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL"

// Server is config/server.properties of Kafka 4, for a combined node.
var Server = File{
	"process.roles=broker,controller",
	"node.id=1",
	"controller.quorum.bootstrap.servers=localhost:9093",
	"listeners=PLAINTEXT://:9092,CONTROLLER://:9093",
	"inter.broker.listener.name=PLAINTEXT",
	"advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093",
	"controller.listener.names=CONTROLLER",
	protocols,
	"log.dirs=/tmp/kraft-combined-logs",
	"offsets.topic.replication.factor=1",
}

// Controller is config/controller.properties of Kafka 4.
var Controller = File{
	"process.roles=controller",
	"node.id=1",
	"controller.quorum.bootstrap.servers=localhost:9093",
	"listeners=CONTROLLER://:9093",
	"advertised.listeners=CONTROLLER://localhost:9093",
	"controller.listener.names=CONTROLLER",
	"log.dirs=/tmp/kraft-controller-logs",
	"offsets.topic.replication.factor=1",
}

// Broker is config/broker.properties of Kafka 4.
var Broker = File{
	"process.roles=broker",
	"node.id=2",
	"controller.quorum.bootstrap.servers=localhost:9093",
	"listeners=PLAINTEXT://localhost:9092",
	"inter.broker.listener.name=PLAINTEXT",
	"advertised.listeners=PLAINTEXT://localhost:9092",
	"controller.listener.names=CONTROLLER",
	protocols,
	"log.dirs=/tmp/kraft-broker-logs",
	"offsets.topic.replication.factor=1",
}

// StaticServer is config/kraft/server.properties of Kafka 3.9, which has a static voter instead of bootstrap servers.
var StaticServer = Server.Without("controller.quorum.bootstrap.servers").
	With("controller.quorum.voters=1@localhost:9093")

// With returns the file with these lines. Each replaces the line with its key, or else is appended.
func (f File) With(lines ...string) File {
	edited := slices.Clone(f)
	for _, line := range lines {
		if i := slices.IndexFunc(edited, func(old string) bool { return keyOf(old) == keyOf(line) }); i >= 0 {
			edited[i] = line
		} else {
			edited = append(edited, line)
		}
	}
	return edited
}

// Without returns the file without the lines of these keys.
func (f File) Without(keys ...string) File {
	return slices.DeleteFunc(slices.Clone(f), func(line string) bool { return slices.Contains(keys, keyOf(line)) })
}

// String returns the text of the file.
func (f File) String() string { return strings.Join(f, "\n") + "\n" }

func keyOf(line string) string {
	key, _, _ := strings.Cut(line, "=")
	return key
}
