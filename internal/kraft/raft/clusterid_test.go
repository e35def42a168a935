package raft

import (
	"reflect"
	"testing"
)

func TestNoticesOfRefusedClusterIDs(t *testing.T) {
	const (
		otherCluster = `refused a request from another cluster, with id "other"`
		emptyID      = `refused a request from another cluster, with id ""`
		refusedVote  = "refused to vote for a node without a cluster id: as leader, it would give the cluster another id " +
			"than this node's"
	)
	other, empty := new("other"), new("")
	node := ReplicaKey{NodeID: 2}
	tests := []struct {
		name    string
		request Request
		notice  string
	}{
		{"probe with the empty id", &FetchRequest{ClusterID: empty, Replica: noReplica}, ""},
		{"probe with another id", &FetchRequest{ClusterID: other, Replica: noReplica}, ""},
		{"tool that reads a snapshot", &FetchSnapshotRequest{ClusterID: other, Replica: noReplica}, ""},
		{"node that fetches", &FetchRequest{ClusterID: other, Replica: node}, otherCluster},
		{"node 0 that fetches", &FetchRequest{ClusterID: other}, otherCluster},
		{"node that fetches with the empty id", &FetchRequest{ClusterID: empty, Replica: node}, emptyID},
		{"node that reads a snapshot", &FetchSnapshotRequest{ClusterID: other, Replica: node}, otherCluster},
		{"candidate of another cluster", &VoteRequest{ClusterID: other, Replica: node}, otherCluster},
		{"candidate without an id", &VoteRequest{ClusterID: empty, Replica: node}, refusedVote},
	}
	for _, role := range []string{"leader", "follower"} {
		for _, test := range tests {
			t.Run(role+"/"+test.name, func(t *testing.T) {
				l := inRole(t, role)
				response := l.ask(test.request)
				if code := reflect.ValueOf(response).Elem().FieldByName("Code").Interface(); code != InconsistentClusterID {
					t.Errorf("error %v, want INCONSISTENT_CLUSTER_ID", code)
				}
				if n, _ := effect[Notice](l); n.Text != test.notice {
					t.Errorf("notice %q, want %q", n.Text, test.notice)
				}
			})
		}
	}
}
