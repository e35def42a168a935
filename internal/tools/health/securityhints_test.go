package health

import (
	"strings"
	"testing"
)

func TestSecurityIsNamedLastAndOnlyIfAMajorityRuns(t *testing.T) {
	for contacts, want := range map[string]bool{"rrr": true, "rrs": true, "rss": false, "sss": false, "ree": false} {
		s := NewStatus(nil, Requirements{})
		s.AddCensus(censusOf(contacts))
		if strings.HasSuffix(s.Outage.Fix, "\n"+FixSecuredQuorum) != want {
			t.Errorf("%s: %+v", contacts, s.Outage)
		}
	}
}
