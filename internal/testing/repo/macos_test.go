//go:build lint

package repo

import (
	"os"
	"testing"

	"golang.org/x/tools/go/packages"
)

// TestTypesOnMacOS checks the types of all code and tests for macOS. go vet would first compile everything again, so
// only the nightly workflow runs that.
func TestTypesOnMacOS(t *testing.T) {
	inRoot(t)
	loaded, err := packages.Load(&packages.Config{
		Mode:       packages.LoadAllSyntax, // reads the dependencies from source, and so compiles nothing
		Tests:      true,
		Env:        append(os.Environ(), "GOOS=darwin", "CGO_ENABLED=0"),
		BuildFlags: []string{"-buildvcs=false", "-tags=urfave_cli_no_docs"},
	}, "kstorage/...")
	must(t, err)
	if len(loaded) == 0 {
		t.Fatal("no package was loaded")
	}
	for pkg := range packages.Postorder(loaded) {
		for _, err := range pkg.Errors {
			t.Error(err)
		}
	}
}
