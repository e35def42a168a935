//go:build interop && linux

// Package examples runs the examples, and the commands of docs/docker.md and docs/kubernetes.md, with real Kafka.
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
	"runtime"
	"strconv"
	"testing"

	"kstorage/internal/testing/programs"
	"kstorage/interop/kafkajars"
	"kstorage/interop/namespaces"
)

// The outer process passes these to those in the namespaces.
var (
	program = os.Getenv("EXAMPLES_PROGRAM") // the path of kstorage
	jars    = os.Getenv("EXAMPLES_JARS")    // the directory with a directory of jars for each version of Kafka
	scratch = os.Getenv("EXAMPLES_SCRATCH") // the test's temporary directory
	archive = os.Getenv("EXAMPLES_ARCHIVE") // the path of the image kstorage, for a test on Docker
)

func inNamespaces() bool { return namespaces.Inside() }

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
	if namespaces.Check() != nil { // each test reports that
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

// ranInNamespaces runs the test in a process with its own namespaces, reports that result, and returns true. In that
// process it returns false, and the test goes on.
func ranInNamespaces(t *testing.T) bool {
	t.Helper()
	if inNamespaces() {
		return false
	}
	namespaces.Require(t)
	t.Parallel()
	namespaces.RequirePass(t, testCommand(t))
	return true
}

// testCommand returns the command that runs the test in new namespaces.
func testCommand(t *testing.T) *exec.Cmd {
	cmd := namespaces.TestCommand(t)
	// Only this process may remove the directory. In the namespaces, directories of the machine are mounted below it.
	cmd.Env = append(cmd.Env, "EXAMPLES_PROGRAM="+program, "EXAMPLES_JARS="+jars, "EXAMPLES_SCRATCH="+t.TempDir())
	return cmd
}
