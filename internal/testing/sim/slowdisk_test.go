package sim

import (
	"flag"
	"fmt"
	"slices"
	"testing"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/testing/tier"
)

var gapSeedsFlag = flag.Uint64("gap-seeds", 1, "run so many seeds for each case that measures gaps between commits")

// An accident happens to a cluster whose leader is this process.
type accident struct {
	name   string
	happen func(*world, *process)
}

var (
	noAccident  = accident{"no accident", func(*world, *process) {}}
	resignation = accident{"the leader resigns", func(_ *world, p *process) {
		p.run(func() { p.input(raft.Resign{Epoch: p.status.Epoch}) })
	}}
	leaderCrash = accident{"the leader crashes", func(_ *world, p *process) { p.machine.crash(false) }}
	hostFailure = accident{"the leader's host fails", func(w *world, p *process) {
		for i := range w.machines {
			w.network.cut[p.machine.index][i] = true
		}
		p.machine.crash(false)
		p.machine.powerOff = true
	}}
	restartOfAll = accident{"all restart", func(w *world, _ *process) {
		for _, m := range w.machines {
			m.crash(false)
			w.after(w.micros(second), m.start)
		}
	}}
	// The outages end 30 s after they began.
	networkOutage = accident{"network outage", func(w *world, _ *process) { cutNetwork(w) }}
	lostVotes     = accident{"network outage in an election", func(w *world, p *process) {
		resignation.happen(w, p)
		cutAtFirstCandidate(w)
	}}
	// The nodes wait for their disks in the middle of an election.
	storageOutage = accident{"storage outage", func(w *world, p *process) {
		for _, m := range w.machines {
			m.slow = slowDisk{fsync: millisecond, busyTo: w.now + outage}
		}
		p.machine.crash(false)
	}}
)

const outage = 30 * second

func cutNetwork(w *world) {
	for _, row := range w.network.cut {
		for i := range row {
			row[i] = true
		}
	}
	w.after(outage, w.network.heal)
}

func cutAtFirstCandidate(w *world) {
	for _, m := range w.machines {
		if m.process.status.Role == raft.Candidate {
			cutNetwork(w)
			return
		}
	}
	w.after(10, func() { cutAtFirstCandidate(w) })
}

// disks has the time of an fsync on the first leader, on the voter with the lowest id of the others, and on the rest.
// 0 is a healthy disk.
type disks struct{ leader, first, rest micros }

func (d disks) String() string {
	return fmt.Sprintf("%d,%d,%d ms", d.leader/millisecond, d.first/millisecond, d.rest/millisecond)
}

func (d disks) install(w *world, leader *machine) {
	leader.slow.fsync = d.leader
	next := d.first
	for _, m := range w.machines {
		if m != leader {
			m.slow.fsync = next
			next = d.rest
		}
	}
}

// longestGap runs a cluster under steady writes. Its disks become slow, and soon afterwards it has an accident. It
// returns the longest time without a commit, in the period that begins with the slow disks.
func longestGap(t *testing.T, seed uint64, voters int, d disks, a accident, period micros) (longest micros) {
	const slowFrom = 8 * second
	var committed raft.Offset
	committedAt := slowFrom
	var look func(w *world)
	look = func(w *world) {
		longest = max(longest, w.now-committedAt)
		if end := w.check.committedEnd(); end > committed {
			committed = end
			committedAt = w.now
		}
		if w.now < slowFrom+period {
			w.after(10*millisecond, func() { look(w) })
		}
	}
	s := base("slow disks")
	s.voters = []int{voters}
	s.observers = 0
	s.quick = 0
	s.slowDisks = 0
	s.appendEvery = max(s.appendEvery, d.rest/2) // more writes would only make the run longer
	s.faultsUntil = slowFrom + period
	s.prepare = func(w *world) {
		w.network.delay = min(w.network.delay, millisecond)
		w.fetchMaxBytes = 1 << 20
		for _, m := range w.machines {
			m.old = false
		}
		w.at(slowFrom, func() {
			leader := w.leader()
			d.install(w, leader.machine)
			look(w)
			w.after(second+w.micros(second), func() { a.happen(w, leader) })
		})
	}
	if r := run(s, seed, tamper{}, logFile(t)); r.violation != "" {
		t.Errorf("seed %d: %s", seed, r.violation)
	}
	return longest
}

