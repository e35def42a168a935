//go:build interop

package interop

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	harness "kstorage/internal/testing/cluster"
	"kstorage/interop/sweep"
)

// TestKerberosCluster has three combined nodes of Kafka whose listeners are all GSSAPI. A broker joins them with
// format --auto, and examples/roll.sh restarts all four.
func TestKerberosCluster(t *testing.T) {
	sweep.Only(t)
	t.Parallel()
	i := startIssuers(t)
	var nodes []*saslNode
	var voters []string
	for id := 1; id <= 3; id++ {
		n := i.newSASLNode(t, id, "broker,controller", "CONTROLLER", "KERBEROS")
		nodes = append(nodes, n)
		voters = append(voters, fmt.Sprintf("%d@%s:%s", id, n.addresses["CONTROLLER"], directoryIDs[id-1]))
	}
	quorum := controllersAt("CONTROLLER", nodes...)
	var servers []*server
	for _, n := range nodes {
		n.write(t, quorum)
		n.formatWith(t, "--cluster-id", clusterID, "--initial-controllers", strings.Join(voters, ","),
			"--release-version", "4.2").require(t, 0, "Formatting")
		servers = append(servers, n.start(t))
	}

	broker := i.newSASLNode(t, 4, "broker", "KERBEROS")
	broker.write(t, quorum)
	joined := broker.formatWith(t, "--auto", "--timeout", "150s")
	t.Log(joined)
	joined.require(t, 0, clusterID)
	nodes = append(nodes, broker)
	servers = append(servers, broker.start(t))
	for _, s := range servers {
		s.wait(t, started)
	}

	i.addKeytab(t, "admin", "admin@"+nodeRealm)
	_, addresses, _ := strings.Cut(quorum, "=")
	file := writeClientFile(t, kerberosFile(i.withKeytab("admin", "admin"))...)
	var restarted []int
	output := rollWith(t, i.kafkaOpts(), func(id int) {
		restarted = append(restarted, id)
		stopServers(t, servers[id-1])
		servers[id-1] = nodes[id-1].start(t)
	}, "1 2 3 4", "--bootstrap-controller", addresses, "--command-config", file, "--timeout", "3m")
	t.Log(output)
	if !slices.Equal(restarted, []int{1, 2, 3, 4}) || !strings.Contains(output, "metadata.version was upgraded") {
		t.Errorf("restarted %v", restarted)
	}
}

// rollWith runs examples/roll.sh with more variables, and returns its output. Its program for a restart calls restart.
func rollWith(t *testing.T, env []string, restart func(id int), args ...string) string {
	t.Helper()
	bin := t.TempDir()
	program := filepath.Join(bin, "restart")
	var output strings.Builder
	cmd := exec.CommandContext(t.Context(), "../examples/roll.sh", append([]string{program}, args...)...)
	cmd.Env = append(env, "PATH="+bin)
	cmd.Stderr = &output
	responses, stdinErr := cmd.StdinPipe()
	stdout, stdoutErr := cmd.StdoutPipe()
	if err := errors.Join(stdinErr, stdoutErr,
		harness.WriteProgram(program, "#!/bin/sh\necho \"restart $1\" && read -r done\n"),
		os.Symlink(lab.kstorage, filepath.Join(bin, "kstorage")), os.Symlink(lab.kfeatures, filepath.Join(bin, "kfeatures")),
		cmd.Start(),
	); err != nil {
		t.Fatal(err)
	}
	var results string
	for lines := bufio.NewScanner(stdout); lines.Scan(); {
		results += lines.Text() + "\n"
		if text, ok := strings.CutPrefix(lines.Text(), "restart "); ok {
			id, _ := strconv.Atoi(text)
			restart(id)
			fmt.Fprintln(responses)
		}
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("roll.sh: %v", err)
	}
	return results + output.String()
}
