package main

import (
	"strings"
	"testing"
)

// A pipe is empty when it is read again. The invalid value shows that the client has got its settings from it.
func TestOnePipeHasTheNodeAndTheClient(t *testing.T) {
	formattedNode(t)
	for _, command := range []string{
		"quorum --bootstrap-controller 127.0.0.1:1 --command-config /dev/stdin add-controller",
		"status --bootstrap-controller 127.0.0.1:1 --config /dev/stdin --command-config /dev/stdin",
	} {
		_, stderr, rc := inShell(t, "(cat F; echo; echo security.protocol=PIPED) | kstorage "+command+" --timeout 1ns")
		if rc != 1 || !strings.Contains(stderr, `security.protocol is "PIPED"`) {
			t.Errorf("%s: exit code %d, %s", command, rc, stderr)
		}
	}
}
