package main

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestControlCharactersDoNotReachATerminal(t *testing.T) {
	formattedNode(t)
	must(t, os.WriteFile("d1/meta.properties", []byte("version=1\nnode.id=1\ncluster.id=a\x1b[2J\x9b\\nb\n"), 0o600))
	terminal, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	must(t, err)
	defer terminal.Close()
	must(t, unix.IoctlSetPointerInt(int(terminal.Fd()), unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetUint32(int(terminal.Fd()), unix.TIOCGPTN)
	must(t, err)
	piped, stderr, _ := inShell(t, fmt.Sprintf("kstorage info -c F >/dev/pts/%d && kstorage info -c F", number))
	if !strings.Contains(piped, "cluster.id=a\x1b[2J\u009b\nb,") {
		t.Fatalf("a pipe got %q; stderr: %s", piped, stderr)
	}
	shown, _ := io.ReadAll(terminal) // ends with EIO, because the other side is closed
	if !strings.Contains(string(shown), `cluster.id=a\x1b[2J\u009b\x0ab,`) {
		t.Errorf("the terminal got %q", shown)
	}
}
