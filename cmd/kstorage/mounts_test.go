package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

// withUnmountedVolume returns the root directory of a machine whose fstab has a volume at point, which is not mounted.
func withUnmountedVolume(point string) fstest.MapFS {
	return fstest.MapFS{
		"bin/sh":              {},
		"etc/fstab":           {Data: []byte("/dev/vdb " + strings.ReplaceAll(point, " ", `\040`) + " xfs defaults 0 2\n")},
		"proc/self/mountinfo": {Data: []byte("1 0 8:1 / / rw - ext4 /dev/vda1 rw\n")},
	}
}

// runController runs a command for a controller with these log directories, and returns both of its streams.
func runController(root fstest.MapFS, command string, logDirs ...string) (exit int, output string) {
	var out strings.Builder
	w := testWorld()
	w.Root = root
	w.Stdout = &out
	w.Stderr = &out
	w.Environ = []string{
		"KAFKA_PROCESS_ROLES=controller",
		"KAFKA_NODE_ID=1",
		"KAFKA_LISTENERS=CONTROLLER://localhost:9093",
		"KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER",
		"KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=localhost:9093",
		"KAFKA_LOG_DIRS=" + strings.Join(logDirs, ","),
	}
	exit = run(append(strings.Fields(command), "--config-from-env"), w)
	return exit, out.String()
}

// Each command that guards against a missing volume takes fstab from the root directory of its world.
func TestUnmountedVolume(t *testing.T) {
	for _, command := range []string{
		"format --auto", "format --cluster-id-from-quorum", "start --auto", "start --auto --dry-run", "recover --dry-run",
		"start --standalone --dry-run",
		"start --standalone --request-log /", // that log cannot be opened, so no node starts even without the guard
	} {
		point := t.TempDir()
		dir := filepath.Join(point, "log")
		exit, output := runController(withUnmountedVolume(point), command, dir)
		if exit != 1 || !strings.Contains(output, "the volume of "+dir+" is not mounted") {
			t.Errorf("%s: want a refusal because of the volume, got exit code %d:\n%s", command, exit, output)
		}
		if _, err := os.Stat(dir); err == nil {
			t.Errorf("%s has created %s", command, dir)
		}
	}
}

func TestStandaloneNeedsNoProofOfAMount(t *testing.T) {
	point := t.TempDir()
	t.Chdir(point)
	noMountinfo := withUnmountedVolume(point)
	delete(noMountinfo, "proc/self/mountinfo")
	for name, c := range map[string]struct {
		root fstest.MapFS
		dir  string
	}{
		"a relative path, as for make run": {withUnmountedVolume(point), "data"},
		"another volume is missing":        {withUnmountedVolume(point + "/other"), point + "/data"},
		"fstab is unreadable":              {fstest.MapFS{"etc/fstab": {Mode: os.ModeDir}}, point + "/data"},
		"the mounts are unknown":           {noMountinfo, point + "/data"},
	} {
		exit, output := runController(c.root, "start --standalone --dry-run", c.dir)
		if exit != 0 || !strings.Contains(output, "as a new cluster") {
			t.Errorf("%s: want a new cluster, got exit code %d:\n%s", name, exit, output)
		}
	}
}

// After a chown, plain format would format the mount point.
func TestNoChownForUnmountedVolume(t *testing.T) {
	first := t.TempDir()
	point := t.TempDir()
	root := withUnmountedVolume(point)
	const command = "format -s -g -t K1hPz5rNQ3ODiMrn4pLjMA --kafka-version 4.4"
	if exit, output := runController(root, command, first); exit != 0 {
		t.Fatal(output)
	}
	must(t, os.Chmod(point, 0o555))
	for _, dirs := range [][]string{{first, point}, {first, point + "/log"}, {point, first}, {point}} {
		exit, output := runController(root, command, dirs...)
		if exit != 1 || !strings.Contains(output, "fix:   run: mount ") || strings.Contains(output, "chown") {
			t.Errorf("%q: exit code %d:\n%s", dirs, exit, output)
		}
	}
}
