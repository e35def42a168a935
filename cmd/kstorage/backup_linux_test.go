package main

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestBackupRefusesATerminal(t *testing.T) {
	terminal, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	must(t, err)
	defer terminal.Close()
	must(t, unix.IoctlSetPointerInt(int(terminal.Fd()), unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetUint32(int(terminal.Fd()), unix.TIOCGPTN)
	must(t, err)
	// The command refuses before it connects.
	_, stderr, code := inShell(t,
		fmt.Sprintf("kstorage backup --bootstrap-controller localhost:0 --output - >/dev/pts/%d", number))
	if code != 1 || !strings.Contains(stderr, "stdout is a terminal") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}
