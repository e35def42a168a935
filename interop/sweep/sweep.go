// Package sweep decides which cases are left to the nightly run, and need INTEROP_ALL=1. A sweep repeats a scenario
// with each release, metadata.version or set-up, or at full size. A scenario that takes too long for .ci/run is a sweep
// as a whole.
//
// tests.txt lists the tests that have a sweep, and what the sweep adds. The nightly workflow runs these tests.
package sweep

import (
	_ "embed"
	"os"
	"strings"
	"testing"
)

//go:embed tests.txt
var tests string

// Enabled reports whether the test also runs its sweep. It fails a test that tests.txt does not list, because the
// nightly workflow would never run that sweep.
func Enabled(t testing.TB) bool {
	t.Helper()
	if !strings.Contains("\n"+tests, "\n"+topLevel(t)+" ") {
		t.Fatalf("%s has a sweep: add it to interop/sweep/tests.txt", topLevel(t))
	}
	return os.Getenv("INTEROP_ALL") != ""
}

// Only skips a case that belongs to a sweep, unless sweeps are enabled.
func Only(t testing.TB) {
	t.Helper()
	if !Enabled(t) {
		t.Skipf("sweep: run it with INTEROP_ALL=1 and -run %s", topLevel(t))
	}
}

func topLevel(t testing.TB) string {
	name, _, _ := strings.Cut(t.Name(), "/")
	return name
}
