package raft

import "testing"

func TestCandidateHidesEpochFromObservers(t *testing.T) {
	for _, test := range []struct {
		role string
		from NodeID
		code Code
		want Epoch
	}{
		{"candidate", 9, BrokerNotAvailable, noView.Epoch},
		{"unattached, voted for 2", 9, NoError, 3},
		{"leader", 9, NoError, 3},
		{"candidate", 2, NoError, 3},
		{"candidate", None, NoError, 3},
		{"follower", 9, NoError, 3},
	} {
		l, key := roles[test.role](t), ReplicaKey{NodeID: test.from}
		if r := l.ask(&FetchRequest{Replica: key, Epoch: 2}).(*FetchResponse); r.Code != test.code || r.Epoch != test.want {
			t.Errorf("%+v: %+v", test, r)
		}
		r := l.ask(&FetchSnapshotRequest{Replica: key, Epoch: 2}).(*FetchSnapshotResponse)
		if r.Code != test.code || r.Epoch != test.want {
			t.Errorf("%+v: %+v", test, r)
		}
	}
}
