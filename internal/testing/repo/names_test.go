package repo

import (
	"flag"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/testing/programs"
)

var record = flag.String("record", "", "record the names of this built `checkout`, which is named after its version")

// TestReleasedNames checks that the programs still have the commands, flags, variables, routes, metrics and JSON keys
// of each release.
func TestReleasedNames(t *testing.T) {
	inRoot(t)
	if *record != "" {
		names := slices.Sorted(maps.Keys(probeNames(t, filepath.Join(*record, "bin"))))
		file := filepath.Join("testdata/released", filepath.Base(*record), "names.txt")
		must(t, os.MkdirAll(filepath.Dir(file), 0o755))
		must(t, os.WriteFile(file, []byte(strings.Join(names, "\n")+"\n"), 0o644))
		return
	}
	bin := t.TempDir()
	for _, name := range []string{"kstorage", "kfeatures"} {
		_, err := programs.Build(bin, name)
		must(t, err)
	}
	current := probeNames(t, bin)
	files, err := filepath.Glob("testdata/released/*/names.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no recordings: %v", err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		must(t, err)
		for name := range strings.SplitSeq(strings.TrimSpace(string(text)), "\n") {
			needsProc := strings.HasPrefix(name, "metric process_") && runtime.GOOS != "linux"
			if !current[name] && !needsProc {
				t.Errorf("%s: gone: %s", file, name)
			}
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
