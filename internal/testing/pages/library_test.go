package pages

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The program of library.md builds, and formats a node with the id that it prints.
func TestLibraryProgram(t *testing.T) {
	if testing.Short() {
		t.Skip("it builds a program")
	}
	dir := t.TempDir()
	source := regexp.MustCompile(`(?ms)^    package main$.*?^    }$`).FindString(read(t, docs+"library.md"))
	check(t, os.WriteFile(filepath.Join(dir, "main.go"), []byte(source), 0o644))
	properties := read(t, root+"examples/standalone.properties")
	check(t, os.WriteFile(filepath.Join(dir, "server.properties"), []byte(properties), 0o644))

	program := filepath.Join(dir, "program")
	if out, err := exec.Command("go", "build", "-o", program, filepath.Join(dir, "main.go")).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	cmd := exec.Command(program)
	cmd.Dir = dir
	cmd.Stderr = t.Output()
	printed, err := cmd.Output()
	check(t, err)
	id := strings.TrimSpace(string(printed))
	if stored := read(t, filepath.Join(dir, "data/meta.properties")); !strings.Contains(stored, "cluster.id="+id+"\n") {
		t.Errorf("the program prints %q, but has written:\n%s", id, stored)
	}
}
