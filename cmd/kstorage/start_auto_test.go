package main

import (
	"flag"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/nodetest"
	"kstorage/internal/testing/tier"
	"kstorage/metaprops"
)

var autoRounds = flag.Int("auto-rounds", 3, "the number of clusters that TestAutoSurvivesKills bootstraps")

// TestAutoSurvivesKills kills and restarts three `start --auto` at random moments. The pauses follow the time that an
// undisturbed bootstrap takes, so that the kills hit it on any machine.
func TestAutoSurvivesKills(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	self, err := os.Executable()
	must(t, err)
	start := func(n *cluster.Node) {
		args := []string{program, "start", "--auto", n.Config()}
		must(t, n.Run(&exec.Cmd{Path: self, Args: args, Env: []string{nodetest.PowerDropped + "=1"}, Stdout: io.Discard}))
	}
	stored := func(n *cluster.Node) metaprops.Properties {
		return metaprops.Load([]string{n.Path("data")}, "", nil).Dirs[0].Properties
	}
	var undisturbed time.Duration
	kills := map[string]int{} // by what the node had stored
	for round := range *autoRounds + 1 {
		q := cluster.NewQuorum(nodetest.Scratch(t), 3, cluster.FastElections...)
		cluster.KillAfter(t, q...)
		began, random := time.Now(), rand.New(rand.NewPCG(uint64(round), 0))
		for _, n := range q {
			must(t, n.Configure())
			start(n)
		}
		if round == 0 {
			must(t, cluster.Until("a formatted node", func() bool { return stored(q[0]).ClusterID != "" }))
			undisturbed = time.Since(began)
		}
		for range min(round, 1) * (3 + random.IntN(6)) {
			<-time.After(time.Duration(random.Int64N(int64(undisturbed))))
			n := q[random.IntN(len(q))]
			must(t, n.Crash())
			kills[storedStage(n)]++
			start(n)
		}
		err := cluster.QuorumState(q.Addresses(), func(s *kmsg.DescribeQuorumResponseTopicPartition) bool {
			return s.HighWatermark > 0 && len(s.CurrentVoters) == len(q) && !slices.ContainsFunc(s.CurrentVoters,
				func(v kmsg.DescribeQuorumResponseTopicPartitionReplicaState) bool {
					return v.LogEndOffset < s.HighWatermark || v.ReplicaDirectoryID != stored(q[v.ReplicaID-1]).DirectoryID
				})
		})
		for _, n := range q {
			if id := stored(n).ClusterID; err != nil || id != stored(q[0]).ClusterID {
				t.Errorf("round %d: %v\n%v", round, err, n.Fault("has the cluster id %q", id))
			}
		}
		q.Kill()
		if t.Failed() {
			return
		}
	}
	t.Log("kills by stage:", kills)
}

// storedStage names how far a node has come.
func storedStage(n *cluster.Node) string {
	for _, name := range []string{"auto-format.pending", "auto-format.formatted", metaprops.FileName} {
		if _, err := os.Stat(n.Path("data/" + name)); err == nil {
			return name
		}
	}
	return "nothing"
}
