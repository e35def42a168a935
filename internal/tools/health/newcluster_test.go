package health

import (
	"strings"
	"testing"

	"kstorage/internal/base/evidence"
)

func TestMistakesOfFormatAreNamedOnlyIfTheClusterMayBeNew(t *testing.T) {
	inEpoch0 := func(c *Census) *Census {
		for i := range c.Contacts {
			c.Contacts[i].Epoch = evidence.Of[int32](0)
		}
		return c
	}
	knowsLeader := censusOf("rrr")
	knowsLeader.Contacts[2].NamedLeader = evidence.Of[int32](1)
	for _, test := range []struct {
		name   string
		census *Census
		want   bool
	}{
		{"all run", inEpoch0(censusOf("rrr")), true},
		{"Kafka 3.9 raises its epoch", censusOf("rrr"), true},
		{"two have stopped for their cluster id", inEpoch0(censusOf("rss")), true},
		{"the survivor of an old cluster", censusOf("rss"), false},
		{"controllers have registered", censusOf("rrr", 1, 2, 3), false},
		{"a controller knows a leader", knowsLeader, false},
		{"none runs", inEpoch0(censusOf("sss")), false},
		{"they wait under --auto", inEpoch0(censusOf("ees")), false},
	} {
		s := NewStatus(nil, Requirements{})
		s.AddCensus(test.census)
		if strings.Contains(s.Outage.Fix, "three mistakes in formatting") != test.want {
			t.Errorf("%s: %+v", test.name, s.Outage)
		}
	}
}
