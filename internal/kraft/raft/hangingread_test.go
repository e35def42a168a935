package raft

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"kstorage/internal/testing/tier"
)

// hangingCluster is a cluster whose first leader cannot read what its lagging voters need. Packets and fsyncs take
// random times.
type hangingCluster struct {
	*cluster
	random  *rand.Rand
	leader  *testNode
	hangsTo Offset // the leader's reads hang below this offset, and in its snapshots
	load    hangingLoad
	arrives map[*packet]Millis
}

type hangingLoad struct {
	writeEvery Millis // the mean time between two writes; 0: none
	fsync      Millis // the mean time of an fsync
	isFull     bool   // the leader has always appended again before a follower has caught up
}

// newHangingCluster has voters that are down, and voters that return and need the log, or a snapshot.
func newHangingCluster(t *testing.T, seed uint64, voters, down, lagging int, needSnapshot bool) *hangingCluster {
	h := &hangingCluster{
		cluster: startedCluster(t, voters), random: rand.New(rand.NewPCG(seed, 0)), arrives: map[*packet]Millis{},
	}
	h.leader = h.node(1)
	for _, n := range h.nodes {
		n.core.cfg.Random = h.random
		n.cfg.Random = h.random
	}
	others := slices.Clone(h.nodes[1:])
	h.random.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	returning := others[:lagging]
	for _, n := range returning {
		h.crash(n)
	}
	h.appendTo(h.leader, 3)
	h.tick(600, true)
	h.hangsTo = h.leader.disk.end
	if needSnapshot {
		if err := h.snapshotOf(h.leader); err != nil {
			t.Fatal(err)
		}
		h.step(h.leader, Purge{})
	}
	for _, n := range others[lagging : lagging+down] {
		h.crash(n)
	}
	for _, n := range returning {
		h.start(n)
	}
	return h
}

func (h *hangingCluster) hangs(p *packet) bool {
	if p.from != h.leader.id {
		return false
	}
	switch r := p.response.(type) {
	case *FetchResponse:
		return r.Read.From < r.Read.End && r.Read.From < h.hangsTo
	case *FetchSnapshotResponse:
		return r.Read > 0
	}
	return false
}

func (h *hangingCluster) happens(every Millis) bool {
	return every > 0 && h.random.Int64N(int64(every)) == 0
}

// passMillisecond delivers what arrives, and lets fsyncs end and clients write.
func (h *hangingCluster) passMillisecond() {
	h.queue = slices.DeleteFunc(h.queue, h.hangs)
	var due []*packet
	h.queue = slices.DeleteFunc(h.queue, func(p *packet) bool {
		if h.arrives[p] == 0 {
			h.arrives[p] = h.now + 2 + Millis(h.random.IntN(2))
		}
		if h.arrives[p] <= h.now {
			due = append(due, p)
			delete(h.arrives, p)
			return true
		}
		return false
	})
	for _, p := range due {
		r, isFetch := p.request.(*FetchRequest)
		if h.load.isFull && isFetch && p.to == h.leader.id && r.FetchOffset == h.leader.disk.end {
			h.appendTo(h.leader, 1)
		}
		h.deliver(p)
	}
	for _, n := range h.nodes {
		n.hold = true
		if n.core != nil && h.happens(h.load.fsync) {
			h.sync(n)
		}
	}
	if h.leader.core.Role() == Leader && h.happens(h.load.writeEvery) {
		h.appendTo(h.leader, 1)
	}
	h.tick(1, false)
}

// outcome is how a hanging read ends.
type outcome string

const (
	leaderStays   outcome = "the leader stays"
	anotherLeader outcome = "another voter leads"
	sameLeader    outcome = "the leader resigns for the read, and wins again"
)

// run reports the hang for up to 30 seconds. Meanwhile the leader may also resign because too few voters fetch.
func (h *hangingCluster) run() outcome {
	firstReport := h.now + 3000 + Millis(h.random.IntN(2000))
	led := h.leader.leads
	for h.now < firstReport+30_000 {
		if h.now >= firstReport && (h.now-firstReport)%500 == 0 {
			h.step(h.leader, ReadHangs{})
		}
		h.passMillisecond()
		if slices.ContainsFunc(h.nodes[1:], func(n *testNode) bool { return n.leads > 0 }) {
			return anotherLeader
		}
		if h.leader.core.readResignAt > 0 && h.leader.leads > led {
			return sameLeader
		}
		led = h.leader.leads
	}
	return leaderStays
}

