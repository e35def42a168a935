// Package tier divides the tests. go test -short runs the quick tier, and a plain go test runs all tests.
package tier

import (
	"testing"

	_ "kstorage/internal/testing/isolated" // for the tests of both tiers
)

// Long leaves a test out of the quick tier. It is for a test that takes about a second or more, whose result depends on
// real time, or that needs more than Go, make and Debian's essential packages.
func Long(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("not in the quick tier: make test-all runs it")
	}
}

// Count returns how many seeds or rounds a test runs: all, or at most quick of them in the quick tier.
func Count[N int | int64 | uint64](quick, all N) N {
	if testing.Short() {
		return min(quick, all)
	}
	return all
}
