// Package repo tests the repository as a whole: its layers, line lengths, vocabulary, module path and compatibility
// promises.
package repo

import (
	"log"
	"os"
	"testing"
)

// TestMain runs the tests in the root of the repository.
func TestMain(m *testing.M) {
	if err := os.Chdir("../../.."); err != nil {
		log.Fatal(err)
	}
	os.Exit(m.Run())
}
