//go:build !race

// The race detector does not start under a limit of memory.

package main

import (
	"os"
	"strings"
	"testing"

	"kstorage/internal/testing/tier"
)

func TestHugeTextFilesAreRefusedInLittleMemory(t *testing.T) {
	tier.Long(t)
	formattedNode(t)
	must(t, os.WriteFile("sparse", nil, 0o600))
	must(t, os.Truncate("sparse", 1<<30))
	for _, file := range []string{"/dev/zero", "$PWD/sparse"} {
		for _, command := range []string{
			"kstorage info -c FILE",
			"kstorage format -s -c FILE",
			"kstorage start FILE",
			"kstorage @FILE",
			"kstorage check FILE",
			"kstorage start F --metrics-listen 127.0.0.1:0 --metrics-config FILE",
			"kstorage quorum --bootstrap-controller 127.0.0.1:0 --command-config FILE describe --status",
			`kstorage info -c F --override config.providers=f --override "broker.rack=\${f:FILE:rack}" ` +
				"--override config.providers.f.class=org.apache.kafka.common.config.provider.FileConfigProvider",
			"mkdir -p d2 && ln -sf FILE d2/meta.properties && kstorage info -c G",
			"mkdir -p d3/__cluster_metadata-0 && ln -sf FILE d3/__cluster_metadata-0/quorum-state && kstorage check d3",
		} {
			want := "8 MiB"
			if file == "/dev/zero" && strings.Contains(command, "quorum-state") {
				want = "not a regular file"
			}
			command = strings.ReplaceAll(command, "FILE", file)
			// The same limit as prlimit --data=600000000, in KiB.
			if _, stderr, rc := inShell(t, "ulimit -d 585937 && "+command); rc != 1 || !strings.Contains(stderr, want) {
				t.Errorf("%s: exit code %d, %.300s", command, rc, stderr)
			}
		}
	}
}

func TestArgumentFilesShareALimitOfLines(t *testing.T) {
	formattedNode(t)
	must(t, os.WriteFile("long", []byte(strings.Repeat("\n", 8<<20)), 0o600))
	must(t, os.WriteFile("short", []byte(strings.Repeat("\n", 5000)), 0o600))
	must(t, os.WriteFile("nested", []byte(strings.Repeat("@short\n", 5000)), 0o600))
	for _, file := range []string{"long", "nested"} {
		if _, stderr, rc := inShell(t, "ulimit -d 585937 && kstorage @"+file); rc != 1 || !strings.Contains(stderr, "limit") {
			t.Errorf("%s: exit code %d, %.300s", file, rc, stderr)
		}
	}
}