// checkGaps checks that commits pause for less than limit.
func checkGaps(t *testing.T, voters int, d disks, a accident, limit micros) {
	var millis []micros
	for _, seed := range gapSeeds() {
		gap := longestGap(t, seed, voters, d, a, limit+15*second)
		if gap >= limit {
			t.Errorf("-seed=%d: no commit for %d ms, the limit is %d", seed, gap/millisecond, limit/millisecond)
		}
		millis = append(millis, gap/millisecond)
	}
	slices.Sort(millis)
	t.Logf("median %d ms, longest %d ms", millis[len(millis)/2], slices.Max(millis))
}

func gapSeeds() (seeds []uint64) {
	if *seedFlag >= 0 {
		return []uint64{uint64(*seedFlag)}
	}
	for i := range *gapSeedsFlag {
		seeds = append(seeds, uint64(*firstFlag)+i)
	}
	return seeds
}

const ms = millisecond

// If the followers commit about as fast as any leader's would, an election only does harm.
func TestSlowDisksCauseNoElection(t *testing.T) {
	t.Parallel()
	for _, d := range []disks{
		{4000 * ms, 600 * ms, 600 * ms},
		{6000 * ms, 1200 * ms, 1200 * ms},
		{600 * ms, 600 * ms, 600 * ms},
		{2500 * ms, 2500 * ms, 2500 * ms},
		{4000 * ms, 4000 * ms, 4000 * ms},
		{0, 1500 * ms, 1500 * ms},
	} {
		for _, voters := range []int{3, 5} {
			t.Run(fmt.Sprintf("%v/%d voters", d, voters), func(t *testing.T) {
				checkGaps(t, voters, d, noAccident, second+2*d.rest)
			})
		}
	}
}

// An election needs 13 fsyncs. The limit allows for a split vote, and for the writes of nodes that start.
func TestElectionsFinishOnSlowDisks(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for _, d := range []disks{
		{4000 * ms, 600 * ms, 600 * ms},
		{8000 * ms, 300 * ms, 300 * ms},
		{200 * ms, 200 * ms, 200 * ms},
		{600 * ms, 600 * ms, 600 * ms},
		{1500 * ms, 1500 * ms, 1500 * ms},
		{4000 * ms, 4000 * ms, 4000 * ms},
		{0, 0, 1500 * ms},
		{0, 4000 * ms, 4000 * ms},
		{600 * ms, 2000 * ms, 300 * ms},
	} {
		for _, a := range []accident{resignation, hostFailure, restartOfAll} {
			for _, voters := range []int{3, 5} {
				t.Run(fmt.Sprintf("%v/%s/%d voters", d, a.name, voters), func(t *testing.T) {
					checkGaps(t, voters, d, a, 10*second+35*max(d.first, d.rest))
				})
			}
		}
	}
}

// Each limit allows for one split vote, with Kafka's timers.
func TestElectionsOnHealthyDisksAreQuick(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for _, test := range []struct {
		accident
		limit micros
	}{
		{resignation, 2500 * ms},
		{leaderCrash, 2500 * ms},
		{hostFailure, 4500 * ms},
		{restartOfAll, 4500 * ms},
		{networkOutage, outage + 4500*ms},
		{lostVotes, outage + 4500*ms},
		{storageOutage, outage + 2500*ms},
	} {
		for _, voters := range []int{3, 5} {
			t.Run(fmt.Sprintf("%s/%d voters", test.name, voters), func(t *testing.T) {
				checkGaps(t, voters, disks{}, test.accident, test.limit)
			})
		}
	}
}
