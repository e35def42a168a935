package autoformat

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/format"
)

// fromQuorum is format --cluster-id-from-quorum --ignore-formatted up to its plan. It returns the error, or else the
// cluster id and the level of the plan.
func (m *machine) fromQuorum() string {
	o := m.online()
	o.Format.IgnoreFormatted = true
	q := Quorum{Config: o.Config, Random: o.Format.Random, Timeout: o.Timeout, Waits: o.Waits, Dial: o.Dial}
	completed, err := q.Complete(m.t.Context(), o.Format)
	if err != nil {
		return textOf(Result{}, err)
	}
	plan, err := format.New(completed)
	must(m.t, err)
	return fmt.Sprintf("cluster %q at %v", plan.ClusterID, plan.MetadataVersion)
}

func TestClusterIDFromQuorum(t *testing.T) {
	const joins = `cluster "` + testCluster + `" at `
	loseMetadata := func(m *machine, _ *fakeLeader) {
		m.format()
		m.set("metadata.log.dir=$/m")
		m.remove("d1/" + checkpoint.MetadataDir)
	}
	for _, c := range []struct {
		name   string
		change func(*machine, *fakeLeader)
		want   string
	}{
		{"an empty controller", func(*machine, *fakeLeader) {}, joins + "4.0"},
		{"a static voter", func(m *machine, _ *fakeLeader) { m.set(staticVoters) }, "error\nnode 1 is a static voter"},
		{"a lost address", func(m *machine, _ *fakeLeader) {
			m.set("process.roles=broker", "listeners=PLAINTEXT://n1:9092", voterTwice)
		}, "error.*does not count"},
		{"partitions", func(m *machine, _ *fakeLeader) { m.createPartition("d1/a-0") }, "error.*names their cluster"},
		{"no controller", func(m *machine, _ *fakeLeader) { clear(m.peers) }, "error\ncannot get the cluster id"},
		{"the request for the level fails", func(_ *machine, l *fakeLeader) {
			l.refuse(kmsg.ApiVersions, 1, kerr.UnknownServerError)
		}, "error\ncannot get the cluster id"},
		{"the server is too old", func(m *machine, _ *fakeLeader) { m.server = releaseOf(m.t, "3.9") }, "error.*too new"},
		{"a formatted voter needs no controller", func(m *machine, _ *fakeLeader) {
			m.format()
			clear(m.peers)
		}, joins},
		{"a lost metadata directory", loseMetadata, joins + "4.0"},
		{"the same beside another cluster", func(m *machine, l *fakeLeader) {
			loseMetadata(m, l)
			l.clusterID = otherCluster
		}, joins + features.Baseline.Release()},
	} {
		runOnFakeTime(t, c.name, func(t *testing.T) {
			m := newMachine(t, "controller")
			l := m.startLeader()
			l.image = imageAt(t, "4.0")
			c.change(m, l)
			matches(t, m.fromQuorum(), c.want)
		})
	}
}
