package guards

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/google/uuid"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/tools/recovery"
)

const (
	tickTime    = 500 * time.Millisecond // an idle node fetches this often
	sessionTime = 9 * time.Second        // broker.session.timeout.ms
	settleTime  = sessionTime + 6*tickTime

	firstClusterID = "MkU3OEVBNTcwNTJENDM2Qg"
)

// world is the model cluster of one case. The operator's goroutine holds mu, except while it waits or runs a command.
type world struct {
	shape
	hasty  bool // see question
	mu     sync.Mutex
	ctx    context.Context // ends with the case
	tasks  sync.WaitGroup
	random *rand.Rand
	root   string // the real directory that has the nodes' files
	start  time.Time

	nodes   []*node
	network network
	newer   newerKafka

	clusterID    string       // "": there is no cluster yet
	committed    *metadataLog // the acknowledged metadata
	followersLag bool         // no follower of a partition keeps up with its leader
	recoveredBy  *node        // the last node on which recover has written its file

	// These have names of partitions.
	lossAccepted map[string]bool // a message has said that they lose records, and the operator has accepted that
	elected      map[string]bool // the next leader comes from printed advice
	outdated     map[string]bool // a recovery has lost an acknowledged change of their ISR or leader

	tieredID uuid.UUID           // of tieredTopic, if the shape is tiered; a later topic of that name is not
	uploads  map[string]*message // the remote segments of its partitions

	advice *advice               // nil between two steps
	copies map[string][]*message // the logs that the operator has saved after a warning, by partition

	// These are printed, and not yet taken.
	recoverySteps  []recovery.Step
	awaitElections []*node // the voters whose steps wait for the elections that they have printed

	partitions map[*metadata.Image][]partition // a cache

	outcome
}

// outcome is the result of a case. The first failure or final excuse ends the case.
type outcome struct {
	trace   []string
	failure string
	ended   bool
	counts  map[string]int // of verdicts, fixes and excuses
}

// runCase runs a scenario. The caller is in a bubble of synctest, and root is an empty directory.
func runCase(s scenario, random *rand.Rand, root string) outcome {
	ctx, cancel := context.WithCancel(context.Background())
	w := &world{
		shape: s.shape, hasty: s.question.hasty, ctx: ctx, random: random, root: root, start: time.Now(),
		network: newNetwork(), outcome: outcome{counts: map[string]int{}},
		lossAccepted: map[string]bool{}, elected: map[string]bool{}, outdated: map[string]bool{},
		partitions: map[*metadata.Image][]partition{}, copies: map[string][]*message{},
		uploads: map[string]*message{},
	}
	w.mu.Lock()
	w.tasks.Go(w.runClock)
	w.play(s)
	w.ended = true
	w.mu.Unlock()
	cancel()
	w.tasks.Wait()
	return w.outcome
}

func (w *world) play(s scenario) {
	for _, id := range s.shape.nodeIDs() {
		w.addNode(id, hostOf(id))
	}
	if s.question.kind != askBootstrap {
		w.createCluster()
	}
	for _, a := range s.accidents {
		w.logf("accident: %+v", a)
		w.apply(a)
		if a.settles {
			w.pass(settleTime)
		}
	}
	healthy := len(s.accidents) == 0
	switch s.question.kind {
	case askBootstrap:
		// With eligible leader replicas, a new cluster takes the controller's value, so a stricter broker must wait.
		filesDiffer := s.shape.strictBroker != 0 && s.shape.minISRFrom == inFiles && s.shape.minISR > 1
		mayWait := s.shape.elr && filesDiffer
		w.askBoot(healthy && !mayWait)
	case askBoot:
		w.askBoot(healthy)
	case askRestart:
		w.askBoot(true)
	case askCanStop:
		w.askCanStop(s.question, healthy)
	case askHealth:
		w.askHealth(s.question, healthy)
	case askElect:
		w.askElect(s.question)
	case askRecover:
		w.askRecover(s.question)
	}
}

func (w *world) runClock() {
	wire.Sleep(w.ctx, 7*time.Millisecond) // so that no tick shares its instant with a timer of the shipping code
	for wire.Sleep(w.ctx, tickTime) {
		w.mu.Lock()
		if !w.ended {
			w.tick()
		}
		w.mu.Unlock()
	}
}

func (w *world) tick() {
	w.endLeaderships()
	w.holdElections()
	w.chooseContacts()
	w.fetch()
	for _, l := range w.leaderships() {
		w.serveNodes(l)
	}
	w.fetch()
	for _, l := range w.leaderships() {
		w.runPartitions(l)
	}
	w.fetch()
	w.callListeners()
}

// outside runs work while the cluster goes on.
func (w *world) outside(work func()) {
	w.mu.Unlock()
	defer w.mu.Lock()
	work()
}

func (w *world) pass(d time.Duration) {
	if !w.ended {
		w.outside(func() { wire.Sleep(w.ctx, d) })
	}
}

func (w *world) now() raft.Millis { return raft.Millis(time.Since(w.start).Milliseconds()) }

func (w *world) wallMillis(t raft.Millis) int64 { return w.start.UnixMilli() + int64(t) }

func (w *world) logf(format string, args ...any) {
	if !w.ended {
		text := strings.ReplaceAll(fmt.Sprintf(format, args...), w.root, "")
		w.trace = append(w.trace, fmt.Sprintf("%6.1fs %s", time.Since(w.start).Seconds(), text))
	}
}

