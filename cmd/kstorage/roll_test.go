package main

import (
	"os/exec"
	"path/filepath"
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
	for want, options := range map[string][]string{
		"": nil,
		" [--allow-downtime] [--min-insync-replicas=2]": {"--min-insync-replicas", "2", "--allow-downtime"},
		" [--min-insync-replicas=3]":                    {"--min-insync-replicas=3"},
	} {
		args := append([]string{"restart", "7", "--command-config", "a b"}, options...)
		roll := exec.Command("../../examples/roll.sh", append(args, "--bootstrap-server=b:1")...)
		roll.Env = []string{"PATH=" + bin}
		got, err := roll.CombinedOutput()
		want = health + "kstorage [status]" + common + " [--can-stop] [7] [--wait]" + want + "\nrestart [7]\n" +
			health + "kfeatures" + common + " [upgrade] [--latest] [--wait]\n"
		if err != nil || string(got) != want {
			t.Errorf("%q: %v\n%s", options, err, got)
		}
	}
}
