package age

import (
	"slices"
	"testing"
)

func TestSlopes(t *testing.T) {
	tolerance := Usage{HeapBytes: 1000, Goroutines: 2, Descriptors: 2, DiskBytes: 1000}
	for _, test := range []struct {
		name  string
		usage func(round int64) Usage
		leaks []string
	}{
		{"a cache fills in the warm-up", func(r int64) Usage { return Usage{HeapBytes: 1e6 * min(r, 99)} }, nil},
		{"segments come and go", func(r int64) Usage { return Usage{DiskBytes: 1e6 * (r % 5)} }, nil},
		{"the last rounds have a peak", func(r int64) Usage { return Usage{Goroutines: 100 * max(r-380, 0)} }, nil},
		{"the usage falls", func(r int64) Usage { return Usage{HeapBytes: 1e6 - 100*r} }, nil},
		{"the growth equals the tolerance", func(r int64) Usage { return Usage{HeapBytes: 5 * r} }, nil},
		{"each round leaks", func(r int64) Usage { return Usage{HeapBytes: 6 * r} }, []string{"heap bytes"}},
		{"few rounds leak", func(r int64) Usage { return Usage{Goroutines: r / 50} }, []string{"goroutines"}},
		{
			"a leak hides below larger changes",
			func(r int64) Usage { return Usage{Descriptors: r / 10, DiskBytes: 1e6*(r%5) + 10*r} },
			[]string{"descriptors", "disk bytes"},
		},
	} {
		var h History
		for round := range int64(400) {
			h = append(h, test.usage(round))
		}
		if report, leaks := h.Slopes(tolerance); !slices.Equal(leaks, test.leaks) {
			t.Errorf("%s: the leaks are %q, want %q\n%s", test.name, leaks, test.leaks, report)
		}
	}
}
