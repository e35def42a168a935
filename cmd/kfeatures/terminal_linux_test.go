package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// withTerminal runs the program with a terminal as its stderr.
func withTerminal(t *testing.T, args ...string) (stdout, shown string) {
	terminal, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	must(t, err)
	defer terminal.Close()
	must(t, unix.IoctlSetPointerInt(int(terminal.Fd()), unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetUint32(int(terminal.Fd()), unix.TIOCGPTN)
	must(t, err)
	script := fmt.Sprintf(`%s "$@" 2>/dev/pts/%d`, program, number)
	out, err := exec.Command("sh", append([]string{"-c", script, "sh"}, args...)...).Output()
	must(t, err)
	text, _ := io.ReadAll(terminal) // ends with EIO, because the other side is closed
	return string(out), string(text)
}

func TestDescribeExplainsTheLevelOnATerminal(t *testing.T) {
	for level, explains := range map[int16]bool{33: false, 1262: true} {
		address := startOlderBroker(t, map[string][3]int16{"metadata.version": {7, 33, level}})
		piped := call(nil, "--bootstrap-server", address, "describe")
		stdout, shown := withTerminal(t, "--bootstrap-server", address, "describe")
		if piped.stderr != "" || stdout != piped.stdout || strings.Contains(shown, "4.4-KIP1262 is in effect") != explains {
			t.Errorf("at level %d, the terminal shows %q beside %q; without one: %+v", level, shown, stdout, piped)
		}
	}
}
