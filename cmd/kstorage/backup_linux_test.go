package main

import (
	"strings"
	"testing"
)

func TestBackupRefusesATerminal(t *testing.T) {
	terminal, _ := openTerminal(t)
	// The command refuses before it connects.
	_, stderr, code := inShell(t, "kstorage backup --bootstrap-controller localhost:0 --output - >"+terminal)
	if code != 1 || !strings.Contains(stderr, "stdout is a terminal") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}
