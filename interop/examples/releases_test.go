//go:build interop && linux

package examples

import (
	"os"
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
// PATH, but not in the distribution.
func (d *docker) runDistribution(version, script string) *dockerContainer {
	d.Helper()
	config := newDir()
	d.must(os.WriteFile(config+"/server.properties", []byte(shippedSettings(version)), 0o644))
	d.must(os.Chmod(config, 0o755))
	d.volumes["config"] = config
	c, err := d.ensureRunning("", "kafka", service{
		Image: "apache/kafka:" + version, Command: []string{"sh", "-c", "cd /opt/kafka; " + script},
		Volumes: []string{"config:/opt/kafka/config", programPath + ":" + programPath + ":ro"},
		Ports:   []string{"127.0.0.1:9092:9092"},
	})
	d.must(err)
	return c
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
			if ranInNamespaces(t) {
				return
			}
			d := newDocker(newHost(t))
			server := d.runDistribution(version, formatAuto+" && exec "+startServer).process
			d.must(server.Await(serverStarted))
			newTraffic(d.host, "localhost:9092").requirePrintedLevels(server)
			release, err := features.ParseRelease(version)
			d.must(err)
			log, _ := server.Read()
			for _, want := range []string{
				"Found Kafka " + release.String() + " in libs/kafka-clients-" + version + ".jar",
				"with metadata.version " + release.DefaultVersion(false).String(),
				"Kafka version: " + version,
			} {
				if !strings.Contains(string(log), want) {
					t.Errorf("the output lacks %q", want)
				}
			}
			if warning := regexp.MustCompile(`WARNING: .*(Kafka|kstorage).*`).Find(log); warning != nil {
				t.Errorf("format prints %s", warning)
			}
		})
	}
}
