//go:build interop && linux

package examples

import (
	"crypto/x509"
	"strings"
	"testing"
)

// standalone configures a standalone controller, and the commands that ask it.
const standalone = " -e KAFKA_PROCESS_ROLES=controller -e KAFKA_NODE_ID=1 -e KAFKA_LOG_DIRS=/var/lib/kafka/log " +
	"-e KAFKA_LISTENERS=CONTROLLER://127.0.0.1:9093 -e KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER " +
	"-e KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=127.0.0.1:9093 -e KSTORAGE_BOOTSTRAP_CONTROLLER=127.0.0.1:9093 "

// waitingFormat formats a broker whose controller never responds.
const waitingFormat = " -e KAFKA_PROCESS_ROLES=broker -e KAFKA_NODE_ID=100 -e KAFKA_LOG_DIRS=/var/lib/kafka/log " +
	"-e KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER -e KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=controller:9093 " +
	"-v /var/lib/kafka kstorage format --auto --kafka-version 4.4.0 --timeout 1h --config-from-env"

// expect runs a script that must print a text.
func (s *site) expect(want, script string) {
	s.Helper()
	if out := s.sh(script); !strings.Contains(out, want) {
		s.Fatalf("the output lacks %q:\n%s", want, out)
	}
}

// The image formats, starts, upgrades and stops a node, as its own user and as any user in group 0.
func TestImage(t *testing.T) {
	if ranOnEngine(t) {
		return
	}
	d := newDocker(t)
	for _, user := range []string{"", "--user 54321:0"} {
		node := "--network none -v data:/var/lib/kafka " + user + standalone + "kstorage "
		d.sh("docker run --rm " + node +
			"format --config-from-env --standalone --release-version 4.4 --cluster-id MkU3OEVBNTcwNTJENDM2Qg")
		d.sh("docker run -d --name node " + node + "start --config-from-env")
		d.expect("Healthy", "docker exec node kstorage status --wait --timeout 4m")
		d.sh("docker exec node kfeatures --bootstrap-controller 127.0.0.1:9093 " +
			"upgrade --release-version 4.4-KIP1262 --wait")
		for _, dir := range []string{"/tmp", "/data"} {
			d.sh("docker exec node kstorage format --config-from-env --standalone --override log.dirs=" + dir + "/other")
		}
		d.sh("docker stop -t 240 node")
		if code := d.inspect("node", ".State.ExitCode"); code != "0" {
			t.Fatalf("the node has exited with %s", code)
		}
		d.expect("CLUSTER_ID_RECORD", "docker run --rm "+node+"dump /var/lib/kafka/log")
		d.sh("docker rm node; docker volume rm data")
	}

	d.sh("docker create --name files kstorage; docker cp files:/etc/ssl/certs/ca-certificates.crt .")
	file := d.read("ca-certificates.crt")
	count := strings.Count(file, "BEGIN CERTIFICATE")
	if count < 50 || !x509.NewCertPool().AppendCertsFromPEM([]byte(file)) {
		t.Errorf("the image has %d CA certificates, or none that Go reads", count)
	}
}

// The first process of a container cannot die of a signal, but scripts are promised the exit codes 0 and 1.
func TestStopOfWaitingFormat(t *testing.T) {
	if ranOnEngine(t) {
		return
	}
	d := newDocker(t)
	d.sh("docker run -d --name format" + waitingFormat)
	d.awaitLog("format", "controller:9093")
	d.sh("docker stop -t 240 format")
	if code := d.inspect("format", ".State.ExitCode"); code != "1" {
		t.Errorf("format has exited with %s, want 1", code)
	}
}

// Docker creates the missing directory of a bind mount for root.
func TestBindMountOfRoot(t *testing.T) {
	if ranOnEngine(t) {
		return
	}
	d := newDocker(t)
	const format = `docker run --rm -v "$PWD/kafka:/var/lib/kafka"` + standalone +
		"kstorage format --auto --config-from-env"
	out, failed := d.try(format)
	if !failed || !strings.Contains(out, "chown 1000 /var/lib/kafka/") {
		t.Fatalf("format does not advise chown:\n%s", out)
	}
	d.sh(d.blocks("Mount a directory of the host")[0])
	d.sh(format + " --write-config /var/lib/kafka/server.properties")
	d.read("kafka/log/meta.properties")
}
