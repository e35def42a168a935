package raft

import "testing"

// A leader that has not learned its cluster id must not make the broker of another cluster truncate its log.
func TestObserverWaitsUntilLeaderHasClusterID(t *testing.T) {
	l := inRole(t, "leader")
	l.core.cfg.ClusterID = ""
	q := fetch(9, 500)
	q.ClusterID = new("old")
	if r := l.ask(q).(*FetchResponse); r.Code != BrokerNotAvailable || r.Diverging != nil {
		t.Errorf("an observer gets %+v", r)
	}
	q = fetch(2, 10)
	q.ClusterID = new("own")
	if r := l.ask(q).(*FetchResponse); r.Code != NoError {
		t.Errorf("a voter gets %+v", r)
	}
}
