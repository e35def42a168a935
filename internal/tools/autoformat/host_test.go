package autoformat

import (
	"testing"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/tools/rendezvous"
)

func TestJoinFollowsTheNewestLeader(t *testing.T) {
	names := func(cluster, leader string, epoch raft.Epoch) report {
		r := rendezvous.Response{Kind: rendezvous.Running, HasLeader: leader != ""}
		r.ClusterID = cluster
		return report{Response: r, leader: leader, epoch: epoch}
	}
	reports := map[string]report{
		"current": names("A", "new", 3), "cut off": names("A", "old", 2),
		"candidate": names("A", "", 4), "other cluster": names("B", "other", 9),
	}
	if got := newestLeader(reports, "cut off").leader; got != "new" {
		t.Errorf("the node asks the leader %q", got)
	}
}
