package repo

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var testFunction = regexp.MustCompile(`(?m)^func ((?:Test|Benchmark|Fuzz|Example)\w*)\(`)

// TestInteropSupportFiles checks the rule of interop/doc.go, by which a listing of that directory separates the
// scenarios from their harness.
func TestInteropSupportFiles(t *testing.T) {
	inRoot(t)
	paths, err := filepath.Glob("interop/*_test.go")
	if err != nil || len(paths) == 0 {
		t.Fatalf("no test files: %v", err)
	}
	for _, path := range paths {
		functions := testFunction.FindAllStringSubmatch(readFile(t, path), -1)
		hasTest := slices.ContainsFunc(functions, func(match []string) bool { return match[1] != "TestMain" })
		isSupport := strings.HasPrefix(filepath.Base(path), "support_")
		if hasTest && isSupport {
			t.Errorf("%s has a test, so its name must not begin with support_", path)
		}
		if !hasTest && !isSupport {
			t.Errorf("%s has no test, so its name must begin with support_", path)
		}
	}
}
