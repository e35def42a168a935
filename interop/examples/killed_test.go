//go:build interop && linux

package examples

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"kstorage/internal/testing/cluster"
	"kstorage/interop/examples/engine"
)

// A test that is killed leaves no process and no cgroup, also with a paused container. Mounts end with the processes.
func TestKilledEngine(t *testing.T) {
	if inNamespaces() {
		d := newDocker(t)
		d.sh("docker run -d --restart always" + waitingFormat)
		d.sh("docker run -d --name paused" + waitingFormat + "; docker pause paused")
		fmt.Println("the containers run")
		<-t.Context().Done()
	}
	requireEngine(t)
	t.Parallel()
	cmd := engineTestCommand(t)
	isOfCgroup := func(variable string) bool { return strings.HasPrefix(variable, engine.CgroupVariable+"=") }
	variable := cmd.Env[slices.IndexFunc(cmd.Env, isOfCgroup)]
	_, cgroup, _ := strings.Cut(variable, "=")
	remains := func() (paths []string) {
		for _, pattern := range []string{"/sys/fs/cgroup/", "/sys/fs/cgroup/*/"} {
			dirs, _ := filepath.Glob(pattern + cgroup)
			paths = append(paths, dirs...)
		}
		environments, _ := filepath.Glob("/proc/*/environ")
		for _, path := range environments {
			if text, _ := os.ReadFile(path); strings.Contains(string(text), variable) {
				paths = append(paths, path)
			}
		}
		return paths
	}

	test, err := cluster.Start("the test", cmd)
	if err != nil {
		t.Fatal(err)
	}
	if err := test.Await(regexp.MustCompile("the containers run")); err != nil {
		t.Error(err)
	}
	if len(remains()) == 0 {
		t.Error("the engine is not visible while it runs")
	}
	cmd.Process.Signal(syscall.SIGTERM) // as the kernel does when this process dies
	if _, err := test.End(); err != nil {
		t.Fatal(err)
	}
	if err := cluster.Until("nothing remains", func() bool { return len(remains()) == 0 }); err != nil {
		t.Errorf("%v: %q", err, remains())
	}
}
