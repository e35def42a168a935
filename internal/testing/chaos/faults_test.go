//go:build linux

package chaos

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"kstorage/internal/testing/cluster"
)

// faults injects faults into a cluster.
type faults struct {
	bed     *testbed
	load    *load
	ledger  *ledger
	random  *rand.Rand
	counts  map[string]int
	removed map[int32]bool // controllers that are not voters at the moment
	until   time.Time      // no repair begins earlier
}

// fault is a kind of fault. begin injects it into a node and returns a function that repairs it.
type fault struct {
	name  string
	begin func(f *faults, n *node) (repair func())
	may   func(n *node) bool // reports whether a node can have this fault; nil: every node can
}

var kill = fault{"kill", (*faults).kill, nil}

// kinds are the faults of single nodes.
var kinds = append([]fault{
	kill,
	{"freeze", (*faults).freeze, nil},
	{"cut", links(linkReset, to, from), nil},
	{"black hole", links(linkBlocked, to, from), nil},
	{"one way in", links(linkBlocked, to), isController},
	{"one way out", links(linkBlocked, from), nil},
	{"requests lost", links(requestsBlocked, to, from), nil},
	{"responses lost", links(responsesBlocked, to, from), nil},
	{"slow", links(linkDelayed, to, from), nil},
	{"refuse", (*faults).refuse, isController},
	{"full disk", (*faults).fullDisk, ownsDisk},
	{"torn write", (*faults).tornWrite, nil},
	{"not a voter", (*faults).remove, isController},
}, slowFaults...)

// isController reports whether other nodes connect to n.
func isController(n *node) bool { return n.controller }

// ownsDisk reports whether the directory of n is its own file system.
func ownsDisk(n *node) bool { return n.disk.owned }

// clusterFaults are short faults that affect several nodes at once.
var clusterFaults = []fault{
	{"kill all", (*faults).killAll, nil},
	{"storm", (*faults).storm, nil},
	{"reset all", (*faults).resetAll, nil},
	{"reset the leader", (*faults).resetLeader, nil},
}

const (
	progressAcks     = 20                    // acknowledged requests that prove that a cluster works
	maxFaultTime     = time.Second           // duration of a round's faults
	maxKillPause     = 50 * time.Millisecond // maxFaultTime pause between kills in a storm
	clusterFaultEach = 5                     // one round in this many affects the whole cluster
	attackEach       = 3                     // an attacker attacks a controller in one round in this many
	stayEach         = 4                     // one fault in this many continues in the next round
)

func (f *faults) String() string {
	var list []string
	for _, name := range slices.Sorted(maps.Keys(f.counts)) {
		list = append(list, fmt.Sprintf("%d %s", f.counts[name], name))
	}
	return strings.Join(list, ", ")
}

// round is one round of faults.
func (f *faults) round() {
	f.load.await(1 + f.random.IntN(progressAcks))
	if f.random.IntN(attackEach) == 0 {
		defer f.attack()()
	}
	if f.random.IntN(clusterFaultEach) == 0 {
		f.repairAll()
		f.begin(clusterFaults[f.random.IntN(len(clusterFaults))], nil)
	} else {
		for _, n := range f.victims() {
			f.begin(f.kind(n), n)
		}
	}
	f.load.await(progressAcks) // the other nodes must keep working
	time.Sleep(max(time.Until(f.until), time.Duration(f.random.Int64N(int64(maxFaultTime)))))
	f.bed.alive()
	var repaired []*node
	for _, n := range f.bed.nodes {
		if n.repair != nil && f.random.IntN(stayEach) > 0 {
			repaired = append(repaired, n)
		}
	}
	for _, n := range repaired {
		// Sometimes a node that is behind returns during an election.
		if leader := f.bed.leader(); n.controller && leader.repair == nil && len(f.removed) == 0 &&
			f.random.IntN(2) == 0 {
			f.begin(kill, leader)
		}
		f.repair(n)
	}
	f.load.await(progressAcks)
	f.readCommitted()
}

