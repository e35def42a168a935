// Package sim is a deterministic simulation of whole clusters. It runs the real core (internal/raft) and the real log
// (internal/raftlog) on disks that crash, a network that loses packets, and clocks that jump. It is for tests only.
//
// # The world
//
// A world has a clock, a queue of events ordered by time, and one source of randomness. Everything that happens is an
// event, and nothing runs in parallel. So the seed determines the whole run: ids, delays, faults and jitter. Each run
// is made twice, and the two traces (hashes of all inputs and effects of all cores) must be equal.
//
//	world       clock, events, randomness; clients; the end of the faults, and the progress required after it
//	scenario    the kind of cluster, and its faults
//	network     delays, losses, duplicates, partitions, refused connections
//	machine     a computer: disk (crashdisk), directory, addresses; start and crash
//	process     a node on a machine; runs a driver
//	driver      carries out the core's effects, as internal/node does
//	app         the upper layer: applies committed records to an image; snapshots, bootstrap, appends
//	checker     checks Raft's guarantees after every event
//	tamper      plants bugs from outside, to test the checker
//
// # What is checked
//
// All the time:
//   - Each epoch has one leader, according to every node. Each directory has one vote in each epoch, even across
//     restarts.
//   - Epochs and high watermarks never decrease, epochs not even across restarts.
//   - Logs that have a batch in common are equal up to it. A new leader has everything that was ever committed.
//   - What is below a high watermark is on the disks of a majority of the voters. Only a leader of that epoch counts
//     it.
//   - Committed batches never change and are never truncated. Snapshots contain only what is committed.
//   - Voter sets change by one voter at a time, and only when the set before is committed.
//   - All nodes apply the same records and reach the same image. The image has a cluster id exactly if its level has
//     cluster ids, and the id never changes (docs/design.md, section 11).
//   - A voter with a cluster id never votes for a node that would found the cluster without one. The voters that must
//     stop because they were formatted in another way than the cluster are a minority.
//   - A log that is opened has everything that was synced, and nothing that was not written.
//   - Each request is answered once.
//   - A static voter that has lost its disk doesn't vote again where it has voted. An unformatted one is not refused if
//     it never had another disk, and doesn't found a cluster if a formatted one can.
//
// At the end, after the faults: all nodes follow one leader, appends are acknowledged, all nodes have applied the same
// records, including every acknowledged append, and each request has its response. If all machines lost power at once,
// a majority of the disks would still have everything.
//
// # Left out
//
// Data corruption on disk, disks that lie about fsync, malicious nodes, and clocks that go back.
package sim

import (
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"runtime/debug"
	"sort"
	"strings"

	"github.com/google/uuid"

	"kstorage/internal/raft"
	"kstorage/internal/raftlog"
	"kstorage/internal/testing/crashdisk"
)

// world is one run.
type world struct {
	scenario *scenario
	random   *rand.Rand
	now      micros
	queue    queue
	machines []*machine
	network  *network
	check    *checker
	tamper   tamper
	trace    trace

	static           bool // kraft.version 0 at first
	initialVoters    []raft.Voter
	bootstrapServers []raft.Endpoint
	fetchMaxBytes    int32
	snapshotMaxBytes int32
	retentionBytes   int64
	logConfig        raftlog.Config
	slowDisks        bool
	quick            bool // short timeouts

	faulting   bool // the fault phase is on
	ops        int64
	healed     micros // when the faults ended
	opsBefore  int64  // the last append before that
	wellSince  micros // 0: something is missing
	wellEpoch  raft.Epoch
	events     int
	did        counts
	lastChange micros // of the voters, by a tool
	finished   bool

	verbose bool
	log     io.Writer
}

// result is the result of a run.
type result struct {
	events    int
	trace     trace
	did       counts
	violation string // "": none
}

// counts counts what happened in a run, so that a test can check that the scenarios reach what they are for.
type counts struct {
	steps, acked, leaders                        int
	restarts, diskErrors                         int
	truncations, resets, snapshots, prefixes     int
	voterChanges, upgrades, idsLearned, rejected int
	misfits                                      int
	lostDisks, refused                           int
}

// violation is the panic value that ends a run.
type violation string

// run makes one run. If log is not nil, it gets a line for everything that happens.
func run(s *scenario, seed uint64, t tamper, log io.Writer) (r result) {
	w := &world{
		scenario: s, random: rand.New(rand.NewPCG(seed, 1)), tamper: t,
		lastChange: -10 * second, log: log, verbose: log != nil,
	}
	defer func() {
		switch v := recover().(type) {
		case nil:
		case violation:
			r.violation = string(v)
		default:
			r.violation = fmt.Sprintf("panic: %v\n%s", v, debug.Stack())
		}
		r.events, r.trace, r.did = w.events, w.trace, w.did
		if r.violation != "" {
			w.logf("VIOLATION: %s", r.violation)
		}
	}()
	w.check = newChecker(w)
	w.build()
	for !w.finished {
		e := w.queue.next()
		w.now = e.at
		w.events++
		e.run()
	}
	w.checkEnd()
	return
}

