package sim

import (
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"runtime/debug"
	"strings"

	"github.com/google/uuid"

	"kstorage/features"
	"kstorage/internal/base/kafkaid"
	"kstorage/internal/kraft/controller"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/storage/raftlog"
	"kstorage/internal/testing/crashdisk"
)

// world is one run.
type world struct {
	scenario *scenario
	random   *rand.Rand // the only source of randomness; the order of its draws defines a seed's run
	now      micros     // the time of the current event; never decreases
	queue    queue
	machines []*machine
	brokers  []*machine // those that are Kafka brokers
	network  *network
	history  *history
	check    *checker
	evidence map[*process]evidence // the last reported crash, for each leader
	tamper   tamper
	trace    trace

	// The settings of the cluster. build draws them, and only slowDisks changes later: heal clears it.
	static           bool // kraft.version 0 at first
	initialVoters    []raft.Voter
	bootstrapServers []raft.Endpoint
	fetchMaxBytes    int32
	snapshotMaxBytes int32
	retentionBytes   int64
	minRetention     micros
	maxBatchRecords  int
	logConfig        raftlog.Config
	slowDisks        bool
	quick            bool // short timeouts

	faulting     bool   // true from the start until heal
	writes       int64  // the number of the last write; each has its own
	healed       micros // when the faults ended; 0 before
	writesBefore int64  // the last write before that
	healthySince micros // since when the cluster is healthy in healthyEpoch; 0: it is not
	healthyEpoch raft.Epoch
	events       int // the number of events so far
	counts       counts
	lastChange   micros // when a tool or a node last asked to add or remove a voter
	finished     bool   // the cluster has been healthy for stablePeriod

	verbose bool
	log     io.Writer
}

// result is the result of a run.
type result struct {
	events    int
	trace     trace
	counts    counts
	violation string // "": none
}

// counts counts what happened in a run, so that a test can check that the scenarios reach what they are for.
type counts struct {
	steps, acked, leaders                          int
	restarts, diskErrors                           int
	truncations, resets, snapshots, prefixes       int
	voterChanges, upgrades, idsLearned, rejected   int
	excluded                                       int
	lostDisks, refused                             int
	snapshotsDeleted, purges, levelChanges, splits int
	registrations, expiries, shutdowns             int
	earlyFencings                                  int
	created, deleted, reassigned                   int
	isrChanges, producerIDs, elections             int
	reassignments, requestedElections              int
	directoryAssignments, kraftUpgrades            int
	eligibleElections, uncleanElections            int
}

// violation is the panic value that ends a run.
type violation string