// attack starts an attack on a controller, whatever else happens to it. It returns a function that ends the attack. An
// attack is no fault: the cluster must work as if there were none.
func (f *faults) attack() (end func()) {
	controllers := f.bed.controllers()
	a, n := attacks[f.random.IntN(len(attacks))], controllers[f.random.IntN(len(controllers))]
	f.counts[a.name]++
	f.bed.t.Logf("%s: %s", n.Name(), a.name)
	return startAttack(f.bed, a, n)
}

func (f *faults) begin(k fault, n *node) {
	f.counts[k.name]++
	if n == nil {
		f.bed.t.Logf("%s", k.name)
		k.begin(f, nil)
		return
	}
	f.bed.t.Logf("%s: %s", n.Name(), k.name)
	n.repair = k.begin(f, n)
}

func (f *faults) repair(n *node) {
	n.repair()
	n.repair = nil
}

func (f *faults) repairAll() {
	for _, n := range f.bed.nodes {
		if n.repair != nil {
			f.repair(n)
		}
	}
}

// victims returns nodes without a fault that get one: controllers, most often the leader, but never more than a
// minority of them with those that already have a fault; and sometimes a broker.
func (f *faults) victims() []*node {
	var out []*node
	controllers := f.bed.controllers()
	minority := (len(controllers) - 1) / 2
	for _, n := range controllers {
		if n.repair != nil {
			minority--
		}
	}
	if minority > 0 {
		first := f.bed.leader()
		if first.repair != nil || f.random.IntN(3) == 0 {
			first = nil
		}
		for _, i := range f.random.Perm(len(controllers)) {
			n := controllers[i]
			if first != nil {
				n, first = first, nil
			} else if n.repair != nil || slices.Contains(out, n) {
				continue
			}
			if out = append(out, n); len(out) == minority || f.random.IntN(2) == 0 {
				break
			}
		}
	}
	broker := f.bed.nodes[len(controllers)+f.random.IntN(brokers)]
	if broker.repair == nil && (len(out) == 0 || f.random.IntN(4) == 0) {
		out = append(out, broker)
	}
	return out
}

// kind returns a random fault for a node. The slow faults come first, so that a short run has them too.
func (f *faults) kind(n *node) fault {
	for _, k := range slowFaults {
		if f.counts[k.name] == 0 && n.controller {
			return k
		}
	}
	for {
		if k := kinds[f.random.IntN(len(kinds))]; k.may == nil || k.may(n) {
			return k
		}
	}
}

// seen returns the last offset that is known to be committed.
func (f *faults) seen() int64 {
	if n := len(f.ledger.committed.batches); n > 0 {
		return f.ledger.committed.batches[n-1].LastOffset
	}
	return 0
}

// readCommitted reads newly committed records from the logs.
func (f *faults) readCommitted() {
	mark := f.load.mark()
	from := f.seen()
	f.bed.eventually("a controller has the acknowledged records in its log", func() bool {
		for _, n := range append([]*node{f.bed.leader()}, f.bed.controllers()...) {
			if f.ledger.commit(f.bed, f.ledger.check(f.bed, n, from, true), mark) {
				return true
			}
		}
		return false
	})
}

func (f *faults) kill(n *node) func() {
	f.bed.crash(n)
	f.ledger.check(f.bed, n, f.seen(), true)
	return func() { f.bed.start(n) }
}

func (f *faults) killAll(*node) func() {
	for _, n := range f.bed.nodes {
		f.bed.crash(n)
	}
	for _, n := range f.bed.nodes {
		f.bed.start(n)
	}
	return nil
}

// storm kills and restarts one controller after another, mostly during elections.
func (f *faults) storm(*node) func() {
	controllers := f.bed.controllers()
	for range 5 * len(controllers) {
		n := controllers[f.random.IntN(len(controllers))]
		f.bed.crash(n)
		f.bed.start(n)
		time.Sleep(time.Duration(f.random.Int64N(int64(maxKillPause))))
	}
	return nil
}