func (w *world) fail(format string, args ...any) {
	panic(violation(fmt.Sprintf("at %d.%06d s: ", w.now/second, w.now%second) + fmt.Sprintf(format, args...)))
}

func (w *world) logf(format string, args ...any) {
	if w.log != nil {
		fmt.Fprintf(w.log, "%4d.%06d %s\n", w.now/second, w.now%second, fmt.Sprintf(format, args...))
	}
}

func (w *world) at(t micros, do func())    { w.queue.add(t, do) }
func (w *world) after(d micros, do func()) { w.queue.add(w.now+d, do) }

// micros returns a random time below d.
func (w *world) micros(d micros) micros {
	if d <= 0 {
		return 0
	}
	return micros(w.random.Int64N(int64(d)))
}

func (w *world) intN(n int) int            { return w.random.IntN(n) }
func (w *world) chance(p float64) bool     { return p > 0 && w.random.Float64() < p }
func (w *world) faulty(p float64) bool     { return w.faulting && w.chance(p) }
func pick[T any](w *world, list []T) (t T) { return list[w.intN(len(list))] }

// newID returns a random directory id.
func (w *world) newID() (id uuid.UUID) {
	binary.BigEndian.PutUint64(id[:], w.random.Uint64()|1<<60)
	binary.BigEndian.PutUint64(id[8:], w.random.Uint64())
	return id
}

// syncTime returns how long an fsync takes.
func (w *world) syncTime() micros {
	switch {
	case w.slowDisks && w.chance(0.2):
		return w.micros(pick(w, []micros{200 * millisecond, 200 * millisecond, second}))
	case w.slowDisks && w.chance(0.03):
		return 3*second + w.micros(3*second)
	}
	return 100 + w.micros(3*millisecond)
}

// build creates the cluster and starts it.
func (w *world) build() {
	s := w.scenario
	voters := pick(w, s.voters)
	observers := w.intN(s.observers + 1)
	w.static = w.chance(s.static)
	level := pick(w, []int16{kafkaLevel, clusterIDLevel})
	w.fetchMaxBytes = pick(w, []int32{1, 300, 1 << 20})
	w.snapshotMaxBytes = pick(w, []int32{50, 200, 1 << 20})
	w.retentionBytes = pick(w, []int64{1, 4000})
	w.logConfig = raftlog.Config{
		SegmentBytes:  int64(pick(w, []int{400, 3000, 1 << 30})),
		SegmentMillis: pick(w, []int64{2000, 1 << 40}),
	}
	w.slowDisks = w.chance(s.slowDisks)
	w.quick = w.chance(s.quick)
	w.network = newNetwork(w, voters+observers)
	w.network.delay = pick(w, []micros{200, millisecond, 5 * millisecond, 30 * millisecond})
	clusterID := ""
	if s.lostDisks > 0 {
		level = clusterIDLevel // so that they learn the id
	} else if level < clusterIDLevel || w.chance(0.5) {
		clusterID = randomID(w)
	}
	for i := range voters + observers {
		m := &machine{
			w:          w,
			index:      i,
			id:         raft.NodeID(i + 1),
			voter:      i < voters,
			controller: i < voters || !w.static && w.chance(0.7),
			old:        w.chance(0.05) && s.lostDisks == 0, // it has no pre-votes to grant
			formatted:  i >= voters || !w.chance(s.unformatted),
			clusterID:  clusterID,
			level:      level,
			endpoint:   raft.Endpoint{Listener: "CONTROLLER", Host: fmt.Sprintf("node%d", i+1), Port: 9093},
		}
		m.autoJoin = m.controller && w.chance(s.autoJoin)
		w.machines = append(w.machines, m)
	}
	if s.mixed {
		w.mix(w.machines[:voters])
	}
	for _, m := range w.machines {
		m.newDirectory(w.newID())
		if m.voter {
			v := m.voterEntry()
			if w.static {
				v.Key.DirectoryID, v.MaxKRaftVersion = uuid.Nil, 0
			}
			w.initialVoters = append(w.initialVoters, v)
		}
		if m.controller {
			w.bootstrapServers = append(w.bootstrapServers, m.endpoint)
		}
	}
	for _, m := range w.machines {
		var voters []raft.Voter
		if m.voter && !w.static {
			voters = w.initialVoters
		}
		m.format(voters)
		w.after(w.micros(300*millisecond), m.start)
	}
	if s.loss > 0 {
		w.network.loss, w.network.duplicates = s.loss, s.loss
		w.network.spikes, w.network.damage = s.loss/3, s.loss
	}
	w.clients()
	w.faulting = true
	for _, f := range s.faults {
		w.inject(f)
	}
	w.at(s.faultsUntil+w.micros(2*second), w.heal)
}

