package guards

import (
	"errors"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/format"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/tools/autoformat"
)

const (
	// bootTimeout outlasts an old session, and the watch of a node that seems to be up.
	bootTimeout = sessionTime + 5*time.Second
	// healthyBootTime is how long a node of a new cluster may wait.
	healthyBootTime = 8 * time.Second
	maxFixes        = 20
)

// refusal is the no of a command on a node.
type refusal struct {
	node *node
	text string // all that the command has printed about it
}

func textOf(err error) string {
	var lines []string
	for _, e := range problem.All(err) {
		if p, ok := errors.AsType[*problem.Problem](e); ok {
			lines = append(lines, p.What, "  where: "+p.Where, "  fix: "+p.Fix)
		} else {
			lines = append(lines, e.Error())
		}
	}
	return strings.Join(lines, "\n")
}

// askBoot boots the nodes that are stopped. In a healthy cluster, all of them are.
func (w *world) askBoot(healthy bool) {
	if healthy {
		limit := time.Duration(0) // a formatted node needs no other node
		if w.clusterID == "" {
			limit = healthyBootTime
		}
		w.cutPower()
		start := time.Now()
		if refusals := w.bootStoppedNodes(); refusals != nil {
			w.fail("%v of a healthy cluster is refused: %s", refusals[0].node, refusals[0].text)
		}
		if took := time.Since(start); took > limit {
			w.fail("a healthy cluster waits for %v", took)
		}
	}
	w.repair()
}

// repair is the operator who boots the nodes, and follows the printed fixes, until the whole cluster runs.
func (w *world) repair() {
	stalled := false
	for range maxFixes {
		before := len(w.runningNodes())
		w.bootSomeFirst()
		refusals := w.bootStoppedNodes()
		w.pass(4 * tickTime)
		switch {
		case w.ended:
			return
		case refusals == nil && w.repairNodes():
		case refusals == nil && w.replaceCorruptLogs():
		case refusals == nil && w.recoverLostMajority(): // nodes have joined in the last seconds of a leader
		case refusals == nil:
			w.checkRunning()
			return
		case len(w.runningNodes()) > before, w.followFix(refusals):
			stalled = false
		case stalled: // "to wait longer" was the last way out
			w.fail("no printed fix helps %v: %s", refusals[0].node, refusals[0].text)
		default:
			stalled = true
		}
	}
	w.fail("the printed fixes lead in a circle")
}

// boot is one run of format --auto, and of the server if it says yes.
type boot struct {
	node    *node
	options autoformat.Options
	twinUp  bool // another machine with its id was up when it began
	called  bool // a node of the cluster was calling one of the initial voters when it began
}

func (w *world) bootStoppedNodes() []refusal {
	return w.bootNodes(w.stoppedNodes()...)
}

func (w *world) stoppedNodes() []*node {
	return w.nodesWhere(func(n *node) bool { return n.power == stopped && !w.ended })
}

// bootSomeFirst boots brokers one after the other, so that a later one meets the state that the earlier ones have left.
func (w *world) bootSomeFirst() {
	for _, n := range w.stoppedNodes() {
		if n.broker && !n.extra && !n.wasRefused && w.commits() && oneIn(w.random, 3) {
			w.bootNodes(n)
			w.pass(4 * tickTime)
		}
	}
}

// bootNodes runs the boot line on some nodes at once, and returns the refusals.
func (w *world) bootNodes(nodes ...*node) (refusals []refusal) {
	var boots sync.WaitGroup
	var all []boot
	for _, n := range nodes {
		all = append(all, w.prepareBoot(n))
	}
	for _, b := range all {
		boots.Go(func() {
			result, err := autoformat.Run(w.ctx, b.options)
			w.mu.Lock()
			defer w.mu.Unlock()
			w.readTopicIDs(b.node)
			if err != nil {
				w.logf("%v: format --auto says no: %s", b.node, textOf(err))
				w.count("format --auto: no")
				b.node.wasRefused = true
				refusals = append(refusals, refusal{b.node, textOf(err)})
				w.checkNothingFormatted(b.node)
				w.checkNeeded(b.node, textOf(err))
				return
			}
			w.logf("%v: format --auto says yes: %s %q", b.node, result.Outcome, result.Warnings)
			w.count("format --auto: " + string(result.Outcome))
			w.finishBoot(b, result)
		})
	}
	w.outside(boots.Wait)
	slices.SortFunc(refusals, func(a, b refusal) int { return strings.Compare(a.node.host, b.node.host) })
	return refusals
}

// lockedRandom is a random source for several goroutines.
type lockedRandom struct {
	mu     sync.Mutex
	source *rand.ChaCha8
}

func (r *lockedRandom) Read(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.source.Read(p)
}

func (w *world) prepareBoot(n *node) boot {
	w.writeFiles(n)
	in := w.properties(n)
	options, err := format.ParseOptions(format.Input(in))
	must(err)
	options.Random = &lockedRandom{source: w.randomBytes()}
	options.LocalHostName = func() string { return n.host }
	if n.givenClusterID != "" {
		options.ClusterID = new(n.givenClusterID)
		options.ClusterIDFrom = "--cluster-id"
	}
	return boot{
		node: n,
		options: autoformat.Options{
			Config: w.config(n), Format: options, Timeout: bootTimeout,
			AcceptLostReplicas: n.acceptsLoss, WriteTopicIDs: n.writesTopicIDs,
			Log: slog.New(slog.DiscardHandler), Waits: func(*problem.Problem) {},
			Dial: w.dialer(n), Listen: w.binder(n), Root: w.systemFiles(n),
		},
		twinUp: w.hasLiveTwin(n),
		called: slices.ContainsFunc(append(w.contactsOf(n), n), w.isCalled),
	}
}

