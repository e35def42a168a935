//go:build interop && linux

// Package examples runs the deployment examples and the commands of docs/containers.md with real Kafka.
//
// Those for Docker run on Docker's engine, with Compose and the image of a release. Each test starts an engine of its
// own. Kafka's images are built from Maven's jars, so nothing is pulled. Environment variables change the defaults:
//
//	INTEROP_DOCKER  a directory into which the engine's packages are unpacked (default: they are installed)
//	INTEROP_IMAGE   the archive of the image kstorage, such as an older release's (default: built as by make dist)
//
// Those for Kubernetes run on a stand-in. It models as much as the examples use, and rewrites no name, address or path.
// A container there is a process with its own network, host name and root directory.
//
// For each test, the test program runs itself again in new network, mount and PID namespaces. So tests can run in
// parallel and change nothing on the machine, and all their processes and mounts end with them. Namespaces need root.
// Where they cannot be created, the tests are skipped.
package examples

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"kstorage/internal/testing/programs"
	"kstorage/interop/kafkajars"
)

// The outer process passes these to those in the namespaces.
var (
	program = os.Getenv("EXAMPLES_PROGRAM") // the path of kstorage
	jars    = os.Getenv("EXAMPLES_JARS")    // the directory with a directory of jars for each version of Kafka
	scratch = os.Getenv("EXAMPLES_SCRATCH") // the test's temporary directory
	archive = os.Getenv("EXAMPLES_ARCHIVE") // the path of the image kstorage, for a test on Docker
)

var unavailable error // why the tests cannot run

func inNamespaces() bool { return os.Getppid() == 1 && scratch != "" }

func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == "kubectl" {
		os.Exit(forwardCommand())
	}
	if inNamespaces() {
		m.Run()
		return
	}
	if err := runOuter(m); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// runOuter prepares what the tests need, and runs them.
func runOuter(m *testing.M) error {
	unavailable = checkTools()
	if unavailable != nil && os.Getenv("CI") == "true" {
		return unavailable // .ci/run installs them
	}
	if unavailable == nil {
		unavailable = checkNamespaces()
	}
	if unavailable != nil && os.Getenv("GITHUB_ACTIONS") == "true" {
		return unavailable // the workflows provide the privileges
	}
	if unavailable != nil {
		m.Run()
		return nil
	}

	dir, err := os.MkdirTemp("", "kstorage-examples-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	program, err = programs.BuildShipped(dir, "kstorage")
	if err != nil {
		return err
	}
	if err := errors.Join(fetchJars(), limitParallel()); err != nil {
		return err
	}
	m.Run()
	return nil
}

func checkTools() error {
	for _, name := range []string{"unshare", "nsenter", "mount", "ip"} {
		if _, err := exec.LookPath(name); err != nil {
			return fmt.Errorf("needs %s (Debian: apt-get install util-linux mount iproute2)", name)
		}
	}
	return nil
}

// checkNamespaces tries what a container needs from the kernel.
func checkNamespaces() error {
	const script = `ip link add bridge0 type bridge; ip link add veth0 type veth peer name veth1
		mount -t overlay -o lowerdir=/usr:/etc overlay /tmp`
	if out, err := unshare("sh", "-ec", script).CombinedOutput(); err != nil {
		return fmt.Errorf("needs root, to create namespaces, a bridge and mounts: %w: %q", err, out)
	}
	return nil
}

// fetchJars fetches all versions in advance, because the namespaces have no route to Maven's repository.
func fetchJars() error {
	for _, version := range kafkajars.Patches {
		dir, err := kafkajars.Version("../pom.xml", version)
		if err != nil {
			return err
		}
		jars = filepath.Dir(dir)
	}
	return nil
}

// limitParallel allows one test for each core. The other interop tests run at the same time, and the examples have
// Kafka's default timeouts.
func limitParallel() error {
	flag.Parse()
	parallel := flag.Lookup("test.parallel").Value.(flag.Getter)
	return parallel.Set(strconv.Itoa(min(parallel.Get().(int), runtime.NumCPU())))
}

// unshare returns a command that runs in new namespaces. Their first process is a shell, which reaps orphans.
func unshare(args ...string) *exec.Cmd {
	options := []string{"--net", "--mount", "--pid", "--kill-child", "--mount-proc", "sh", "-c", `"$@"; exit`, "sh"}
	cmd := exec.Command("unshare", append(options, args...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

// ranInNamespaces runs the test in a process with its own namespaces, reports that result, and returns true. In that
// process it returns false, and the test goes on.
func ranInNamespaces(t *testing.T) bool {
	t.Helper()
	if inNamespaces() {
		return false
	}
	if unavailable != nil {
		t.Skip(unavailable)
	}
	t.Parallel()
	requirePass(t, testCommand(t))
	return true
}

// testCommand returns the command that runs the test in new namespaces.
func testCommand(t *testing.T) *exec.Cmd {
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
	cmd := unshare(os.Args[0], "-test.v", "-test.run="+pattern)
	// Only this process may remove the directory. In the namespaces, directories of the machine are mounted below it.
	cmd.Env = append(os.Environ(), "EXAMPLES_PROGRAM="+program, "EXAMPLES_JARS="+jars, "EXAMPLES_SCRATCH="+t.TempDir())
	return cmd
}

// requirePass runs a command of testCommand.
func requirePass(t *testing.T, cmd *exec.Cmd) {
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