// mix formats the voters in different ways. A majority of them can found a cluster together: they have the same cluster
// id, or none. Apache Kafka's nodes are among those only where the majority has an id, because they found a cluster
// without asking the others.
func (w *world) mix(voters []*machine) {
	most := len(voters)/2 + 1
	id, kafka := "", 0
	if w.chance(0.5) {
		id, kafka = randomID(w), w.intN(most+1)
	}
	w.random.Shuffle(len(voters), func(i, j int) { voters[i], voters[j] = voters[j], voters[i] })
	for i, m := range voters {
		m.clusterID, m.level = id, clusterIDLevel
		switch {
		case i < kafka:
			m.kafka, m.level = true, kafkaLevel
		case i >= most:
			m.clusterID = pick(w, []string{"", id, randomID(w)})
		}
		if m.clusterID != "" && w.chance(0.7) {
			m.level = kafkaLevel
		}
	}
}

// outside reports whether the leader refuses a machine for good: it has another cluster id, or can't read the log.
func (m *machine) outside(leader *process) bool {
	id := leader.machine.clusterID
	return m.clusterID != "" && id != "" && m.clusterID != id ||
		m.kafka && leader.app.image.level >= clusterIDLevel
}

// checkMisfits checks that the voters which have stopped for good are a minority.
func (w *world) checkMisfits() {
	n := 0
	for _, m := range w.machines {
		if m.misfit && m.voter {
			n++
		}
	}
	if n > (len(w.initialVoters)-1)/2 {
		w.fail("%d of %d voters have stopped for good", n, len(w.initialVoters))
	}
}

// listenerAt returns the machine with this address. After the faults the former ports of a machine that has moved are
// forwarded: one of two voters may have moved, and the other may need exactly its vote.
func (w *world) listenerAt(e raft.Endpoint) *machine {
	for _, m := range w.machines {
		if m.endpoint.Host == e.Host && (m.endpoint.Port == e.Port || !w.faulting) {
			return m
		}
	}
	return nil
}

// clients sends appends to active leaders, again and again.
func (w *world) clients() {
	w.after(w.scenario.appendEvery/2+w.micros(w.scenario.appendEvery), func() {
		w.appendOps(1 + w.intN(4)*w.intN(2))
		w.clients()
	})
}

func (w *world) appendOps(n int) (last int64) {
	var active []*process
	for _, m := range w.machines {
		if p := m.process; p != nil && p.app.active() && p.app.image.level > 0 && w.now >= p.pausedTo {
			active = append(active, p)
		}
	}
	if len(active) == 0 {
		return 0
	}
	var ops []int64
	for range n {
		w.ops++
		ops = append(ops, w.ops)
	}
	pick(w, active).app.append(ops)
	return w.ops
}

func (w *world) acknowledged(p *process, op int64) {
	offset, ok := w.check.ops[op]
	if !ok || offset >= w.check.committedEnd() {
		w.fail("%s acknowledges append %d, which is not committed", p, op)
	}
	w.did.acked++
	w.check.acked = append(w.check.acked, ack{op, offset})
}

// heal ends the faults. From then on the cluster must make progress.
func (w *world) heal() {
	w.logf("the faults end")
	w.faulting = false
	w.healed = w.now
	w.network.heal()
	w.slowDisks = false
	for _, m := range w.machines {
		m.disk.FailAt(0, nil)
		m.hangs = 0
		if m.process == nil {
			w.after(w.micros(second), m.start)
		}
	}
	w.opsBefore = w.ops
	w.watch()
}

// patience is how long a healed cluster may take: a few elections, each with its fetch timeout.
const patience = 60 * second

// calm is how long the cluster must be well in one epoch: longer than the timers that could still disturb it.
const calm = 2500 * millisecond

// watch checks whether the cluster is well again.
func (w *world) watch() {
	leader, missing := w.missing()
	switch {
	case missing != "":
		w.wellSince = 0
	case w.wellSince == 0 || w.wellEpoch != leader.status.Epoch:
		w.wellSince, w.wellEpoch = w.now, leader.status.Epoch
	case w.now > w.wellSince+calm:
		w.finished = true
		return
	}
	if w.now > w.healed+patience {
		w.fail("the cluster is not well %d s after the faults: %s %s", patience/second, missing, w.overview())
	}
	w.after(100*millisecond, w.watch)
}

