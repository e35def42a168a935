package autoformat

import (
	"testing"
)

// In each case a combined node has lost b-0. Unless the case changes that, the leader has no replica for the node.
func TestLeaderClearsAFormattedBroker(t *testing.T) {
	const waits = "error.*it waits for "
	for _, c := range []struct {
		name   string
		change func(*usedBroker, *fakeLeader)
		want   string
	}{
		{"the replica is reassigned", func(*usedBroker, *fakeLeader) {}, "nothing"},
		{"the replica is in sync", func(b *usedBroker, l *fakeLeader) { l.image = b.image }, waits + "other leaders"},
		{"the leader is of another cluster", func(_ *usedBroker, l *fakeLeader) { l.clusterID = otherCluster },
			waits + "a leader of the cluster " + testCluster},
	} {
		runOnFakeTime(t, c.name, func(t *testing.T) {
			b := newUsedBroker(t, "broker,controller")
			b.dropD2()
			c.change(b, b.startLeader())
			b.expect(b.online(), c.want)
		})
	}
}
