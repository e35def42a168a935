package health

import "testing"

func TestMaxFollowerLag(t *testing.T) {
	leader := Replica{NodeID: 1, LogEndOffset: 10, LastCaughtUp: 1000}
	for reason, test := range map[string]struct {
		voters, observers []Replica
		records, millis   int64
	}{
		"a voter alone": {[]Replica{leader}, nil, 0, 0},
		"the last of two followers": {[]Replica{{NodeID: 2, LogEndOffset: 7, LastCaughtUp: 400}, leader,
			{NodeID: 3, LogEndOffset: 8, LastCaughtUp: 300}}, nil, 3, 600},
		"one that never caught up": {[]Replica{leader, {NodeID: 2, LogEndOffset: 7, LastCaughtUp: -1}}, nil, 3, -1},
		"one that never fetched":   {[]Replica{leader, {NodeID: 2, LogEndOffset: -1, LastCaughtUp: -1}}, nil, 11, -1},
		"all have all":             {[]Replica{leader, {NodeID: 2, LogEndOffset: 10, LastCaughtUp: 900}}, nil, 0, 0},
		"observers do not count":   {[]Replica{leader}, []Replica{{NodeID: 4, LogEndOffset: 1}}, 0, 0},
		"a leader that removes itself": {[]Replica{{NodeID: 2, LogEndOffset: 9, LastCaughtUp: 900}},
			[]Replica{leader}, 1, 100},
		"no leader": {[]Replica{{NodeID: 2, LogEndOffset: 9}}, nil, -1, -1},
	} {
		q := Quorum{LeaderID: 1, Voters: test.voters, Observers: test.observers}
		if records, millis := q.MaxFollowerLag(); records != test.records || millis != test.millis {
			t.Errorf("%s: %d records, %d ms; expected %d and %d", reason, records, millis, test.records, test.millis)
		}
	}
}
