//go:build interop

package interop

import (
	"context"
	"io"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	harness "kstorage/internal/testing/cluster"
	"kstorage/interop/kafkajars"
)

const serverLimit = harness.Timeout // for each step of a server; most take a second or two

// process is a JVM or a kstorage in its own process group.
type process struct {
	*harness.Process
	cmd    *exec.Cmd
	stdin  io.WriteCloser
	mayEnd atomic.Bool // the process was sent a signal to end, or is expected to end by itself
}

// startProcess starts cmd. The log is its standard error, and also its standard output if cmd.Stdout is nil.
func startProcess(cmd *exec.Cmd) (*process, error) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	p, err := harness.Start(filepath.Base(cmd.Path), cmd)
	return &process{Process: p, cmd: cmd, stdin: stdin}, err
}

// signal sends s to the whole group, unless the process has ended.
func (p *process) signal(s syscall.Signal) {
	if p.Signal(s) == nil && (s == syscall.SIGTERM || s == syscall.SIGKILL) {
		p.mayEnd.Store(true)
	}
}

func (p *process) kill() {
	p.signal(syscall.SIGKILL)
	<-p.Done()
}

// server is a running node.
type server struct {
	*process
	node *node
	seen int // number of lines that wait has read
}

// release is a version of Apache Kafka.
type release struct {
	version string
	jvm     kafkajars.JVM
}

func newRelease(version, jars string) (*release, error) {
	jvm, err := kafkajars.NewArchivedJVM(jars, lab.logConfig)
	if err != nil {
		return nil, err
	}
	return &release{version: version, jvm: jvm.WithClasses(lab.classes)}, nil
}

// start starts a real Kafka server for n.
func (r *release) start(t *testing.T, n *node) *server {
	t.Helper()
	return runServer(t, n, r.serverCommand(t, n))
}

// serverCommand returns the JVM of a server.
func (r *release) serverCommand(t *testing.T, n *node) *exec.Cmd {
	t.Helper()
	return r.serverWith(nil, n.config)
}

// serverWith returns the JVM of a server with system properties, each in the form -DNAME=VALUE.
func (r *release) serverWith(properties []string, config string) *exec.Cmd {
	return r.java("info", slices.Concat(properties, []string{"InteropHost", "server", config})...)
}

func startServer(t *testing.T, n *node) *server {
	t.Helper()
	return lab.kafka.start(t, n)
}

// runServer starts cmd as the server of n and kills it at the end of the test. It is an error if the server ends
// unexpectedly. If the test has failed, runServer prints the end of the server's log.
func runServer(t *testing.T, n *node, cmd *exec.Cmd) *server {
	t.Helper()
	p, err := startProcess(cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if p.Ended() && !p.mayEnd.Load() {
			t.Errorf("node %d ended by itself: %v", n.id, p.cmd.ProcessState)
		}
		p.kill()
		if t.Failed() {
			t.Logf("log of node %d:\n%s", n.id, p.Tail())
		}
	})
	return &server{process: p, node: n}
}

// wait waits for the next line of the log that matches pattern, after the line that the last wait found.
func (s *server) wait(t *testing.T, pattern string) (line string) {
	t.Helper()
	want := regexp.MustCompile(pattern)
	err := s.AwaitFunc(pattern, func(lines []string) (found bool) {
		for ; s.seen < len(lines) && !found; s.seen++ {
			line, found = lines[s.seen], want.MatchString(lines[s.seen])
		}
		return found
	})
	if err != nil {
		t.Fatalf("node %d: %v", s.node.id, err)
	}
	return line
}

// waitEnd waits until the process has ended and returns its whole log.
func (p *process) waitEnd(t *testing.T) string {
	t.Helper()
	if _, err := p.End(); err != nil {
		t.Fatal(err)
	}
	lines, _ := p.Lines(0)
	return strings.Join(lines, "\n")
}

// endsByItself is waitEnd for a process that must end without a signal.
func (p *process) endsByItself(t *testing.T) string {
	t.Helper()
	p.mayEnd.Store(true)
	return p.waitEnd(t)
}

// stopServers sends SIGTERM to all servers at the same time and waits until they have shut down.
func stopServers(t *testing.T, servers ...*server) {
	t.Helper()
	for _, s := range servers {
		s.signal(syscall.SIGTERM)
	}
	for _, s := range servers {
		s.waitEnd(t)
		s.checkInOrder(t)
	}
}

// checkInOrder checks the exit code of a server after SIGTERM.
func (s *server) checkInOrder(t *testing.T) {
	t.Helper()
	code := s.cmd.ProcessState.ExitCode()
	if code == 1 && strings.Contains(s.waitEnd(t), "Caused by: java.nio.channels.ClosedChannelException") {
		return // Kafka may close its metadata log while its loader still reads it
	}
	if code != 0 && code != 128+int(syscall.SIGTERM) { // a JVM exits with the signal's number
		t.Errorf("node %d ended with %v after SIGTERM", s.node.id, s.cmd.ProcessState)
	}
}

// killServers kills all servers at once, so that none can react to the loss of another.
func killServers(servers ...*server) {
	for _, s := range servers {
		s.signal(syscall.SIGKILL)
	}
	for _, s := range servers {
		<-s.Done()
	}
}

// eventually calls done until it returns nil. A call costs other processes only a few milliseconds, so the pause
// between two calls is short.
func eventually(t *testing.T, what string, done func() error) {
	t.Helper()
	if err := harness.Poll(100*time.Millisecond, func(context.Context) error { return done() }); err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}
