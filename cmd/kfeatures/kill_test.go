package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/nodetest"
	"kstorage/internal/testing/tier"
	"kstorage/internal/tools/dump"
)

// TestKill upgrades fifty quorums of three to the metadata.version that commits the cluster id (KIP-1262). It kills the
// leader with SIGKILL before the request, after the response, and in between. FeatureLevelRecord and ClusterIdRecord
// must be committed together or not at all, on each node. An acknowledged upgrade must not be lost, and a lost one can
// be repeated.
func TestKill(t *testing.T) {
	tier.Long(t)
	const rounds, quorums = 50, 3 // quorums at a time
	t.Parallel()
	program := kstorage(t)
	var counts killCounts
	t.Run("quorums", func(t *testing.T) {
		for i := range quorums {
			t.Run(strconv.Itoa(i), func(t *testing.T) {
				t.Parallel()
				q := newKillQuorum(t, program, &counts)
				random := rand.New(rand.NewPCG(uint64(i), 1)) // all else is up to the machine
				for round := i; round < rounds && !t.Failed(); round += quorums {
					q.round(round, random)
				}
			})
		}
	})
	t.Logf("%d rounds: %d acknowledged, %d there of the others, %d pairs in the victim's log alone", counts.rounds,
		counts.acknowledged, counts.there, counts.awaited)
	if counts.awaited == 0 && !t.Failed() {
		t.Error("no leader was killed with the pair in its log alone")
	}
}

// killCounts shows whether a run has covered all cases.
type killCounts struct {
	sync.Mutex
	rounds, acknowledged, there int
	awaited                     int // pairs that were in the victim's log before it was killed
}

// killQuorum has three nodes, which start each round at the previous level.
type killQuorum struct {
	t       *testing.T
	program string
	nodes   cluster.Quorum
	counts  *killCounts
}

func newKillQuorum(t *testing.T, program string, counts *killCounts) *killQuorum {
	t.Helper()
	q := &killQuorum{t, program, cluster.NewQuorum(nodetest.Scratch(t), 3, cluster.FastElections...), counts}
	cluster.KillAfter(t, q.nodes...)
	must(t, q.nodes.Format(program, "-t", cluster.ID, "-r", features.BaseOfKIP1262.String()))
	for i := range q.nodes {
		q.start(i)
	}
	must(t, cluster.AwaitControllers(q.nodes.Addresses(), 1, 2, 3))
	q.nodes.Kill()
	for _, n := range q.nodes {
		must(t, os.Rename(n.Path("data"), n.Path("before")))
	}
	return q
}

func (q *killQuorum) start(i int) { must(q.t, q.nodes[i].Start(q.program)) }

// active waits for an active controller other than but (-1: any).
func (q *killQuorum) active(but int) int {
	q.t.Helper()
	active, err := q.nodes.AwaitActive(but)
	if err != nil {
		for _, p := range q.nodes {
			q.t.Log(p.Fault("was there"))
		}
		q.t.Fatal(err)
	}
	return active
}

// round is one upgrade during which the leader is killed.
func (q *killQuorum) round(round int, random *rand.Rand) {
	q.t.Helper()
	for i := range q.nodes {
		must(q.t, os.RemoveAll(q.nodes[i].Path("data")))
		must(q.t, os.CopyFS(q.nodes[i].Path("data"), os.DirFS(q.nodes[i].Path("before"))))
		q.start(i)
	}
	victim := q.active(-1)
	others := []int{(victim + 1) % 3, (victim + 2) % 3}
	acknowledged := true
	switch round / 3 % 5 {
	case 0: // before the request
		must(q.t, q.nodes[victim].Crash())
		q.upgrade()
	case 1: // after the response
		q.upgrade()
		must(q.t, q.nodes[victim].Crash())
	case 2: // at some moment in between
		accepted := q.ask(victim)
		time.Sleep(time.Duration(random.IntN(2000)) * time.Microsecond)
		must(q.t, q.nodes[victim].Crash())
		acknowledged = <-accepted
	case 3: // when it has written and sent the pair, which the others may find later on
		for _, i := range others {
			must(q.t, q.nodes[i].Signal(syscall.SIGSTOP))
		}
		accepted := q.ask(victim)
		q.awaitPair(victim, accepted)
		must(q.t, q.nodes[victim].Crash())
		for _, i := range others {
			must(q.t, q.nodes[i].Signal(syscall.SIGCONT))
		}
		acknowledged = <-accepted
	case 4: // when it alone has the pair, which is never committed
		for _, i := range others {
			must(q.t, q.nodes[i].Crash())
		}
		accepted := q.ask(victim)
		q.awaitPair(victim, accepted)
		must(q.t, q.nodes[victim].Crash())
		for _, i := range others {
			q.start(i)
		}
		acknowledged = <-accepted
	}
	q.pairs(victim, true)

	// The next active controller must start with exactly what was committed before.
	leader := q.active(victim)
	there := q.pairs(leader, true) > 0
	if acknowledged && !there {
		q.t.Errorf("round %d: an upgrade that was acknowledged is lost", round)
	}
	level := features.BaseOfKIP1262
	if there {
		level = features.KIP1262
	}
	got := line("--bootstrap-controller %s describe --node-id %d", q.nodes[leader].Address, leader+1)
	if !regexp.MustCompile(`(?m)^Feature: metadata\.version .* FinalizedVersionLevel: ` + level.String() +
		` `).MatchString(got.stdout) {
		q.t.Errorf("round %d: the pair is in the log: %v, and %+v", round, there, got)
	}
	q.counts.add(acknowledged, there)

	// The victim starts again. A lost upgrade is repeated, and a broker that was never formatted learns the id.
	q.start(victim)
	q.upgrade("--wait")
	b := q.nodes.NewBroker(4, cluster.FastElections...)
	must(q.t, errors.Join(os.RemoveAll(b.Dir), b.Configure(), b.Start(q.program)))
	defer b.Kill()
	must(q.t, b.Await(regexp.MustCompile(`msg="Cluster id learned" clusterId=`+cluster.ID)))
	for i, p := range q.nodes {
		must(q.t, p.Crash())
		if n := q.pairs(i, false); n != 1 {
			q.t.Errorf("round %d: the log of node %d has %d cluster ids", round, i+1, n)
		}
	}
}

