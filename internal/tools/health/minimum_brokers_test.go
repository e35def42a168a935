package health

import (
	"strings"
	"testing"

	"kstorage/internal/base/evidence"
)

// Any broker in the ISR may become the leader, and then applies its own min.insync.replicas.
func TestStrictestBrokerInTheISRDecides(t *testing.T) {
	brokers := ids(4, 5, 6, 7)
	const below = "would be below min.insync.replicas"
	const unknown = "unknown min.insync.replicas"
	for name, test := range map[string]struct {
		broker  int32 // the others have 2 in their files
		minimum evidence.Value[int]
		no      string
	}{
		"the first needs more":       {5, evidence.Of(3), below},
		"the last needs more":        {6, evidence.Of(3), below},
		"the first is unknown":       {5, evidence.Value[int]{}, unknown},
		"the last is unknown":        {6, evidence.Value[int]{}, unknown},
		"the first needs less":       {5, evidence.Of(1), ""},
		"the stopping one is strict": {4, evidence.Of(3), ""},
		"one outside is strict":      {7, evidence.Of(3), ""},
	} {
		c := cluster{voters: ids(1), brokers: brokers, partitions: []Partition{partition(brokers, ids(4, 5, 6), NotSet)}}
		v := c.view()
		v.Node(test.broker).DynamicMinISR = test.minimum
		s, err := CanStop(v, StopRequest{NodeID: 4})
		if err != nil {
			t.Fatal(err)
		}
		if s.Allowed != (test.no == "") || !strings.Contains(s.Reason, test.no) {
			t.Errorf("%s: %+v", name, s)
		}
	}
}
