package health

import (
	"strings"
	"testing"

	"kstorage/internal/base/evidence"
)

// The list comes before the page on new addresses, which leads to a recovery.
func TestOutageNamesTheDroppedList(t *testing.T) {
	withLeader := censusOf("rrr")
	withLeader.Contacts[0].Leads = evidence.Yes()
	for name, c := range map[string]struct {
		census *Census
		want   bool
	}{
		"after a roll":                     {censusOf("rrr", 1, 2, 3), true},
		"after a full stop":                {censusOf("rrr"), true},
		"the only voter":                   {censusOf("r"), true},
		"one has exited":                   {censusOf("rsr", 1, 2, 3), true},
		"two have exited after a restart":  {censusOf("rss"), true},
		"two have stopped beside a leader": {censusOf("rss", 1, 2, 3), false},
		"two are empty":                    {censusOf("ree", 1, 2, 3), false},
		"all are stopped":                  {censusOf("sss"), false},
		"one leads":                        {withLeader, false},
	} {
		s := NewStatus(nil, Requirements{})
		s.AddCensus(c.census)
		beforePage, _, _ := strings.Cut(s.Outage.Fix, newAddressesPage)
		if strings.Contains(beforePage, "if controller.quorum.voters was removed") != c.want {
			t.Errorf("%s: %s", name, s.Outage.Fix)
		}
	}
}
