//go:build parts && linux

// Package arm64 runs the programs for arm64 under qemu-user, beside those for this machine. Each architecture reads
// the other's files and requests. qemu-user keeps the host's memory ordering, so it cannot show a race that only a real
// ARM processor has.
package arm64

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"testing"

	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/programs"
	"kstorage/interop/parts"
)

// program is the beginning of a command line.
type program []string

func (p program) command(args ...string) *exec.Cmd {
	return exec.Command(p[0], slices.Concat(p[1:], args)...)
}

// run returns the output of a command that must succeed.
func (p program) run(t *testing.T, args ...string) string {
	t.Helper()
	cmd := p.command(args...)
	process, err := cluster.Start(cmd.String(), cmd)
	must(t, err)
	defer process.Kill()
	code, err := process.End()
	must(t, err)
	if code != 0 {
		t.Fatalf("%s\n%s has ended with exit code %d.", process.Tail(), cmd, code)
	}
	out, _ := process.Read()
	t.Logf("%s\n%s", cmd, out)
	return string(out)
}

func buildNative(t *testing.T, name string) program {
	path, err := programs.BuildStatic(t.TempDir(), name)
	must(t, err)
	return program{path}
}

// buildEmulated changes GOARCH for the rest of the test. qemu refuses a program for any other architecture.
func buildEmulated(t *testing.T, name string) program {
	qemu := parts.Program(t, "qemu-aarch64-static", "install Debian's package qemu-user-static")
	t.Setenv("GOARCH", "arm64")
	return append(program{qemu}, buildNative(t, name)...)
}

func TestMixedQuorum(t *testing.T) {
	native := buildNative(t, "kstorage")
	arm := buildEmulated(t, "kstorage")
	armFeatures := buildEmulated(t, "kfeatures")

	// With two voters, each commit needs both architectures.
	q := cluster.NewQuorum(t.TempDir(), 2, "controller.quorum.auto.join.enable=true")
	t.Cleanup(q.Kill)
	armNode, nativeNode := q[0], q[1]
	must(t, armNode.Configure())
	must(t, nativeNode.Configure())
	awaitVoters := func(count string) {
		t.Helper()
		arm.run(t, "status", "-c", nativeNode.Config(), "--voters", count, "--wait", "--timeout", "3m")
	}

	t.Log("arm64 formats and leads, and the native node joins.")
	arm.run(t, "format", "-c", armNode.Config(), "--cluster-id", cluster.ID, "--standalone", "--release-version", "4.0",
		"--add-scram", "SCRAM-SHA-512=[name=alice,password=secret]")
	start(t, armNode, arm)
	start(t, nativeNode, native, "--auto")
	awaitVoters("2")

	t.Log("arm64 upgrades the cluster.")
	armFeatures.run(t, "--bootstrap-controller", armNode.Address, "upgrade", "--release-version", "4.3", "--wait")

	t.Log("arm64 writes a backup, which both architectures read alike.")
	backup := filepath.Join(t.TempDir(), "metadata.backup")
	arm.run(t, "backup", "-c", armNode.Config(), "--output", backup)
	requireMatch(t, native.run(t, "check", backup), `cluster `+cluster.ID+` .*metadata\.version=4\.3-`)
	state := arm.run(t, "dump", "--state", backup)
	requireMatch(t, state, "alice")
	if want := native.run(t, "dump", "--state", backup); state != want {
		t.Fatalf("arm64 reads\n%s\nbut the native program reads\n%s", state, want)
	}

	t.Log("The arm64 node loses its disk, and arm64 recovers the files of the native node.")
	must(t, armNode.Crash())
	must(t, os.RemoveAll(armNode.Path("data")))
	must(t, nativeNode.Crash())
	arm.run(t, "recover", "-c", nativeNode.Config(), "--cluster-id", cluster.ID)

	t.Log("The native node leads, and arm64 joins with an empty disk.")
	start(t, nativeNode, native)
	awaitVoters("1")
	start(t, armNode, arm, "--auto")
	awaitVoters("2")
	must(t, armNode.Quit(syscall.SIGTERM))
	requireMatch(t, native.run(t, "dump", "--state", armNode.Path("data")), "alice", `metadata\.version level=30\n`)
}

// start runs a controller, and waits until it has the committed metadata.
func start(t *testing.T, n *cluster.Node, p program, args ...string) {
	t.Helper()
	metrics := cluster.FreshAddress()
	must(t, n.Run(p.command(append([]string{"start", "-c", n.Config(), "--metrics-listen", metrics}, args...)...)))
	err := cluster.Get("http://"+metrics+"/readyz", func(code int, _ []byte) bool { return code == 200 })
	if err != nil {
		t.Fatalf("%s\n%s is not ready: %v", n.Tail(), n.Name(), err)
	}
}

func requireMatch(t *testing.T, out string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(out) {
			t.Fatalf("%s\nThis output does not match %s.", out, pattern)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
