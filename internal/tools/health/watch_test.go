package health

import (
	"testing"

	"github.com/google/uuid"
)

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

// A node that passes for down may be stopped or unregistered without further checks.
func TestOldDiskDoesNotHideARunningNode(t *testing.T) {
	w := cluster{voters: ids(1), brokers: ids(4)}.view().Watch
	w.Last.Observers = append(w.Last.Observers, Replica{NodeID: 4, DirectoryID: uuid.UUID{9}, LastFetch: 900})
	if !w.IsUp(4) {
		t.Error("node 4 is down, want the state of the disk that has fetched last")
	}
}

func TestWatchSettles(t *testing.T) {
	for name, test := range map[string]struct {
		cluster
		want bool
	}{
		"all are caught up":  {cluster{}, true},
		"a voter is silent":  {cluster{down: ids(3)}, false},
		"a broker is silent": {cluster{down: ids(4)}, true},
		"a broker lags":      {cluster{lagging: ids(4)}, false},
	} {
		test.voters = ids(1, 2, 3)
		test.brokers = ids(4)
		w := test.view().Watch
		w.Add(test.quorum(2000 + WatchTime.Milliseconds()))
		if got := w.Settled(); got != test.want {
			t.Errorf("%s: got %t, want %t", name, got, test.want)
		}
	}
}

// A node that fetches in step with the descriptions may always do so just after one, in the same millisecond.
func TestFetchInTheMillisecondOfADescription(t *testing.T) {
	c := cluster{voters: ids(1, 2, 3)}
	describe := func(now, lastFetch int64) *Quorum {
		q := c.quorum(now)
		q.Voters[2].LastFetch = lastFetch
		return q
	}
	w := NewWatch(describe(1000, 500))
	w.Add(describe(1000, 1000))
	w.Add(describe(1500, 1000))
	if w.IsUp(3) {
		t.Error("one fetch has counted twice")
	}
	w.Add(describe(2000, 1500))
	if !w.IsUp(3) {
		t.Error("node 3 is down after two fetches")
	}
}
