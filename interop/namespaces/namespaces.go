//go:build linux

// Package namespaces serves the tests that need Linux namespaces. It decides whether they can run, and runs a test
// again in namespaces of its own.
package namespaces

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
)

// insideVariable marks the process of TestCommand.
const insideVariable = "INTEROP_IN_NAMESPACES"

// Require skips the test if it cannot create namespaces, networks and mounts. Where CI provides what is missing, it
// fails the test instead.
func Require(t testing.TB) {
	t.Helper()
	provided, err := probe()
	if err == nil {
		return
	}
	if provided {
		t.Fatal(err)
	}
	t.Skip(err)
}

// Check returns the reason for which Require does not let a test run, or nil.
func Check() error {
	_, err := probe()
	return err
}

// probe returns what this machine lacks, and whether CI should have provided it.
var probe = sync.OnceValues(func() (provided bool, err error) {
	if err := checkTools(); err != nil {
		return os.Getenv("CI") == "true", err // .ci/run installs them
	}
	return os.Getenv("GITHUB_ACTIONS") == "true", checkKernel() // the workflows have the privileges
})

func checkTools() error {
	for _, name := range []string{"unshare", "nsenter", "mount", "ip"} {
		if _, err := exec.LookPath(name); err != nil {
			return fmt.Errorf("needs %s (Debian: apt-get install util-linux mount iproute2)", name)
		}
	}
	return nil
}

func checkKernel() error {
	const script = `ip link add bridge0 type bridge; ip link add veth0 type veth peer name veth1
		mount -t overlay -o lowerdir=/usr:/etc overlay /tmp`
	if out, err := unshare("unshare", "--uts", "sh", "-ec", script).CombinedOutput(); err != nil {
		return fmt.Errorf("needs root, to create namespaces, a bridge and mounts: %w: %q", err, out)
	}
	return nil
}

// unshare returns a command that runs in new namespaces. Their first process is a shell, which reaps orphans.
func unshare(args ...string) *exec.Cmd {
	options := []string{"--net", "--mount", "--pid", "--kill-child", "--mount-proc", "sh", "-c", `"$@"; exit`, "sh"}
	cmd := exec.Command("unshare", append(options, args...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

// TestCommand returns the command that runs the test again, with these flags, in new network, mount and PID
// namespaces. All its processes and mounts end with it. The caller may append to the command's Env.
func TestCommand(t testing.TB, flags ...string) *exec.Cmd {
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
	cmd := unshare(slices.Concat([]string{os.Args[0], "-test.v", "-test.run=" + pattern}, flags)...)
	cmd.Env = append(os.Environ(), insideVariable+"=1")
	return cmd
}

// Inside reports whether TestCommand has started this process, which may then change its network and its mounts.
func Inside() bool { return os.Getppid() == 1 && os.Getenv(insideVariable) != "" }

// RequirePass runs a command of TestCommand, and reports its result as that of the test.
func RequirePass(t testing.TB, cmd *exec.Cmd) {
	t.Helper()
	out, err := cmd.CombinedOutput()
	t.Logf("in the namespaces:\n%s", out)
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(out), "--- PASS: "+t.Name()+" ") {
		t.Fatal("the test has not run")
	}
}
