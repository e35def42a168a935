package main

import (
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"

	"kstorage/internal/base/disk"
	"kstorage/internal/testing/crashdisk"
)

// The disk fails after all checks have passed. This test replaces disk.OS, so it must not run in parallel.
func TestFailedWriteFailsTheCommand(t *testing.T) {
	const plain = "format -s -t K1hPz5rNQ3ODiMrn4pLjMA"
	healthy := disk.OS
	t.Cleanup(func() { disk.OS = healthy })
	for command, fault := range map[string]string{
		plain:                                  "SyncDir log",
		plain + " --write-config etc/out":      "SyncDir etc",
		"format --auto":                        "SyncDir log/__cluster_metadata-0",
		"format --auto --write-config etc/out": "SyncDir etc",
		"format --auto --write-program etc/k":  "SyncDir etc",

		// This request log cannot be opened, so no node starts in any case.
		"start --standalone --request-log etc": "SyncDir log",
	} {
		t.Chdir(t.TempDir())
		must(t, os.Mkdir("etc", 0o755))
		disk.OS = crashdisk.WithFaults(healthy, crashdisk.Faults{fault: syscall.EIO})
		exit, output := runController(fstest.MapFS{}, command, "log")
		if exit != 1 || !strings.Contains(output, syscall.EIO.Error()) {
			t.Errorf("%s: want exit code 1 and the error of %s, got %d:\n%s", command, fault, exit, output)
		}
	}
}
