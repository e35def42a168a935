//go:build interop && linux

// Package examples runs the deployment examples and the commands of docs/containers.md with real Kafka, but without a
// container engine. It models as much of Docker, Compose and Kubernetes as the examples use, and rewrites no name,
// address or path. A container is a process with its own network, host name and root directory.
//
// The tests need root, for the namespaces. The test program runs itself again in new network, mount and PID
// namespaces, so it changes nothing on the machine, and all its processes and mounts end with it.
package examples

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"kstorage/internal/testing/cluster"
	"kstorage/interop/kafkajars"
)

// The outer process passes these to the one in the namespaces.
var (
	scratch = os.Getenv("EXAMPLES_SCRATCH") // a temporary directory with the program kstorage
	jars    = os.Getenv("EXAMPLES_JARS")    // the directory with a directory of jars for each version of Kafka
)

var unavailable error // why the tests cannot run

func TestMain(m *testing.M) {
	if name := filepath.Base(os.Args[0]); name == "docker" || name == "kubectl" {
		os.Exit(forwardCommand())
	}
	if os.Getpid() == 1 && scratch != "" {
		os.Exit(m.Run())
	}
	if out, err := unshare("ip", "link", "add", "bridge0", "type", "bridge").CombinedOutput(); err != nil {
		unavailable = fmt.Errorf("needs root, unshare and ip, to create namespaces: %v: %s", err, out)
		os.Exit(m.Run())
	}
	if err := runInNamespaces(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func unshare(args ...string) *exec.Cmd {
	options := []string{"--net", "--mount", "--pid", "--kill-child", "--mount-proc"}
	cmd := exec.Command("unshare", append(options, args...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

func runInNamespaces() error {
	dir, err := os.MkdirTemp("", "kstorage-examples-")
	if err != nil {
		return err
	}
	// Only this process may remove it. In the namespaces, directories of the machine are mounted below it.
	defer os.RemoveAll(dir)
	if _, err := cluster.BuildPlain(dir); err != nil {
		return err
	}
	var jars string
	for _, version := range testedVersions() { // the namespaces have no network to fetch them
		ofVersion, err := kafkajars.Version("../pom.xml", version)
		if err != nil {
			return err
		}
		jars = filepath.Dir(ofVersion)
	}
	cmd := unshare(os.Args...)
	cmd.Env = append(os.Environ(), "EXAMPLES_SCRATCH="+dir, "EXAMPLES_JARS="+jars)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	return cmd.Run()
}
