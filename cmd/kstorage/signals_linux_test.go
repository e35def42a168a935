package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"

	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/nodetest"
	"kstorage/internal/testing/programs"
	"kstorage/internal/testing/shipped"
	"kstorage/internal/testing/tier"
)

// The command of a container is PID 1, which cannot die of a signal.
func TestSignalAsFirstProcess(t *testing.T) {
	tier.Long(t)
	program, err := programs.Build(t.TempDir(), "kstorage")
	if err != nil {
		t.Fatal(err)
	}
	address := cluster.FreshAddress()
	list := "controller.quorum.bootstrap.servers=" + address
	for name, c := range map[string]struct {
		file  shipped.File
		args  []string
		ready string
		code  int
	}{
		"format": {shipped.Broker.With(list), []string{"format", "--auto", "--timeout", "10m"}, "aiting for", 1},
		"start": {shipped.Controller.With(list, "listeners=CONTROLLER://"+address).Without("advertised.listeners"),
			[]string{"start", "--standalone"}, "Kafka Server started", 0},
	} {
		t.Run(name, func(t *testing.T) {
			dir := nodetest.Scratch(t)
			file := filepath.Join(dir, "server.properties")
			if err := cluster.WriteProperties(file, c.file.With("log.dirs="+filepath.Join(dir, "data"))...); err != nil {
				t.Fatal(err)
			}
			cmd := exec.Command(program, append(c.args, "--config", file)...)
			cmd.SysProcAttr = &syscall.SysProcAttr{
				Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWPID,
				UidMappings: []syscall.SysProcIDMap{{ContainerID: os.Geteuid(), HostID: os.Geteuid(), Size: 1}},
				GidMappings: []syscall.SysProcIDMap{{ContainerID: os.Getegid(), HostID: os.Getegid(), Size: 1}},
			}
			p, err := cluster.Start(name, cmd)
			if err != nil {
				t.Skipf("needs user namespaces: %v", err)
			}
			defer cmd.Process.Kill()
			if err := p.Await(regexp.MustCompile(c.ready)); err != nil {
				t.Fatal(err)
			}
			if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
				t.Fatal(err)
			}
			if _, err := p.End(); err != nil || cmd.ProcessState.ExitCode() != c.code {
				t.Errorf("%v, want the exit code %d; %v\n%s", cmd.ProcessState, c.code, err, p.Tail())
			}
		})
	}
}
