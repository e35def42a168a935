package main

import (
	"strings"
	"testing"

	"kstorage/internal/testing/nodetest"
)

func TestBackupRefusesATerminal(t *testing.T) {
	terminal, _ := openTerminal(t)
	// The command refuses before it connects.
	_, stderr, code := inShell(t, "kstorage backup --bootstrap-controller localhost:0 --output - >"+terminal)
	if code != 1 || !strings.Contains(stderr, "stdout is a terminal") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

// The command needs its own process, because it ignores signals once it writes. With one voter, it waits for nothing.
func TestBackupReportsAFailedWrite(t *testing.T) {
	t.Chdir(t.TempDir())
	fake := startFakeCluster(t, clusterState{voters: idList{1}})
	leader := &nodetest.Fake{Respond: fake.nodes[1].Respond}
	fake.nodes[1] = leader
	backup := "kstorage backup --bootstrap-controller " + nodetest.StartFake(t, leader).Address()
	for script, want := range map[string]string{
		backup + " --output - >/dev/full":           "no space left",
		"ulimit -f 0; " + backup + " --output file": "file too large",
	} {
		if _, stderr, code := inShell(t, script); code != 1 || !strings.Contains(stderr, want) {
			t.Errorf("%s: exit code %d, want 1 and %q\n%s", script, code, want, stderr)
		}
	}
}