// Each quorum of 2 to 5 voters in which a majority runs. A voter that does not lag can succeed the leader.
func TestHangingReadEndsWithAnotherLeader(t *testing.T) {
	for voters := 2; voters <= 5; voters++ {
		for down := 0; voters-down >= majority(voters); down++ {
			for lagging := 0; lagging < voters-down; lagging++ {
				t.Run(fmt.Sprintf("%d voters, %d down, %d lagging", voters, down, lagging), func(t *testing.T) {
					checkSuccession(t, voters, down, lagging)
				})
			}
		}
	}
}

func checkSuccession(t *testing.T, voters, down, lagging int) {
	want := anotherLeader
	if down+lagging == voters-1 {
		want = leaderStays
	}
	commitsWithoutLagging := voters-lagging >= majority(voters)
	for _, load := range []hangingLoad{{fsync: 5}, {writeEvery: 100, fsync: 5}, {writeEvery: 100, fsync: 50}} {
		for seed := range tier.Count[uint64](2, 4) {
			h := newHangingCluster(t, seed, voters, down, lagging, commitsWithoutLagging && seed%2 == 1)
			h.load = load
			got := h.run()
			laggingMayElect := lagging >= majority(voters) && got == anotherLeader
			if got != want && !laggingMayElect {
				t.Errorf("load %+v, seed %d: %s", load, seed, got)
			}
		}
	}
}

func TestHangingReadUnderFullLoad(t *testing.T) {
	for _, test := range []struct {
		voters, down, lagging int
		want                  outcome
	}{
		{3, 0, 0, anotherLeader},
		{3, 0, 1, anotherLeader},
		{3, 1, 0, leaderStays}, // it would win again
		{4, 0, 0, anotherLeader},
		{5, 0, 0, anotherLeader},
		{5, 1, 0, anotherLeader},
		{5, 1, 1, anotherLeader},
	} {
		for seed := range tier.Count[uint64](1, 4) {
			h := newHangingCluster(t, seed, test.voters, test.down, test.lagging, false)
			h.load = hangingLoad{fsync: 50, isFull: true}
			if got := h.run(); got != test.want {
				t.Errorf("%+v, seed %d: %s", test, seed, got)
			}
		}
	}
}

func TestReadThatHasReturnedKeepsLeader(t *testing.T) {
	l := inRole(t, "leader")
	l.step(ReadHangs{})
	l.now += readReportMillis
	end := l.core.log.end
	l.ask(&FetchRequest{
		Replica: ReplicaKey{NodeID: 2}, Epoch: 3, FetchOffset: end,
		LastFetchedEpoch: EpochAt(l.core.log.epochs, end-1),
	})
	if role := l.core.Role(); role != Leader {
		t.Errorf("the node is %v", role)
	}
}

// A read that runs while the process is paused seems to hang.
func TestPausedLeaderDoesNotResignForRead(t *testing.T) {
	for voters := 1; voters <= 5; voters++ {
		cl := startedCluster(t, voters)
		cl.now += 20_000
		cl.step(cl.node(1), ReadHangs{})
		cl.tick(10_000, true)
		if cl.node(1).core.readResignAt != 0 {
			t.Errorf("%d voters: the leader has resigned for the read", voters)
		}
	}
}

// The reads of all voters hang for a quarter of an hour.
func TestHangingReadsCauseFewElections(t *testing.T) {
	for voters, want := range map[int]int{1: 0, 2: 2, 3: 2} {
		cl := startedCluster(t, voters)
		resignations := map[NodeID]int{}
		most := 0
		for range 15 * 6 {
			for _, n := range cl.nodes {
				before := n.core.readResignAt
				cl.step(n, ReadHangs{})
				cl.tick(10_000/Millis(voters), true)
				if n.core.readResignAt != before {
					resignations[n.id]++
					most = max(most, resignations[n.id])
				}
			}
		}
		if most != want {
			t.Errorf("%d voters have resigned so often: %v", voters, resignations)
		}
	}
}
