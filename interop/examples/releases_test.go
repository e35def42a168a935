//go:build interop && linux

package examples

import (
	"regexp"
	"strings"
	"testing"

	"kstorage/features"
	"kstorage/interop/kafkajars"
)

// shippedSettings returns those of the server.properties in a distribution that differ from Kafka's defaults.
func shippedSettings(version string) string {
	settings := `process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://:9092,CONTROLLER://:9093
inter.broker.listener.name=PLAINTEXT
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL
log.dirs=/tmp/kraft-combined-logs
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
`
	if strings.HasPrefix(version, "3.") {
		return settings + "controller.quorum.voters=1@localhost:9093\nadvertised.listeners=PLAINTEXT://localhost:9092\n"
	}
	return settings + `controller.quorum.bootstrap.servers=localhost:9093
advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
`
}

// runDistribution runs a script in the directory of a distribution that has the shipped settings. kstorage is on the
// PATH, but not in the distribution. The container's name is kafka.
func (d *docker) runDistribution(version, script string) {
	d.Helper()
	d.write("server.properties", shippedSettings(version))
	d.sh(`docker run -d --name kafka -p 127.0.0.1:9092:9092 -w /opt/kafka \
		-v "$PWD/server.properties:/opt/kafka/config/server.properties" -v ` + programPath + ":" + programPath + `:ro \
		apache/kafka:` + version + " sh -c '" + script + "'")
}

const (
	formatAuto  = "kstorage format --auto config/server.properties"
	startServer = "bin/kafka-server-start.sh config/server.properties"
)

// With no option but --auto and the file, each release starts with the levels that format has printed.
func TestEachRelease(t *testing.T) {
	t.Parallel()
	for _, version := range kafkajars.Patches {
		t.Run(version, func(t *testing.T) {
			if ranOnEngine(t) {
				return
			}
			d := newDocker(t)
			d.runDistribution(version, formatAuto+" && exec "+startServer)
			d.awaitLog("kafka", serverStarted)
			log := d.log("kafka")
			newTraffic(d.site, "localhost:9092").requirePrintedLevels(log)
			release, err := features.ParseRelease(version)
			d.must(err)
			for _, want := range []string{
				"Found Kafka " + release.String() + " in libs/kafka-clients-" + version + ".jar",
				"with metadata.version " + release.DefaultVersion(false).String(),
				"Kafka version: " + version,
			} {
				if !strings.Contains(log, want) {
					t.Errorf("the output lacks %q", want)
				}
			}
			if warning := regexp.MustCompile(`WARNING: .*(Kafka|kstorage).*`).FindString(log); warning != "" {
				t.Errorf("format prints %s", warning)
			}
		})
	}
}