func (c *killCounts) add(acknowledged, there bool) {
	c.Lock()
	defer c.Unlock()
	c.rounds++
	switch {
	case acknowledged:
		c.acknowledged++
	case there:
		c.there++
	}
}

// upgrade runs kfeatures until it succeeds.
func (q *killQuorum) upgrade(more ...string) {
	q.t.Helper()
	got := call(nil, append([]string{"--bootstrap-controller", strings.Join(q.nodes.Addresses(), ","), "upgrade",
		"--metadata", features.KIP1262.String()}, more...)...)
	if got.exit != 0 {
		q.t.Fatalf("%+v", got)
	}
}

// awaitPair waits until a node has both records in its log. On a busy machine, the node may have lost its leadership
// before the request: then it says so, and this round has no records.
func (q *killQuorum) awaitPair(i int, accepted chan bool) {
	q.t.Helper()
	must(q.t, cluster.Until("both records", func() bool { return len(accepted) > 0 || q.pairs(i, true) > 0 }))
	if q.pairs(i, true) == 0 {
		return
	}
	q.counts.Lock()
	q.counts.awaited++
	q.counts.Unlock()
}

// ask sends the request once, and reports whether the node has acknowledged the upgrade.
func (q *killQuorum) ask(i int) chan bool {
	r := kmsg.NewPtrUpdateFeaturesRequest()
	u := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	u.Feature, u.MaxVersionLevel, u.UpgradeType = features.MetadataVersionName, int16(features.KIP1262), 1
	r.FeatureUpdates = append(r.FeatureUpdates, u)
	accepted := make(chan bool, 1)
	go func() {
		c := wire.NewClient(q.nodes[i].Address, wire.Self{ClientID: "test"}, nil)
		defer c.Close()
		response, err := c.Do(context.Background(), r)
		accepted <- err == nil && response.(*kmsg.UpdateFeaturesResponse).ErrorCode == 0
	}()
	return accepted
}

// pairs counts the cluster ids in the log of a node. Each must be in one batch with the level, and no such level may
// come before the first. If the node is running or was killed, the last batch may be incomplete.
func (q *killQuorum) pairs(i int, torn bool) (pairs int) {
	q.t.Helper()
	var out bytes.Buffer
	segment := q.nodes[i].Path("data/__cluster_metadata-0/00000000000000000000.log")
	err := dump.File(&out, segment, dump.Options{JSON: true})
	if corrupt := (*checkpoint.CorruptError)(nil); !torn || !errors.As(err, &corrupt) {
		must(q.t, err)
	}
	levels := 0 // in this batch
	for text := range bytes.Lines(out.Bytes()) {
		var d struct {
			Batch *struct{}
			Type  string
			Data  struct {
				Name         string
				FeatureLevel int16
				ClusterID    string
			}
		}
		must(q.t, json.Unmarshal(text, &d))
		switch {
		case d.Batch != nil && levels > 0 && pairs == 0:
			q.t.Errorf("node %d has the level without the cluster id:\n%s", i+1, out.String())
		case d.Batch != nil:
			levels = 0
		case d.Type == "FEATURE_LEVEL_RECORD" && d.Data.Name == features.MetadataVersionName &&
			features.MetadataVersion(d.Data.FeatureLevel).SupportsClusterID():
			levels++
		case d.Type == "CLUSTER_ID_RECORD":
			pairs++
			if levels != 1 || d.Data.ClusterID != cluster.ID {
				q.t.Errorf("node %d has the cluster id without the level:\n%s", i+1, out.String())
			}
		}
	}
	if levels > 0 && pairs == 0 {
		q.t.Errorf("node %d has the level without the cluster id:\n%s", i+1, out.String())
	}
	return pairs
}
