//go:build interop

package interop

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"kstorage/interop/kafkajars"
)

// An init container formats a volume, and Kafka runs as another user. Kafka 4.3 then reads bootstrap.checkpoint.
func TestKafkaAsAnotherUser(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root, to act as other users")
	}
	t.Parallel()
	const formatUser, fsGroup = 65534, 2000
	version := kafkajars.Patch("4.3")
	kafka, _ := releaseOf(t, version)
	for name, c := range map[string]struct {
		volumeMode string
		options    []string
	}{
		"fsGroup":  {"2770", scram},
		"emptyDir": {"0777", nil}, // the users share no group, and the file has no secret
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t, t.TempDir(), 1, "controller", []string{"d1"})
			n.write(t, staticVoters(n))
			program := filepath.Join(n.dir(), "kstorage") // the user may not reach the original
			runInShell(t, fmt.Sprintf("cd %q && cp %q kstorage && chmod a+rX . .. ../.. * && install -d -o 1 -g %d -m %s d1",
				n.dir(), lab.kstorage, fsGroup, c.volumeMode))

			format := exec.Command(program, slices.Concat([]string{"format", "--config", n.config,
				"--cluster-id", clusterID, "--kafka-version", version}, c.options)...)
			format.SysProcAttr = &syscall.SysProcAttr{
				Credential: &syscall.Credential{Uid: formatUser, Gid: formatUser, Groups: []uint32{fsGroup}},
			}
			if out, err := format.CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}

			// Only root may reach the jars. Without its capabilities, it is a user like any other.
			java := kafka.serverCommand(t, n)
			cmd := exec.Command("setpriv", slices.Concat([]string{"--groups", strconv.Itoa(fsGroup),
				"--bounding-set=-all", "--inh-caps=-all", java.Path}, java.Args[1:])...)
			cmd.Dir, cmd.Env = java.Dir, java.Env
			runServer(t, n, cmd).wait(t, `Kafka Server started`)
		})
	}
}

// An operator formats with sudo, and Kafka 4.1 runs as its own user.
func TestKafkaAfterRootHasFormatted(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root, to act as other users")
	}
	t.Parallel()
	const kafkaUser, otherUser = 1001, 1002
	version := kafkajars.Patch("4.1")
	kafka, _ := releaseOf(t, version)
	n := newNode(t, t.TempDir(), 1, "controller", []string{"d1"})
	n.write(t, bootstrapServers(n))
	server := kafka.serverCommand(t, n)
	copyJavaFiles(t, server, filepath.Join(n.dir(), "java"))
	runInShell(t, fmt.Sprintf("cd %q && chmod -R a+rX . && chmod a+rX .. ../.. && install -d -o %d -m 755 d1",
		n.dir(), kafkaUser))

	format := exec.Command(lab.kstorage, slices.Concat([]string{"format", "--config", n.config, "--standalone",
		"--cluster-id", clusterID, "--kafka-version", version}, scram)...)
	if out, err := format.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}

	for file, isSecret := range map[string]bool{"meta.properties": false, "bootstrap.checkpoint": true} {
		out, err := asUser(otherUser, exec.Command("cat", filepath.Join(n.metadata, file))).CombinedOutput()
		if isDenied := err != nil; isDenied != isSecret {
			t.Errorf("another user reads %s: %v: %q", file, err, out)
		}
	}
	server.Dir = n.dir()
	runServer(t, n, asUser(kafkaUser, server)).wait(t, `Kafka Server started`)
}

// Root formats two volumes that all users may write, and Kafka 4.1 runs as a user that the volumes do not show.
func TestKafkaOnOpenVolumesOfRoot(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root, to act as other users")
	}
	t.Parallel()
	const kafkaUser, otherUser = 1001, 1002
	version := kafkajars.Patch("4.1")
	kafka, _ := releaseOf(t, version)
	n := newNode(t, t.TempDir(), 1, "broker,controller", []string{"d1", "d2"})
	n.write(t, staticVoters(n))
	server := kafka.serverCommand(t, n)
	server.Dir = n.dir()
	copyJavaFiles(t, server, filepath.Join(n.dir(), "java"))
	runInShell(t, fmt.Sprintf("cd %q && chmod -R a+rX . && chmod a+rX .. ../.. && install -d -m 777 d1 d2", n.dir()))
	isOpen := func(dir string) bool {
		return asUser(otherUser, exec.Command("cat", filepath.Join(dir, "bootstrap.checkpoint"))).Run() == nil
	}

	out, err := exec.Command(lab.kstorage, slices.Concat([]string{"format", "--config", n.config,
		"--cluster-id", clusterID, "--kafka-version", version}, scram)...).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "give the directory to the server's user, with mode 0700") {
		t.Errorf("%v: %s", err, out)
	}
	if !isOpen(n.metadata) || isOpen(n.dirs[1]) {
		t.Fatal("bootstrap.checkpoint must be open in the metadata directory, and only there")
	}
	first := runServer(t, n, asUser(kafkaUser, server))
	first.wait(t, `Kafka Server started`)

	// The operator follows the warning late.
	runInShell(t, fmt.Sprintf("chown %d %[2]q && chmod 0700 %[2]q", kafkaUser, n.metadata))
	if isOpen(n.metadata) {
		t.Error("the keys are still open")
	}
	first.kill()
	runServer(t, n, asUser(kafkaUser, server)).wait(t, `Kafka Server started`)
}

func asUser(id uint32, cmd *exec.Cmd) *exec.Cmd {
	user := fmt.Sprint(id)
	as := exec.Command("setpriv", slices.Concat(
		[]string{"--reuid", user, "--regid", user, "--clear-groups", "--pdeathsig", "keep", cmd.Path}, cmd.Args[1:])...)
	as.Dir, as.Env = cmd.Dir, cmd.Env
	return as
}

// copyJavaFiles lets a JVM use copies of its class path and its log configuration, because only root may reach the
// originals.
func copyJavaFiles(t *testing.T, java *exec.Cmd, dir string) {
	t.Helper()
	const logOption = "-Dlog4j2.configurationFile="
	copyOf := func(path string) string {
		runInShell(t, fmt.Sprintf("mkdir -p %[1]q && cp -RL %[2]q %[1]q", dir, path))
		return filepath.Join(dir, filepath.Base(path))
	}
	for i, arg := range java.Args {
		if config, isLogOption := strings.CutPrefix(arg, logOption); isLogOption {
			java.Args[i] = logOption + copyOf(config)
		}
	}
	classPath := slices.Index(java.Args, "-cp") + 1
	var copies []string
	for _, entry := range filepath.SplitList(java.Args[classPath]) {
		copies = append(copies, copyOf(entry))
	}
	java.Args[classPath] = strings.Join(copies, string(filepath.ListSeparator))
}
