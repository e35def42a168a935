// Package cluster runs nodes as real processes, for scripts, chaos tests, interop tests and benchmarks. It has their
// ports and properties, and waits for their logs and responses. On Linux, no process outlives the test.
package cluster

import (
	"cmp"
	"fmt"
	"io"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// Trace matches the output of a program that panics.
var Trace = regexp.MustCompile(`(?m)^panic: |^goroutine `)

// Process is a running program and its log.
type Process struct {
	name  string
	cmd   *exec.Cmd
	ended chan struct{} // closed when the process has ended and its log is complete

	mu    sync.Mutex    // guards the fields below
	lines []string      // the complete lines of the log; only appended to
	rest  string        // an unfinished line
	more  chan struct{} // closed and replaced when the log grows
}

// Start starts cmd. Output that cmd does not redirect goes to the log, and to copies.
func Start(name string, cmd *exec.Cmd, copies ...io.Writer) (*Process, error) {
	p := &Process{name: name, cmd: cmd, ended: make(chan struct{}), more: make(chan struct{})}
	log := io.MultiWriter(append(copies, p)...)
	cmd.Stdout, cmd.Stderr = cmp.Or(cmd.Stdout, log), cmp.Or(cmd.Stderr, log)
	cmd.SysProcAttr = cmp.Or(cmd.SysProcAttr, &syscall.SysProcAttr{})
	endWithParent(cmd.SysProcAttr)
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		cmd.Wait() // ProcessState has the result
		close(p.ended)
	}()
	return p, nil
}

// Write appends to the log.
func (p *Process) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	lines := strings.Split(p.rest+string(b), "\n")
	p.lines, p.rest = append(p.lines, lines[:len(lines)-1]...), lines[len(lines)-1]
	close(p.more)
	p.more = make(chan struct{})
	return len(b), nil
}

// Lines returns the log from line n on, and a channel that is closed when the log grows.
func (p *Process) Lines(n int) ([]string, <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clip(p.lines[n:]), p.more
}

// Read is Lines for the whole log as one text.
func (p *Process) Read() ([]byte, <-chan struct{}) {
	lines, more := p.Lines(0)
	return []byte(strings.Join(append(lines, ""), "\n")), more
}

// Tail returns the end of the log.
func (p *Process) Tail() string {
	lines, _ := p.Lines(0)
	return strings.Join(lines[max(0, len(lines)-60):], "\n")
}

// Await waits until the log matches pattern.
func (p *Process) Await(pattern *regexp.Regexp) error {
	return p.AwaitFunc(pattern.String(), func(lines []string) bool {
		return pattern.MatchString(strings.Join(append(lines, ""), "\n"))
	})
}

// AwaitFunc waits until found accepts the log. what names the expected output.
func (p *Process) AwaitFunc(what string, found func(lines []string) bool) error {
	timeout := time.After(Timeout)
	for {
		ended := p.Ended() // then the log is complete
		lines, more := p.Lines(0)
		if found(lines) {
			return nil
		}
		if ended {
			return p.Fault("ended (%v) without writing %q", p.cmd.ProcessState, what)
		}
		select {
		case <-more:
		case <-p.ended:
		case <-timeout:
			return p.Fault("did not write %q", what)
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
	case <-time.After(Timeout):
		return 0, p.Fault("did not end")
	}
}

// Signal sends a signal to the process, or to its process group if it has its own.
func (p *Process) Signal(signal syscall.Signal) error {
	if p.cmd.SysProcAttr.Setpgid && !p.Ended() {
		return syscall.Kill(-p.PID(), signal)
	}
	return p.cmd.Process.Signal(signal)
}

// Quit sends a signal and waits until the process has shut down with exit code 0.
func (p *Process) Quit(signal syscall.Signal) error {
	p.Signal(signal) // End reports it if the process has ended
	code, err := p.End()
	if err == nil && code != 0 {
		err = p.Fault("ended with exit code %d after %v", code, signal)
	}
	return err
}

// Crash kills the process with SIGKILL. It returns an error if the process had already ended.
func (p *Process) Crash() error {
	p.Kill()
	code, err := p.End()
	if err == nil && code != -1 {
		err = p.Fault("had already ended with exit code %d", code)
	}
	return err
}

// PID returns the process id.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Done is closed when the process has ended and its log is complete.
func (p *Process) Done() <-chan struct{} { return p.ended }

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
	p.Signal(syscall.SIGKILL) // it may have ended
	<-p.ended
}

// Fault returns an error that includes the end of the log.
func (p *Process) Fault(format string, args ...any) error {
	return fmt.Errorf("%s %s; its log:\n%s", p.name, fmt.Sprintf(format, args...), p.Tail())
}