// run makes one run. If log is not nil, it gets a line for everything that happens.
func run(s *scenario, seed uint64, t tamper, log io.Writer) (r result) {
	w := &world{
		scenario: s, random: rand.New(rand.NewPCG(seed, 1)), tamper: t, evidence: map[*process]evidence{},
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
		r.events = w.events
		r.trace = w.trace
		r.counts = w.counts
		if r.violation != "" {
			w.logf("VIOLATION: %s", r.violation)
		}
	}()
	w.check = newChecker(w)
	w.history = newHistory(w)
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

var (
	newestLevels = []features.MetadataVersion{features.BaseOfKIP1262, features.KIP1262}
	kafkaLevels  = []features.MetadataVersion{
		features.FirstWith(features.MetadataVersion.SupportsDirectoryAssignment), features.BaseOfKIP1262,
	}
)

// Read makes the world a source of random bytes.
func (w *world) Read(b []byte) (int, error) {
	for i := range b {
		b[i] = byte(w.intN(256))
	}
	return len(b), nil
}

func (w *world) newClusterID() string { return kafkaid.String(w.newID()) }

// build creates the cluster and starts it.
func (w *world) build() {
	s := w.scenario
	voters := pick(w, s.voters)
	observers := w.intN(s.observers + 1)
	w.static = w.chance(s.static)
	level := pick(w, newestLevels)
	if s.brokers > 0 {
		level = pick(w, kafkaLevels)
	}
	w.minRetention = pick(w, []micros{0, second, 4 * second})
	w.maxBatchRecords = pick(w, []int{2, 3, 10_000})
	w.fetchMaxBytes = pick(w, []int32{1, 300, 1 << 20})
	w.snapshotMaxBytes = pick(w, []int32{150, 600, 1 << 20})
	if s.brokers > 0 { // small responses could not keep up with them
		w.fetchMaxBytes = max(w.fetchMaxBytes, 1000)
		w.snapshotMaxBytes = max(w.snapshotMaxBytes, 2000)
	}
	w.retentionBytes = pick(w, []int64{1, 4000})
	w.logConfig = raftlog.Config{
		SegmentBytes:  int64(pick(w, []int{400, 3000, 1 << 30})),
		SegmentMillis: pick(w, []int64{2000, 1 << 40}),
	}
	w.slowDisks = w.chance(s.slowDisks)
	w.quick = w.chance(s.quick)
	w.network = newNetwork(w, voters+observers+s.brokers)
	w.network.delay = pick(w, []micros{200, millisecond, 5 * millisecond, 30 * millisecond})
	clusterID := ""
	if s.lostDisks > 0 {
		level = features.KIP1262 // so that they learn the id
	} else if !level.SupportsClusterID() || w.chance(0.5) {
		clusterID = w.newClusterID()
	}
	for i := range voters + observers + s.brokers {
		m := &machine{
			w:          w,
			index:      i,
			id:         raft.NodeID(i + 1),
			voter:      i < voters,
			controller: i < voters || (!w.static && w.chance(0.7)),
			old:        w.chance(0.05) && s.lostDisks == 0, // it has no pre-votes to grant
			formatted:  i >= voters || !w.chance(s.unformatted),
			clusterID:  clusterID,
			level:      level,
			endpoint:   raft.Endpoint{Listener: "CONTROLLER", Host: fmt.Sprintf("node%d", i+1), Port: 9093},
		}
		if i >= voters+observers {
			m.controller = false
			m.kafka = true
			w.brokers = append(w.brokers, m)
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
				v.Key.DirectoryID = uuid.Nil
				v.MaxKRaftVersion = 0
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
		w.network.loss = s.loss
		w.network.duplicates = s.loss
		w.network.spikes = s.loss / 3
		w.network.corruption = s.loss
	}
	if s.prepare != nil {
		s.prepare(w)
	}
	w.write()
	w.faulting = true
	for _, f := range s.faults {
		w.inject(f)
	}
	w.at(s.faultsUntil+w.micros(2*second), w.heal)
}

// mix formats the voters in different ways. A majority of them can bootstrap a cluster together: they have the same
// cluster id, or none. Kafka nodes are among those only where the majority has an id, because they bootstrap a cluster
// without asking the others.
func (w *world) mix(voters []*machine) {
	majority := len(voters)/2 + 1
	id := ""
	kafka := 0
	if w.chance(0.5) {
		id = w.newClusterID()
		kafka = w.intN(majority + 1)
	}
	w.random.Shuffle(len(voters), func(i, j int) { voters[i], voters[j] = voters[j], voters[i] })
	for i, m := range voters {
		m.clusterID = id
		m.level = features.KIP1262
		m.old = m.old && kafka == 0 // without pre-votes, a voter that cannot read the log starts elections forever
		switch {
		case i < kafka:
			m.kafka = true
			m.level = features.BaseOfKIP1262
		case i >= majority:
			m.clusterID = pick(w, []string{"", id, w.newClusterID()})
		}
		if m.clusterID != "" && w.chance(0.7) {
			m.level = features.BaseOfKIP1262
		}
	}
}

// refusedBy reports whether the leader refuses a machine permanently: it has another cluster id, or can't read the log.
func (m *machine) refusedBy(leader *process) bool {
	id := leader.machine.clusterID
	otherCluster := m.clusterID != "" && id != "" && m.clusterID != id
	return otherCluster || (m.kafka && !leader.metadata.view.KafkaCanRead())
}

// checkExcluded checks that the voters which have stopped permanently are a minority.
func (w *world) checkExcluded() {
	n := 0
	for _, m := range w.machines {
		if m.excluded && m.voter {
			n++
		}
	}
	if n > (len(w.initialVoters)-1)/2 {
		w.fail("%d of %d voters have stopped permanently", n, len(w.initialVoters))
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
		m.slow.fsync = 0
		if m.process == nil {
			w.after(w.micros(second), m.start)
		}
	}
	w.writesBefore = w.writes
	w.watch()
}

// healTimeout is how long a healed cluster may take: a few elections, each with its fetch timeout.
const healTimeout = 60 * second

// stablePeriod is how long the cluster must be healthy in one epoch: longer than the timers that could still disturb
// it.
const stablePeriod = 2500 * millisecond

// watch checks whether the cluster is healthy again.
func (w *world) watch() {
	leader, missing := w.missing()
	switch {
	case missing != "":
		w.healthySince = 0
	case w.healthySince == 0 || w.healthyEpoch != leader.status.Epoch:
		w.healthySince = w.now
		w.healthyEpoch = leader.status.Epoch
	case w.now > w.healthySince+stablePeriod:
		w.finished = true
		return
	}
	if w.now > w.lastFaultEnd()+healTimeout {
		w.fail("the cluster is not healthy %d s after the faults: %s %s", healTimeout/second, missing, w.overview())
	}
	w.after(100*millisecond, w.watch)
}

// lastFaultEnd returns when the faults have ended, also the slow fsyncs that the disks had queued by then.
func (w *world) lastFaultEnd() micros {
	end := w.healed
	for _, m := range w.machines {
		end = max(end, m.slow.busyTo)
	}
	return end
}

// missing returns the leader, and what keeps the cluster from being healthy, or "".
func (w *world) missing() (leader *process, missing string) {
	for _, m := range w.machines {
		if m.excluded {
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
	offset := w.history.progress
	image := w.history.loader.Image()
	if offset == 0 {
		return nil, "no write is acknowledged"
	}
	for _, m := range w.machines {
		p := m.process
		switch {
		case m.excluded || m.refusedBy(leader), m.refused && m.away():
		case p.status.Epoch != leader.status.Epoch || p.status.LeaderID != leader.machine.id:
			return nil, fmt.Sprintf("%s does not follow %s", p, leader)
		case p.metadata.view.Image.Offset < offset:
			return nil, fmt.Sprintf("%s has not applied offset %d", p, offset)
		case image.ClusterID() != "" && image.ClusterID() != m.clusterID:
			return nil, fmt.Sprintf("%s has not learned the cluster id", p)
		case !p.metadata.view.Loaded:
			return nil, fmt.Sprintf("%s has never been ready", p)
		case m.autoJoin && leader.status.KRaftVersion > 0 && !p.status.IsVoter:
			return nil, fmt.Sprintf("%s has not joined", p)
		}
	}
	if pending := controller.PendingDowngrade(image); pending != nil && image.ClusterID() == "" {
		return nil, fmt.Sprintf("nodes %v have not finished the downgrade", pending)
	}
	return leader, w.unavailable(image)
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
				p.metadata.view.Image.Offset, s.KRaftVersion, keys(s.Voters))
		} else {
			fmt.Fprintf(&b, "\n  %v is down", m.directory.key)
		}
	}
	return b.String()
}

// checkEnd makes the expensive checks.
func (w *world) checkEnd() {
	c := w.check
	for _, m := range w.machines {
		p := m.process
		if p == nil || (m.refused && m.away()) { // it is excluded, or has lost its disk
			continue
		}
		w.history.compare(p, p.metadata.view.Image)
		if v := &p.metadata.view; v.CaughtUp && v.KafkaCanRead() {
			w.history.checkFiles(p, v)
		}
		for _, c := range p.serving {
			if w.now > c.receivedAt+10*second {
				w.fail("%s has not responded to a %T in %d s", p, c.request, (w.now-c.receivedAt)/second)
			}
		}
		refused := m.refusedBy(w.leader()) // so it never learns that its uncommitted batches have diverged
		for _, b := range p.directory.batches {
			if have, ok := chainAt(c.committed, b.end()); ok && have != b.chain && !refused {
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
			before, ok := p.directory.chainAt(in.BaseOffset)
			unknown := b == nil && in.LastOffset >= p.directory.start
			if unknown || (ok && makeBatch(before, in).chain != b.chain) {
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
