//go:build interop

package interop

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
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
