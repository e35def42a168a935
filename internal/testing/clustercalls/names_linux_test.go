package clustercalls

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/tier"
)

// TestOwnNameDoesNotResolve runs the commands on a machine whose name is neither in /etc/hosts nor in the DNS, as if
// only nss-myhostname knew it. The machine has no network, so no query leaves it.
func TestOwnNameDoesNotResolve(t *testing.T) {
	tier.Long(t)
	const name = "known-only-to-nss"
	onMachine := func(args ...string) *exec.Cmd {
		const script = `hostname "$0"; exec "$@"`
		return exec.Command("unshare", append([]string{"--uts", "--net", "sh", "-ec", script, name}, args...)...)
	}
	if out, err := onMachine("true").CombinedOutput(); err != nil {
		t.Skipf("needs root, and unshare with namespaces for the host name and the network: %v: %s", err, out)
	}
	bin := install(t)
	const (
		reason = "neither /etc/hosts nor the DNS resolves this machine's own name " + name
		fix    = "(?s).*add " + name + " with this machine's IP address to /etc/hosts"
	)
	for command, want := range map[string]string{
		"kstorage start --standalone":           "cannot listen on " + name + ":9093: " + reason + fix,
		"kstorage start --standalone --dry-run": "cannot listen on " + name + ":9093: " + reason + fix,
		"kstorage start --auto":                 "cannot listen on " + name + ":9093: " + reason + fix,
		"kstorage status":                       "not checked, because " + reason + fix,
		"kfeatures describe":                    reason + fix,

		"kstorage start --standalone --dry-run --override listeners=CONTROLLER://:9093 --metrics-listen " + name +
			":9404": "cannot serve metrics\n.*" + reason + fix,
	} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			must(t, cluster.WriteProperties(filepath.Join(dir, "server.properties"),
				"process.roles=controller", "node.id=1", "log.dirs=data", "controller.listener.names=CONTROLLER",
				"listeners=CONTROLLER://"+name+":9093", "controller.quorum.bootstrap.servers="+name+":9093"))
			words := strings.Fields(command + " --config server.properties")
			words[0] = filepath.Join(bin, words[0])
			cmd := onMachine(words...)
			cmd.Dir = dir
			process, err := cluster.Start(command, cmd)
			must(t, err)
			t.Cleanup(process.Kill)
			expect(t, process, 1, want)
		})
	}
}