func (f *faults) freeze(n *node) func() {
	f.bed.must(n.Signal(syscall.SIGSTOP))
	return func() { f.bed.must(n.Signal(syscall.SIGCONT)) }
}

// refuse closes the port of a running node.
func (f *faults) refuse(n *node) func() {
	f.bed.network.refuse(n.ID)
	f.bed.network.reset(n.ID)
	return func() { f.bed.must(f.bed.network.accept(n.ID)) }
}

func (f *faults) resetAll(*node) func() {
	for _, n := range f.bed.controllers() {
		f.bed.network.reset(n.ID)
	}
	return nil
}

func (f *faults) resetLeader(*node) func() {
	f.bed.network.reset(f.bed.leader().ID)
	return nil
}

// to returns the links to a node, and from those from it, without the link of the node to itself.
func to(c *testbed, n *node) (out [][2]int) {
	out = append(out, [2]int{clientID, n.ID})
	for _, other := range c.nodes {
		if other != n {
			out = append(out, [2]int{other.ID, n.ID})
		}
	}
	return out
}

func from(c *testbed, n *node) (out [][2]int) {
	for _, other := range c.controllers() {
		if other != n {
			out = append(out, [2]int{n.ID, other.ID})
		}
	}
	return out
}

func links(state link, which ...func(*testbed, *node) [][2]int) func(*faults, *node) func() {
	return func(f *faults, n *node) func() {
		var all [][2]int
		for _, some := range which {
			all = append(all, some(f.bed, n)...)
		}
		f.bed.network.set(state, all...)
		return func() { f.bed.network.set(linkUp, all...) }
	}
}

// remove makes a controller an observer.
func (f *faults) remove(n *node) func() {
	var without []int32
	for _, v := range f.voters() {
		if v != int32(n.ID) {
			without = append(without, v)
		}
	}
	f.bed.voters(n, without, "remove-controller", "--controller-id", strconv.Itoa(n.ID),
		"--controller-directory-id", cluster.DirectoryIDs[n.ID-1])
	f.removed[int32(n.ID)] = true
	return func() {
		delete(f.removed, int32(n.ID))
		f.bed.voters(n, f.voters(), "add-controller", "--config", n.Config())
	}
}

// voters returns the controllers that were not removed.
func (f *faults) voters() (ids []int32) {
	for _, n := range f.bed.controllers() {
		if !f.removed[int32(n.ID)] {
			ids = append(ids, int32(n.ID))
		}
	}
	return ids
}

// stopped matches the message of a node that stopped because its disk is full.
var stopped = regexp.MustCompile(
	`cannot write \S+: (no space left on device|file too large)\n` +
		`  fix:   check the disk, its free space and this user's permissions, then restart\n`)

// fullDisk waits until a node ends because its disk is full. The first failed write must end it.
func (f *faults) fullDisk(n *node) func() {
	f.bed.must(n.disk.fill())
	f.ends(n)
	return func() {
		f.bed.must(n.disk.free())
		f.bed.start(n)
	}
}

func (f *faults) tornWrite(n *node) func() {
	more, limited := f.random.Int64N(300), ""
	f.bed.eventually(n.Name()+" ended", func() bool {
		// The limit must follow the last segment: a newer and smaller one would have room.
		segment, err := lastSegment(n.logDir())
		if err == nil && segment != limited {
			limited, err = limitFiles(n.PID(), n.logDir(), more)
		}
		if !errors.Is(err, fs.ErrNotExist) &&
			!errors.Is(err, unix.ESRCH) { // unless the segment or the process has just disappeared
			f.bed.must(err)
		}
		return n.Ended()
	})
	f.ends(n)
	return func() { f.bed.start(n) }
}

func (f *faults) ends(n *node) {
	code, err := n.End()
	f.bed.network.refuse(n.ID)
	f.bed.must(err)
	if log, _ := n.Read(); code != 1 || !stopped.Match(log) {
		f.bed.fatalf("%v", n.Fault("ended with exit code %d, but not because of a full disk", code))
	}
	f.ledger.check(f.bed, n, f.seen(), true)
}
