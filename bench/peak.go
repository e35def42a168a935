//go:build bench && linux

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
)

// peak returns the peak resident set size of a process, in MiB.
func peak(pid int) (float64, error) {
	kib, err := procValue(pid, "status", "VmHWM:")
	return kib / 1024, err
}

// procValue returns the number behind a key in a file of /proc/pid.
func procValue(pid int, file, key string) (float64, error) {
	text, err := os.ReadFile(filepath.Join("/proc", fmt.Sprint(pid), file))
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); len(fields) > 1 && fields[0] == key {
			return strconv.ParseFloat(fields[1], 64)
		}
	}
	return 0, fmt.Errorf("process %d: %s has no %q", pid, file, key)
}

// peakOf runs a command to its end and returns its peak. The value that wait4 returns includes the memory of the parent
// process, so peakOf stops the command with ptrace just before it exits and reads /proc. Its output must be files.
func peakOf(cmd *exec.Cmd) (mib float64, err error) {
	runtime.LockOSThread() // ptrace works only from the thread that started the command
	defer runtime.UnlockOSThread()
	cmd.SysProcAttr = &syscall.SysProcAttr{Ptrace: true, Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	defer cmd.Process.Release()
	pid := cmd.Process.Pid
	var state syscall.WaitStatus
	if _, err := syscall.Wait4(pid, &state, 0, nil); err != nil { // it stops after exec
		return 0, err
	}
	if err := syscall.PtraceSetOptions(pid, syscall.PTRACE_O_TRACEEXIT); err != nil {
		return 0, err
	}
	for {
		signal := 0
		switch {
		case state.Exited() && state.ExitStatus() == 0:
			return mib, nil
		case state.Exited() || state.Signaled():
			return 0, fmt.Errorf("%q: status %#x", cmd.Args, state)
		case state.TrapCause() == syscall.PTRACE_EVENT_EXIT:
			if mib, err = peak(pid); err != nil {
				return 0, err
			}
		case state.StopSignal() != syscall.SIGTRAP:
			signal = int(state.StopSignal())
		}
		if err := syscall.PtraceCont(pid, signal); err != nil {
			return 0, err
		}
		if _, err := syscall.Wait4(pid, &state, 0, nil); err != nil {
			return 0, err
		}
	}
}