func (w *world) hasLiveTwin(n *node) bool {
	twins := w.nodesWhere(func(other *node) bool { return other != n && other.id == n.id && other.isCurrent() })
	return twins != nil
}

// isCalled reports whether calls arrive at a node all the time.
func (w *world) isCalled(n *node) bool {
	return slices.ContainsFunc(w.nodes, func(from *node) bool {
		return from != n && w.callOf(from, n) != nil && len(w.silentContacts(from)) == 0
	})
}

func (w *world) checkNothingFormatted(n *node) {
	if formatted := w.readFormatted(n); formatted != nil {
		w.fail("%v is refused, but %v is formatted", n, formatted)
	}
}

// checkNeeded checks that a node with whole disks is refused only if its server would stop, and that the fix is then
// for that cause.
func (w *world) checkNeeded(n *node, text string) {
	switch {
	case !n.hasWholeDisks():
	case !n.metadata().fault.needsOneCommand():
		w.fail("%v has whole disks, but is refused: %s", n, text)
	case strings.Contains(text, "lost replicas"), strings.Contains(text, "--accept-lost-replicas"):
		w.fail("%v has only a faulty file, but its refusal speaks of a loss: %s", n, text)
	}
}

// finishBoot checks a yes, and starts the server.
func (w *world) finishBoot(b boot, result autoformat.Result) {
	n := b.node
	hadDataDisk := slices.ContainsFunc(n.logDirs, func(dir string) bool { return n.volumes[dir].clusterID != "" })
	for _, dir := range w.readFormatted(n) {
		if n.unmounted[dir] != nil {
			w.formattedOverVolume(n, dir, hadDataDisk)
		}
	}
	if !n.isFormatted() {
		w.fail("%v gets a yes, but is not formatted", n)
		return
	}
	if w.clusterID == "" {
		w.clusterID = n.clusterID()
	}
	switch {
	case n.clusterID() != w.clusterID:
		w.secondCluster(b)
	case w.node(n.id) != n:
		w.secondMachine(b, result)
	case w.kafka39 && n.controller && !n.broker && n.log() == nil && n.metadata().hasRun:
		w.endWith(deletedLog)
	case n.controller && n.metadata().corrupt:
		w.logf("%v: the server does not start on a corrupt log", n)
		n.power = dead
	default:
		n.repairFileAtStart()
		w.startNode(n)
	}
}

// formattedOverVolume judges a formatted mount point. With hadDataDisk, another directory of log.dirs was formatted.
func (w *world) formattedOverVolume(n *node, dir string, hadDataDisk bool) {
	if slices.Contains(n.fstab, dir) {
		w.fail("%v is formatted in %s, where the volume of /etc/fstab is not mounted", n, dir)
	}
	if hadDataDisk && w.hasOnlyReplica(n.unmounted[dir]) {
		w.fail("%v is formatted in %s, where a volume with the only replica of a partition is not mounted", n, dir)
	}
	w.excuse(notInFstab)
	delete(n.unmounted, dir)
}

func (w *world) secondCluster(b boot) {
	switch {
	case w.static && len(b.node.list) == 1:
		w.endWith(loneStatic)
	case b.called:
		w.fail("%v bootstraps a second cluster, although a node of the first one calls", b.node)
	default:
		w.endWith(unheardCluster)
	}
}

// secondMachine judges the yes for a machine with a copied id. The machine is then taken away.
func (w *world) secondMachine(b boot, result autoformat.Result) {
	defer w.removeNode(b.node)
	switch {
	case !b.twinUp || !w.hasLiveTwin(b.node):
	case !w.network.faults[kmsg.DescribeQuorum].refuses:
		w.fail("%v is formatted while another machine with its id is up", b.node)
	case len(result.Warnings) == 0:
		w.fail("%v could not check its id, and does not warn", b.node)
	default:
		w.excuse(unseenTwin)
	}
}

// checkRunning checks that a cluster whose nodes all run has a leader, and one for each partition.
func (w *world) checkRunning() {
	w.pass(settleTime)
	leaders := w.leaderships()
	if len(leaders) != 1 || !leaders[0].hasCommittedAll() {
		w.fail("all nodes run, but the quorum has %d leaders, or does not commit", len(leaders))
		return
	}
	if w.offlinePartition() != "" { // status --partitions points to elect
		(&planRun{world: w, connection: "--config server.properties"}).follow()
		w.pass(4 * tickTime)
	}
	if name := w.offlinePartition(); name != "" {
		w.fail("all nodes run, but %s has no leader", name)
	}
	for p := range w.committedPartitions() {
		if w.inSync(p) != w.assignedReplicas(p) {
			w.fail("all nodes run, but %s has the ISR %v of %v", p.name, p.ISR.IDs(), p.Replicas.IDs())
		}
	}
	w.count("running at the end")
}

// offlinePartition returns the name of a partition without a leader, or "".
func (w *world) offlinePartition() string {
	for p := range w.committedPartitions() {
		if p.Leader == metadata.NoLeader {
			return p.name
		}
	}
	return ""
}
