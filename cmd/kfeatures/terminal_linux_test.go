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

func TestUpdateNamesItsChangesOnATerminal(t *testing.T) {
	const (
		up          = "upgrade --feature metadata.version=1262 --feature group.version=1"
		down        = "downgrade --release-version 4.4"
		lowered     = "Changed: metadata.version from 4.4-KIP1262 to 4.4-IV2. Unchanged: 1 level.\n"
		unconverted = "Nodes that are down have not rewritten their files for Kafka yet. " +
			"To wait for all nodes, repeat this with --wait.\n"
	)
	tests := []struct {
		level         int16
		command, want string
	}{
		{33, up, "Changed: metadata.version from 4.4-IV2 to 4.4-KIP1262. Unchanged: 1 level.\n"},
		{1262, up + " --wait", "Changed: nothing. Unchanged: 2 levels.\n"},
		{33, up + " --json", ""},
		{33, "disable --feature group.version", "Changed: group.version from 1 to 0.\n"},
		{1262, down, lowered + unconverted},
		{1262, down + " --dry-run", strings.Replace(lowered, "Changed", "Would change", 1)},
		{33, down, "Changed: nothing. Unchanged: 2 levels.\n"},
	}
	for _, tt := range tests {
		known := map[string][3]int16{"metadata.version": {7, 1262, tt.level}, "group.version": {0, 1, 1}}
		args := strings.Fields("--bootstrap-server " + startOlderBroker(t, known) + " " + tt.command)
		piped := call(nil, args...)
		stdout, shown := withTerminal(t, args...)
		shown = waiting.ReplaceAllString(strings.ReplaceAll(shown, "\r", ""), "")
		if stdout != piped.stdout || shown != piped.stderr+tt.want {
			t.Errorf("%s at level %d: the terminal shows %q; without one: %+v", tt.command, tt.level, shown, piped)
		}
	}
}
