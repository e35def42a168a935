package age

import (
	"fmt"
	"slices"
	"strings"
)

// Usage is what the nodes of a test hold together.
type Usage struct {
	HeapBytes   int64
	Goroutines  int64
	Descriptors int64
	DiskBytes   int64
}

// resources are the fields of Usage.
var resources = []struct {
	name string
	of   func(Usage) int64
}{
	{"heap bytes", func(u Usage) int64 { return u.HeapBytes }},
	{"goroutines", func(u Usage) int64 { return u.Goroutines }},
	{"descriptors", func(u Usage) int64 { return u.Descriptors }},
	{"disk bytes", func(u Usage) int64 { return u.DiskBytes }},
}

// History has the usage after each round.
type History []Usage

// Slopes describes the growth of each resource, and returns the names of those that have grown by more than tolerance.
// The history needs at least four rounds.
//
// Its first quarter is the warm-up, in which caches fill. The growth is the median of the last quarter minus the median
// of the second. Medians ignore what an election or a snapshot holds for a moment. The tolerance covers the noise that
// remains, which does not depend on the number of rounds. So a longer run has a tighter bound on the slope.
func (h History) Slopes(tolerance Usage) (report string, leaks []string) {
	quarter := len(h) / 4
	early := h[quarter : 2*quarter]
	late := h[len(h)-quarter:]
	distance := float64(len(h) - 2*quarter)
	var lines []string
	for _, r := range resources {
		from := early.median(r.of)
		to := late.median(r.of)
		lines = append(lines, fmt.Sprintf("%s: from %d to %d in %.0f rounds; the slope is %+.3f a round, the bound %.3f",
			r.name, from, to, distance, float64(to-from)/distance, float64(r.of(tolerance))/distance))
		if to-from > r.of(tolerance) {
			leaks = append(leaks, r.name)
		}
	}
	return strings.Join(lines, "\n"), leaks
}

func (h History) median(of func(Usage) int64) int64 {
	var values []int64
	for _, u := range h {
		values = append(values, of(u))
	}
	slices.Sort(values)
	return values[len(values)/2]
}
