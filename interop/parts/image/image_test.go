//go:build parts

// Package image runs the container image in dist/ with a real engine. The containers have no network.
package image

import (
	"cmp"
	"crypto/rand"
	"crypto/x509"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"kstorage/interop/parts"
)

const image = "docker.io/library/kstorage:latest"

// settings configure a standalone controller, and the commands that ask it.
const settings = "-e KAFKA_PROCESS_ROLES=controller -e KAFKA_NODE_ID=1 -e KAFKA_LOG_DIRS=/var/lib/kafka/log " +
	"-e KAFKA_LISTENERS=CONTROLLER://127.0.0.1:9093 -e KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER " +
	"-e KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=127.0.0.1:9093 -e KSTORAGE_BOOTSTRAP_CONTROLLER=127.0.0.1:9093"

// command returns a command of the engine. Each of the parts of its line may have several words.
func command(t *testing.T, line ...string) *exec.Cmd {
	engine := parts.Program(t, cmp.Or(os.Getenv("ENGINE"), "docker"), "install Docker, or pass ENGINE=podman")
	return exec.Command(engine, strings.Fields(strings.Join(line, " "))...)
}

func output(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	var stderr strings.Builder
	cmd.Stderr = &stderr
	stdout, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s%s", cmd, err, stdout, &stderr)
	}
	return string(stdout)
}

func run(t *testing.T, line ...string) string {
	t.Helper()
	return output(t, command(t, line...))
}

func expect(t *testing.T, want string, line ...string) {
	t.Helper()
	if got := run(t, line...); !strings.Contains(got, want) {
		t.Fatalf("%v does not print %q:\n%s", line, want, got)
	}
}

func newName() string { return "kstorage-test-" + strings.ToLower(rand.Text()) }

func TestImage(t *testing.T) {
	load(t)
	t.Run("its own user", func(t *testing.T) { testNode(t, "") })
	t.Run("any user in group 0", func(t *testing.T) { testNode(t, "--user 54321:0") })
	t.Run("CA certificates", testCertificates)
}

func load(t *testing.T) {
	archives, _ := filepath.Glob("../../../dist/*-linux-" + runtime.GOARCH + "-image.tar")
	if len(archives) != 1 {
		t.Fatalf("dist has %d images for this machine: run make image-test", len(archives))
	}
	archive, err := os.Open(archives[0])
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	cmd := command(t, "load")
	cmd.Stdin = archive
	output(t, cmd)
}

// testNode formats, starts, upgrades and stops a node on a new volume.
func testNode(t *testing.T, user string) {
	const clusterID = "MkU3OEVBNTcwNTJENDM2Qg"
	name := newName()
	run(t, "volume create", name)
	t.Cleanup(func() { run(t, "volume rm", name) })
	node := strings.Join([]string{"--pull never --network none -v", name + ":/var/lib/kafka", user, settings, image}, " ")
	run(t, "run --rm", node, "format --config-from-env --standalone --release-version 4.4 --cluster-id", clusterID)

	run(t, "create --name", name, node, "start --config-from-env")
	t.Cleanup(func() { run(t, "rm --force", name) })
	run(t, "start", name)
	expect(t, "Healthy", "exec", name, "kstorage status --wait")
	run(t, "exec", name, "kfeatures --bootstrap-controller 127.0.0.1:9093 upgrade --release-version 4.4-KIP1262 --wait")
	// Podman gives a new volume to the container's user, so only these directories show the image's own permissions.
	for _, dir := range []string{"/tmp", "/data"} {
		run(t, "exec", name, "kstorage format --config-from-env --standalone --override log.dirs="+dir+"/other")
	}

	run(t, "stop -t 30", name)
	expect(t, "exited:0", "container inspect --format {{.State.Status}}:{{.State.ExitCode}}", name)
	expect(t, "CLUSTER_ID_RECORD", "run --rm", node, "dump /var/lib/kafka/log")
}

func testCertificates(t *testing.T) {
	name := newName()
	run(t, "create --pull never --network none --name", name, image)
	t.Cleanup(func() { run(t, "rm", name) })
	// The output is a tar stream, whose header the PEM decoder skips.
	file := run(t, "cp", name+":/etc/ssl/certs/ca-certificates.crt", "-")
	count := strings.Count(file, "BEGIN CERTIFICATE")
	if count < 50 || !x509.NewCertPool().AppendCertsFromPEM([]byte(file)) {
		t.Errorf("the image has %d CA certificates, or none that Go reads", count)
	}
}