// missing returns the leader, and what keeps the cluster from being well, or "".
func (w *world) missing() (leader *process, missing string) {
	for _, m := range w.machines {
		if m.misfit {
			continue
		}
		if m.process == nil && !(m.refused && m.away()) {
			return nil, fmt.Sprintf("%s does not run", m)
		}
	}
	leader = w.leader()
	if leader == nil {
		return nil, "there is no leader"
	}
	i := sort.Search(len(w.check.acked), func(i int) bool { return w.check.acked[i].op > w.opsBefore })
	if i == len(w.check.acked) {
		return nil, "no append is acknowledged"
	}
	offset := w.check.acked[i].offset
	for _, m := range w.machines {
		p := m.process
		switch {
		case m.misfit || m.outside(leader), m.refused && m.away():
		case p.status.Epoch != leader.status.Epoch || p.status.LeaderID != leader.machine.id:
			return nil, fmt.Sprintf("%s does not follow %s", p, leader)
		case p.app.next <= offset:
			return nil, fmt.Sprintf("%s has not applied offset %d", p, offset)
		case leader.app.image.clusterID != m.clusterID && leader.app.image.level >= clusterIDLevel:
			return nil, fmt.Sprintf("%s has not learned the cluster id", p)
		case m.autoJoin && leader.status.KRaftVersion > 0 && !p.status.IsVoter:
			return nil, fmt.Sprintf("%s has not joined", p)
		}
	}
	return leader, ""
}

// overview returns a line for each node.
func (w *world) overview() string {
	var b strings.Builder
	for _, m := range w.machines {
		if p := m.process; p != nil {
			s := p.status
			fmt.Fprintf(&b,
				"\n  %v %v epoch %d leader %d log %d..%d synced %d hw %d applied %d version %d voters %v",
				m.directory.key, s.Role, s.Epoch, s.LeaderID, s.LogStart, s.LogEnd, s.SyncedEnd, s.HighWatermark,
				p.app.next, s.KRaftVersion, keys(s.Voters))
		} else {
			fmt.Fprintf(&b, "\n  %v is down", m.directory.key)
		}
	}
	return b.String()
}

// checkEnd makes the expensive checks.
func (w *world) checkEnd() {
	c := w.check
	for _, a := range c.acked {
		if offset, ok := c.ops[a.op]; !ok || offset != a.offset {
			w.fail("append %d was acknowledged at offset %d and is lost", a.op, a.offset)
		}
	}
	for _, m := range w.machines {
		p := m.process
		if p == nil || m.refused && m.away() { // a misfit, or one that has lost its disk
			continue
		}
		for _, c := range p.serving {
			if w.now > c.came+10*second {
				w.fail("%s has not answered a %T in %d s", p, c.request, (w.now-c.came)/second)
			}
		}
		for _, b := range p.directory.batches {
			if have, ok := chainAt(c.committed, b.end()); ok && have != b.chain {
				w.fail("%s has another batch at offset %d than is committed", p, b.base)
			}
		}
		log, recovered, err := raftlog.Open(m.disk.Kill(), logDir, w.logConfig)
		if err != nil {
			w.fail("the log of %s, if killed now, cannot be opened: %v", p, err)
		}
		batches, err := readLog(log, recovered)
		if err != nil {
			w.fail("the log of %s, if killed now, cannot be read: %v", p, err)
		}
		for _, in := range batches {
			b := batchAt(p.directory.batches, in.LastOffset+1)
			if before, ok := p.directory.chainAt(in.BaseOffset); b == nil && in.LastOffset >= p.directory.start ||
				ok && makeBatch(before, in).chain != b.chain {
				w.fail("%s has another batch at offset %d on its disk than was appended", p, in.BaseOffset)
			}
		}
	}
	w.checkPowerLoss()
}

// checkPowerLoss cuts the power of all machines: what is committed must be on the disks of a majority.
func (w *world) checkPowerLoss() {
	c := w.check
	voters := c.voters
	if voters == nil {
		voters = w.initialVoters
	}
	have := 0
	for _, v := range voters {
		d := c.directoryOf(v.Key)
		if d == nil || d.dead {
			continue
		}
		log, recovered, err := raftlog.Open(d.machine.disk.Restart(crashdisk.Lost), logDir, w.logConfig)
		if err != nil {
			w.fail("the log of %v, after a power loss now, cannot be opened: %v", d, err)
		}
		batches, err := readLog(log, recovered)
		if err != nil {
			w.fail("the log of %v, after a power loss now, cannot be read: %v", d, err)
		}
		if c.allIn(recovered.LogStart, batches) {
			have++
		}
	}
	if have <= len(voters)/2 {
		w.fail("after a power loss now, only %d of %d voters would have what is committed below offset %d",
			have, len(voters), c.committedEnd())
	}
}
