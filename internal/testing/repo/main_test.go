// Package repo tests the repository as a whole: its layers, module path and compatibility promises. The checks of style
// have the build tag lint, and make lint runs them.
package repo

import (
	"path/filepath"
	"testing"
)

var root, rootErr = filepath.Abs("../../..")

// inRoot makes the root of the repository the working directory of a test. TestMain must not do this: go test would
// look for the files that the tests have read in the wrong directory, and keep their results when the files change.
func inRoot(t *testing.T) {
	t.Helper()
	must(t, rootErr)
	t.Chdir(root)
}
