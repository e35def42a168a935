package health

import (
	"strings"
	"testing"
)

// The brokers have min.insync.replicas=2 in their files.
func TestHigherOfFileAndOptionIsTheMinimum(t *testing.T) {
	brokers := ids(4, 5, 6, 7)
	for name, test := range map[string]struct {
		isr     []int32
		option  int
		allowed bool
	}{
		"the file is met":      {ids(4, 5, 6), NotSet, true},
		"the option is higher": {ids(4, 5, 6), 3, false},
		"the option is met":    {brokers, 3, true},
		"the file is higher":   {ids(4, 5), 1, false},
	} {
		c := cluster{voters: ids(1), brokers: brokers, partitions: []Partition{partition(brokers, test.isr, NotSet)}}
		s, err := CanStop(c.view(), StopRequest{NodeID: 4, MinISR: test.option})
		if err != nil {
			t.Fatal(err)
		}
		below := strings.Contains(s.Reason, "would be below min.insync.replicas")
		if s.Allowed != test.allowed || below == test.allowed {
			t.Errorf("%s: %+v", name, s)
		}
	}
}
