package health

import "testing"

func TestWatchEndsAtAnElection(t *testing.T) {
	for name, test := range map[string]struct {
		change    func(*Quorum)
		continues bool
	}{
		"no election":                 {func(*Quorum) {}, true},
		"the leader is elected again": {func(q *Quorum) { q.LeaderEpoch++ }, false},
		"another node leads":          {func(q *Quorum) { q.LeaderID = 2 }, false},
	} {
		c := cluster{voters: ids(1, 2, 3)}
		w := NewWatch(c.quorum(1000))
		w.Add(c.quorum(1500))
		q := c.quorum(2000)
		test.change(q)
		continues := w.Add(q)
		if continues != test.continues || w.IsUp(3) != test.continues {
			t.Errorf("%s: continues: %t, counts the fetch: %t, want %t", name, continues, w.IsUp(3), test.continues)
		}
	}
}
