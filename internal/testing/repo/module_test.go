package repo

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"kstorage/internal/testing/tier"
)

// TestMakeModule changes the module path in a copy of the repository. No import may still use the old path,
// and the user's own files must stay.
func TestMakeModule(t *testing.T) {
	tier.Long(t)
	dir := t.TempDir()
	for _, path := range allFiles(t) {
		if !strings.Contains(path, "testdata/") {
			must(t, os.MkdirAll(filepath.Join(dir, filepath.Dir(path)), 0o755))
			must(t, os.WriteFile(filepath.Join(dir, path), []byte(readFile(t, path)), 0o644))
		}
	}
	backups := []string{"notes.bak", "go.mod.bak", "format/plan.go.bak"}
	for _, name := range backups {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(name), 0o644))
	}
	const program = `package main; import _ "kstorage/format"`
	own := filepath.Join(dir, "_scratch.go")
	must(t, os.WriteFile(own, []byte(program), 0o644))
	for _, args := range [][]string{
		{"make", "module", "MODULE=example.org/someone/kstorage"},
		{"go", "list", "-deps", "-test", "example.org/someone/kstorage/..."},
	} {
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
	}
	for _, name := range backups {
		if text, err := os.ReadFile(filepath.Join(dir, name)); string(text) != name {
			t.Errorf("the user's %s has changed: %.20q, %v", name, text, err)
		}
	}
	if text := readFile(t, own); text != program {
		t.Errorf("the user's program has changed: %s", text)
	}
	if left, err := filepath.Glob(filepath.Join(dir, "go.mod?*")); len(left) != 1 {
		t.Errorf("beside go.mod are %q, want only go.mod.bak; %v", left, err)
	}
	rivals, err := os.ReadFile(filepath.Join(dir, "bench/rivals/go.mod"))
	for _, line := range []string{"module MODULE/bench/rivals\n", "\tMODULE v0.0.0\n", "replace MODULE => ../..\n"} {
		line = strings.Replace(line, "MODULE", "example.org/someone/kstorage", 1)
		if !strings.Contains(string(rivals), line) {
			t.Errorf("bench/rivals/go.mod lacks %q, %v", line, err)
		}
	}
}
