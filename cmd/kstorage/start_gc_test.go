package main

import "testing"

func TestGCPercent(t *testing.T) {
	for liveMiB, want := range map[uint64]int{0: 400, 8: 400, 9: 300, 16: 200, 17: 100, 4096: 100} {
		if got := gcPercent(liveMiB << 20); got != want {
			t.Errorf("GOGC is %d for %d MiB, not %d", got, liveMiB, want)
		}
	}
}
