package main

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"kstorage/internal/testing/cluster"
)

// TestRollOptions runs examples/roll.sh with programs that print their arguments. The interop tests roll real nodes.
func TestRollOptions(t *testing.T) {
	bin := t.TempDir()
	for _, name := range []string{"kstorage", "kfeatures", "restart"} {
		script := "#!/bin/sh\nprintf " + name + "; printf ' [%s]' \"$@\"; echo\n"
		must(t, cluster.WriteProgram(filepath.Join(bin, name), script))
	}
	const (
		common = " [--timeout] [30m] [--command-config] [a b] [--bootstrap-server=b:1]"
		health = "kstorage [status]" + common + " [--partitions] [--wait]\n"
	)
	for _, tt := range []struct {
		options, ofCanStop, ofUpgrade string
	}{
		{"", "", ""},
		{"--min-insync-replicas 2 --allow-downtime", " [--allow-downtime] [--min-insync-replicas=2]", ""},
		{"--at-least 4.4 --min-insync-replicas=3", " [--min-insync-replicas=3]", " [--at-least=4.4]"},
		{"--at-least=4.3", "", " [--at-least=4.3]"},
	} {
		options := strings.Fields(tt.options)
		args := append([]string{"restart", "7", "--command-config", "a b"}, options...)
		roll := exec.Command("../../examples/roll.sh", append(args, "--bootstrap-server=b:1")...)
		roll.Env = []string{"PATH=" + bin}
		got, err := roll.CombinedOutput()
		want := health + "kstorage [status]" + common + " [--can-stop] [7] [--wait]" + tt.ofCanStop + "\nrestart [7]\n" +
			health + "kfeatures" + common + " [upgrade] [--latest] [--wait]" + tt.ofUpgrade + "\n"
		if err != nil || string(got) != want {
			t.Errorf("%q: %v\n%s", options, err, got)
		}
	}
}
