package autoformat

import (
	"testing"

	"kstorage/internal/kraft/raft"
)

// The node was formatted for Kafka 4.4, has never run, and now has Kafka 4.0.
func TestRewriteNeedsALevelThatTheServerSupports(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*machine, *fakeLeader)
		want   string
	}{
		{"the cluster is too new", func(*machine, *fakeLeader) {}, "error.*too new for Kafka 4.0"},
		{"the cluster is old enough", func(m *machine, l *fakeLeader) { l.image = imageAt(m.t, "4.0") }, "rewritten"},
		{"another cluster", func(_ *machine, l *fakeLeader) { l.clusterID = otherCluster }, "rewritten"},
		{"no leader", func(_ *machine, l *fakeLeader) { l.LeaderID = raft.None }, "rewritten"},
		{"the server is kstorage", func(m *machine, _ *fakeLeader) { m.kstorage = true }, "nothing"},
		{"the disk fails", func(m *machine, l *fakeLeader) {
			l.LeaderID = raft.None
			m.failFormatting("d1")
		}, ioError},
	} {
		runOnFakeTime(t, c.name, func(t *testing.T) {
			m := newMachine(t, "controller")
			m.format()
			m.server = releaseOf(t, "4.0")
			c.change(m, m.startLeader())
			m.expect(m.online(), c.want)
		})
	}
}