func (w *world) count(event string) {
	if !w.ended {
		w.counts[event]++
	}
}

func (w *world) fail(format string, args ...any) {
	if !w.ended {
		w.failure = fmt.Sprintf(format, args...)
		w.ended = true
	}
}

// must stops at an error of the model itself.
func must(err error) {
	if err != nil {
		panic(err)
	}
}

// randomBytes returns a random source of its own, for another goroutine.
func (w *world) randomBytes() *rand.ChaCha8 {
	var seed [32]byte
	for i := range seed {
		seed[i] = byte(w.random.Uint32())
	}
	return rand.NewChaCha8(seed)
}

func (w *world) newID() (id uuid.UUID) {
	for i := range id {
		id[i] = byte(w.random.Uint32())
	}
	id[0] = 0x42 // neither a reserved id, nor one that begins with a dash
	return id
}

// addNode adds a machine with empty disks.
func (w *world) addNode(id int32, host string) *node {
	n := &node{id: id, host: host, volumes: map[string]*volume{}, unmounted: map[string]*volume{}}
	n.controller = id < firstBroker
	n.broker = id >= firstBroker || (w.combined && int(id) <= w.voters)
	n.list = w.fullList()
	n.logDirs = []string{"data0"}
	if n.broker && w.dataDisks == 2 {
		n.logDirs = append(n.logDirs, "data1")
	}
	if n.broker && w.separateMetadata {
		n.metadataDir = "metadata"
	}
	for _, dir := range n.directories() {
		n.volumes[dir] = newVolume()
	}
	n.fstab = slices.Clone(n.directories())
	w.nodes = append(w.nodes, n)
	return n
}

func (w *world) removeNode(n *node) {
	w.stopNode(n, false)
	w.nodes = w.nodesWhere(func(other *node) bool { return other != n })
}

func (w *world) fullList() []int32 { return w.nodeIDs()[:w.voters] }

// node returns the first machine with an id, or nil.
func (w *world) node(id int32) *node {
	i := slices.IndexFunc(w.nodes, func(n *node) bool { return n.id == id })
	if i < 0 {
		return nil
	}
	return w.nodes[i]
}

func (w *world) nodesWhere(matches func(*node) bool) (nodes []*node) {
	for _, n := range w.nodes {
		if matches(n) {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

func (w *world) runningNodes() []*node {
	return w.nodesWhere(func(n *node) bool { return n.power == running })
}

func (w *world) controllers() []*node {
	return w.nodesWhere(func(n *node) bool { return n.controller && !n.extra })
}

// createCluster formats and starts all nodes, and creates the topics.
func (w *world) createCluster() {
	w.clusterID = firstClusterID
	var voters []raft.Voter
	for _, n := range w.nodes {
		w.formatByHand(n)
		if n.controller && !w.static {
			voters = append(voters, n.voter())
		}
	}
	for _, n := range w.nodes {
		if n.controller {
			n.metadata().log = emptyLog(voters)
		}
		w.startNode(n)
	}
	w.pass(4 * tickTime)
	w.createTopics(w.leaderships()[0])
	w.pass(4 * tickTime)
}

// formatByHand is format --cluster-id --ignore-formatted, which has no guards.
func (w *world) formatByHand(n *node) {
	for _, dir := range n.directories() {
		v := n.volumes[dir]
		if v.clusterID == "" {
			v.clusterID = w.clusterID
			v.directoryID = w.newID()
			v.written = false
		}
	}
}

func (w *world) startNode(n *node) {
	own := n.metadata()
	if own.log == nil || own.corrupt { // a broker drops a corrupt log
		own.log = emptyLog(nil)
		own.corrupt = false
		own.fault = noFault
	}
	for _, dir := range n.directories() {
		w.renameStrays(n, n.volumes[dir])
		n.volumes[dir].hasRun = true
		n.volumes[dir].cleared = false
		n.volumes[dir].emptied = nil
		n.volumes[dir].written = false
	}
	n.power = running
	n.process = process{incarnation: w.newID(), applied: &own.log.start, brokerEpoch: noBrokerEpoch}
	n.staticVoters = staticVoters(n.list)
	n.acceptsLoss = false
	n.writesTopicIDs = false
}

// stopNode ends a node's process. With clean set, a broker first hands over its partitions.
func (w *world) stopNode(n *node, clean bool) {
	if n.power != running {
		return
	}
	w.logf("%v stops", n)
	cleanEpoch := int64(noBrokerEpoch)
	if clean && n.serves && n.leader != nil {
		w.shutDown(n.leader, n)
		w.fetch()
		cleanEpoch = n.brokerEpoch
	}
	n.wasWorking = n.serves || (!n.broker && n.log().end() > 0)
	if !clean && n.serves {
		w.writeInFlight(n)
	}
	for _, dir := range n.directories() {
		if n.serves {
			n.volumes[dir].checkpointAtStop(clean)
		}
		for _, r := range n.volumes[dir].replicas {
			r.ledEpoch = noEpoch
		}
		n.volumes[dir].cleanEpoch = cleanEpoch
		n.volumes[dir].locked = !clean
		n.volumes[dir].written = false
	}
	if n.leads() {
		w.resign(n.leader)
	}
	n.power = stopped
	n.process = process{}
	w.closeConnections(n)
}
