package controller

import (
	"slices"
	"testing"

	"kstorage/internal/kraft/record"
)

func TestNewLeadersComeFirst(t *testing.T) {
	const leader, isr, broker = "leader", "ISR", "broker"
	for name, test := range map[string]struct {
		decide func(*Draft, int32)
		want   []string
	}{
		"fencing":             {(*Draft).fence, []string{leader, isr, broker}},
		"controlled shutdown": {(*Draft).shutDown, []string{broker, leader, isr}},
	} {
		w := manyPartitions(t, 3, 4, 3, withELR...)
		d := w.c.draft(w.end)
		test.decide(d, 1)
		var kinds []string
		for i := range d.Len() {
			switch r, err := record.Decode(d.Value(i)); {
			case err != nil:
				t.Fatal(err)
			case !record.Is[*record.PartitionChange](r):
				kinds = append(kinds, broker)
			case r.(*record.PartitionChange).Leader >= 0:
				kinds = append(kinds, leader)
			default:
				kinds = append(kinds, isr)
			}
		}
		kinds = slices.Compact(kinds)
		if !slices.Equal(kinds, test.want) || d.Len() != 4*3+1 {
			t.Errorf("%s: %d records in the order %v, want 13 in the order %v", name, d.Len(), kinds, test.want)
		}
	}
}
