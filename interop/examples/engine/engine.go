//go:build interop && linux

// Package engine runs Docker's engine for one test, inside that test's network, mount and PID namespaces. It uses only
// the programs of the machine's Docker, and never its socket, settings, images or volumes.
package engine

import (
	"context"
	"crypto/rand"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"kstorage/internal/testing/cluster"
)

// NameServer is the address at which the test must respond to the queries that the engine forwards.
const NameServer = "192.0.2.53"

// CgroupVariable is the variable in which Supervise names the parent of the containers' cgroups.
const CgroupVariable = "EXAMPLES_CGROUP"

const (
	home     = "/run/engine"
	dataRoot = home + "/data"
	socket   = "unix://" + home + "/docker.sock"
)

var (
	//go:embed cgroups.sh
	cgroupsScript string
	//go:embed setup.sh
	setupScript string
)

// Supervise returns a command that runs test, and then removes the cgroups of the test's engine. test must create the
// namespaces, and end them when it is killed. If the caller is killed, the command kills test, and still cleans up.
func Supervise(test *exec.Cmd) *exec.Cmd {
	cgroup := "kstorage-test-" + rand.Text()
	args := []string{"--mount", "sh", "-c", cgroupsScript, "sh", cgroup}
	cmd := exec.Command("unshare", append(args, test.Args...)...)
	cmd.Env = append(test.Environ(), CgroupVariable+"="+cgroup)
	// In its own process group, the command survives a signal to the caller's group.
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM, Setpgid: true}
	return cmd
}

// Engine is a running dockerd. It ends with the namespaces.
type Engine struct {
	programs Programs
	daemon   *cluster.Process
}

// Start starts an engine without images. The caller must be a test below Supervise.
func Start() (*Engine, error) {
	if os.Getenv(CgroupVariable) == "" {
		return nil, errors.New("an engine would change this machine: run the test with Supervise")
	}
	programs, err := Find()
	if err != nil {
		return nil, err
	}
	if out, err := exec.Command("sh", "-c", setupScript, "sh", NameServer).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("prepare the namespaces: %w: %s", err, out)
	}
	links := map[string]string{
		"config/cli-plugins/docker-compose": programs.compose,
		"bin/iptables":                      programs.iptables,
	}
	for name, target := range links {
		link := filepath.Join(home, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(link), 0o755), os.Symlink(target, link)); err != nil {
			return nil, err
		}
	}
	e := &Engine{programs: programs}
	return e, e.startDaemon()
}

// Env returns all variables of a client. It has none of the user's, which could name another engine or project.
func (e *Engine) Env() []string {
	return []string{
		"PATH=" + home + "/bin:" + strings.Join(e.programs.path, ":"),
		"HOME=" + home,
		"DOCKER_CONFIG=" + home + "/config",
		"DOCKER_HOST=" + socket,
		"DOCKER_BUILDKIT=0", // BuildKit needs another plugin
	}
}

// Command returns a command of the client docker.
func (e *Engine) Command(args ...string) *exec.Cmd {
	cmd := exec.Command(e.programs.client, args...)
	cmd.Env = e.Env()
	return cmd
}

// Restart stops the daemon as a service manager does, and starts it again.
func (e *Engine) Restart() error {
	if err := e.daemon.Quit(syscall.SIGTERM); err != nil {
		return err
	}
	return e.startDaemon()
}

// Log returns the end of the daemon's log.
func (e *Engine) Log() string { return e.daemon.Tail() }

func (e *Engine) startDaemon() error {
	cgroup := os.Getenv(CgroupVariable)
	cmd := exec.Command(e.programs.daemon, "--host", socket, "--data-root", dataRoot, "--log-level", "error",
		"--cgroup-parent", "/"+cgroup, "--exec-opt", "native.cgroupdriver=cgroupfs")
	cmd.Env = append(e.Env(), e.programs.libraries...)
	cmd.Env = append(cmd.Env, CgroupVariable+"="+cgroup) // marks the daemon's processes as those of this test
	daemon, err := cluster.Start("dockerd", cmd)
	if err != nil {
		return err
	}
	e.daemon = daemon
	err = cluster.Poll(200*time.Millisecond, func(context.Context) error {
		if daemon.Ended() {
			return nil
		}
		return e.Command("version").Run()
	})
	if err != nil || daemon.Ended() {
		return errors.Join(err, daemon.Fault("has not started"))
	}
	return e.checkClient()
}

// checkClient returns an error unless the client uses this engine. A docker that is a link to Podman ignores
// DOCKER_HOST, and would change the user's images and volumes.
func (e *Engine) checkClient() error {
	out, err := e.Command("info", "--format", "{{.DockerRootDir}}").Output()
	if root := strings.TrimSpace(string(out)); err != nil || root != dataRoot {
		return errors.Join(err, fmt.Errorf("%s does not use the test's engine: its data is in %q", e.programs.client, root))
	}
	return nil
}
