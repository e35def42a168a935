package main

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
)

func TestControlCharactersDoNotReachATerminal(t *testing.T) {
	formattedNode(t)
	must(t, os.WriteFile("d1/meta.properties", []byte("version=1\nnode.id=1\ncluster.id=a\x1b[2J\x9b\\nb\n"), 0o600))
	path, terminal := openTerminal(t)
	piped, stderr, _ := inShell(t, fmt.Sprintf("kstorage info -c F >%s && kstorage info -c F", path))
	if !strings.Contains(piped, "cluster.id=a\x1b[2J\u009b\nb,") {
		t.Fatalf("a pipe got %q; stderr: %s", piped, stderr)
	}
	shown, _ := io.ReadAll(terminal) // ends with EIO, because the other side is closed
	if !strings.Contains(string(shown), `cluster.id=a\x1b[2J\u009b\x0ab,`) {
		t.Errorf("the terminal got %q", shown)
	}
}
