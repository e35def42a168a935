// Package nodetest runs kstorage nodes for tests, as processes on loopback addresses that no other test uses. Scripts
// use Commands, tests in Go use Process. No program imports it.
package nodetest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"sync"
	"syscall"
	"time"
)

const program = "kstorage"

// Patience is how long a test waits for an event. Only a failing test waits that long, also on a busy machine.
const Patience = 3 * time.Minute

// Trace matches the output of a program that panics.
var Trace = regexp.MustCompile(`(?m)^panic: |^goroutine `)

// Process is a running kstorage with its output to stderr.
type Process struct {
	name  string
	cmd   *exec.Cmd
	copy  *os.File
	ended chan struct{}

	mu   sync.Mutex
	log  []byte
	more chan struct{} // closed when log grows
}

// Launch starts the program kstorage at path in the directory dir. Its stderr is also appended to the file log.
func Launch(path, name, dir, log string, env []string, args ...string) (*Process, error) {
	p := &Process{name: name, ended: make(chan struct{}), more: make(chan struct{})}
	var err error
	if p.copy, err = os.OpenFile(log, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644); err != nil {
		return nil, err
	}
	p.cmd = &exec.Cmd{
		Path: path, Args: append([]string{program}, args...), Dir: dir, Env: env, Stderr: p,
		SysProcAttr: &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}, // the process ends even if the test is killed
	}
	if err := p.cmd.Start(); err != nil {
		return nil, errors.Join(err, p.copy.Close())
	}
	go func() {
		p.cmd.Wait() //nolint:errcheck // ProcessState has the result
		p.copy.Close()
		close(p.ended)
	}()
	return p, nil
}

// Write records output of the process.
func (p *Process) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.log = append(p.log, b...)
	close(p.more)
	p.more = make(chan struct{})
	return p.copy.Write(b)
}

// Read returns the log so far, and a channel that is closed when the log grows.
func (p *Process) Read() ([]byte, <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return bytes.Clone(p.log), p.more
}

// Await waits until the log matches pattern.
func (p *Process) Await(pattern *regexp.Regexp) error {
	timeout := time.After(Patience)
	for {
		ended := false
		select {
		case <-p.ended:
			ended = true // the log is complete
		default:
		}
		log, more := p.Read()
		if pattern.Match(log) {
			return nil
		}
		if ended {
			return p.Fault("ended (%v) without writing %q", p.cmd.ProcessState, pattern)
		}
		select {
		case <-more:
		case <-p.ended:
		case <-timeout:
			return p.Fault("did not write %q", pattern)
		}
	}
}

// End waits until the process ends and returns its exit code, or -1 if it was killed.
func (p *Process) End() (int, error) {
	select {
	case <-p.ended:
		if log, _ := p.Read(); Trace.Match(log) {
			return 0, p.Fault("panicked")
		}
		return p.cmd.ProcessState.ExitCode(), nil
	case <-time.After(Patience):
		return 0, p.Fault("did not end")
	}
}

// Signal sends a signal.
func (p *Process) Signal(signal syscall.Signal) error { return p.cmd.Process.Signal(signal) }

// Quit sends a signal and waits until the process has shut down with exit code 0.
func (p *Process) Quit(signal syscall.Signal) error {
	p.cmd.Process.Signal(signal) //nolint:errcheck // End reports it if the process has ended
	code, err := p.End()
	if err == nil && code != 0 {
		err = p.Fault("ended with exit code %d after %v", code, signal)
	}
	return err
}

// Crash kills the process with SIGKILL. It returns an error if the process had already ended.
func (p *Process) Crash() error {
	p.cmd.Process.Kill() //nolint:errcheck // End reports it if the process has ended
	code, err := p.End()
	if err == nil && code != -1 {
		err = p.Fault("had already ended with exit code %d", code)
	}
	return err
}

// PID returns the process id.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Ended reports whether the process has ended.
func (p *Process) Ended() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

// Kill kills the process if it is still running.
func (p *Process) Kill() {
	p.cmd.Process.Kill() //nolint:errcheck // it may have ended
	<-p.ended
}

// Fault returns an error that includes the end of the log.
func (p *Process) Fault(format string, args ...any) error {
	log, _ := p.Read()
	if len(log) > 8<<10 {
		log = append([]byte("...\n"), log[len(log)-8<<10:]...)
	}
	return fmt.Errorf("%s %s; its log:\n%s", p.name, fmt.Sprintf(format, args...), log)
}

var claimed = regexp.MustCompile(`msg="Active controller" epoch=(\d+)`)

// AwaitActive waits for an active controller other than but. It returns the node that became active last.
func AwaitActive(nodes []*Process, but *Process) (*Process, error) {
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	for {
		var last *Process
		newest := -1
		for _, p := range nodes {
			log, _ := p.Read()
			for _, m := range claimed.FindAllSubmatch(log, -1) {
				if epoch, _ := strconv.Atoi(string(m[1])); epoch > newest {
					last, newest = p, epoch
				}
			}
		}
		if last != nil && last != but {
			return last, nil
		}
		if Pause(ctx) != nil {
			return nil, errors.New("no other node became the active controller")
		}
	}
}

// Loopback returns a loopback address that only this process uses. All of 127/8 is available on Linux. All ports of the
// address are free, except those that the tests give out. Outgoing connections don't use ports below the ephemeral
// range.
func Loopback() string { return LoopbackOf(os.Getpid()) }

// LoopbackOf returns the address of the process pid. No other process has it while pid is running.
func LoopbackOf(pid int) string {
	return fmt.Sprintf("127.%d.%d.%d", pid>>16&0xff, pid>>8&0xff, pid&0xff)
}

// ports gives out each port once.
var ports struct {
	sync.Mutex
	next int
}

// FreshPort returns an unused port of Loopback.
func FreshPort() int {
	ports.Lock()
	defer ports.Unlock()
	ports.next++
	return 10000 + ports.next
}
