//go:build lint

package repo

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// usesMachine matches the code that starts a process, reads a variable or the root directory, or creates real files.
var usesMachine = regexp.MustCompile(
	`exec\.Command|os\.(Getenv|LookupEnv|Environ|MkdirTemp|CreateTemp)|rootdir\.FS|(TempDir|Scratch)\(`)

// The tests of each package with such code import package isolated, if only through another package. Those in
// interop get it with the programs that they build.
func TestIsolation(t *testing.T) {
	const isolated = "kstorage/internal/testing/isolated"
	paths := allFiles(t)
	list := exec.Command("go", "list", "-buildvcs=false", "-tags=urfave_cli_no_docs", "-test",
		"-f", `{{.ImportPath}} {{join .Deps " "}}`, "kstorage/...")
	list.Stderr = os.Stderr
	out, err := list.Output()
	must(t, err)
	for line := range strings.Lines(string(out)) {
		packages := strings.Fields(line)
		dir, isTest := strings.CutSuffix(strings.TrimPrefix(packages[0], "kstorage/"), ".test")
		if !isTest || strings.HasPrefix(dir, "interop/") || slices.Contains(packages, isolated) {
			continue
		}
		for _, path := range paths {
			if filepath.Dir(path) == dir && usesMachine.MatchString(readFile(t, path)) {
				t.Errorf("%s uses the machine, so a test of its package must import _ %q", path, isolated)
				break
			}
		}
	}
}
