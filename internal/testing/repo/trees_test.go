//go:build lint

package repo

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// TestTreesAreCompiledOnce looks for the methods of the B-trees in the compiled packages of the programs.
func TestTreesAreCompiledOnce(t *testing.T) {
	inRoot(t)
	const template = `{{if and .Module .Module.Main}}{{.Name}} {{.Export}}{{end}}`
	list := exec.Command("go", "list", "-buildvcs=false", "-tags=urfave_cli_no_docs", "-deps", "-export", "-f", template,
		"./cmd/...")
	list.Stderr = os.Stderr
	out, err := list.Output()
	must(t, err)
	var found []string
	for line := range strings.Lines(string(out)) {
		name, archive, _ := strings.Cut(strings.TrimSpace(line), " ")
		if strings.Contains(readFile(t, archive), "tidwall/btree.(*") {
			found = append(found, name)
		}
	}
	if !slices.Equal(found, []string{"metadata"}) {
		t.Errorf("the packages %q compile the B-trees, want only metadata: see tablesOf there", found)
	}
}
