package guards

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/tools/election"
)

// planRun is the operator at one kstorage elect, which the steps may ask to run again.
type planRun struct {
	*world
	connection string
	lost       string // the list of --lost-disks
	plan       election.Plan
	steps      []election.Step
	warnings   []string

	changed bool // the operator has changed something in the cluster
	again   bool
}

// printedPlan returns the first such command in a text, or nil.
func (w *world) printedPlan(text string) *planRun {
	commands := printedCommands(text, "kstorage elect")
	if commands == nil {
		return nil
	}
	return &planRun{world: w, connection: commands[0].connection(), lost: commands[0].value("--lost-disks")}
}

// run is the command without --confirm. It reports whether there is a plan.
func (r *planRun) run() bool {
	result, steps, err := r.runElect(strings.Fields(r.connection+" --lost-disks "+r.lost), neverKilled)
	if err != nil && r.followStatusFix(textOf(err)) {
		r.changed = true
		return r.run()
	}
	if err != nil {
		r.checkAddresses()
		return false
	}
	r.plan = result.Plan
	r.steps = steps
	r.warnings = result.Risks
	for _, d := range r.plan {
		r.logf("with --lost-disks %q, the plan for %s-%d is: %s %d %v", r.lost, d.Topic, d.Partition, d.Action, d.Leader,
			d.Brokers)
		r.count(fmt.Sprint("plan: ", d.Action))
	}
	return true
}

// checkAddresses checks that the command names a broker that serves, if one with records does.
func (r *planRun) checkAddresses() {
	asked := r.bootstrapOf(strings.Fields(r.connection))
	if asked.controllers {
		return
	}
	serving := r.nodesWhere(func(n *node) bool { return n.serves && !n.extra })
	isNamed := func(n *node) bool { return slices.Contains(asked.addresses, n.address(brokerPort)) }
	if slices.ContainsFunc(serving, r.hasRecords) && !slices.ContainsFunc(serving, isNamed) {
		r.fail("the printed command asks %v, but only %v serve", asked.addresses, serving)
	}
}

// followStatusFix follows the fix of a status that has not seen the partitions.
func (w *world) followStatusFix(text string) bool {
	switch {
	case strings.Contains(text, "check the host name") && w.repairNetwork():
		return true
	case strings.Contains(text, "permission") || strings.Contains(text, " ACL"):
		return w.grantPermissions(nil)
	case strings.Contains(text, "may hang"): // only if all nodes do: the command must get past a single one
		return w.endFaults(func(f requestFault) bool { return !f.refuses && f.only == nil })
	}
	return false
}

// follow runs the command and takes its steps, as often as they say. It reports whether the operator has done anything.
func (r *planRun) follow() bool {
	for range maxFixes {
		if r.ended || !r.run() {
			return r.changed
		}
		r.again = false
		r.takeAll(r.steps)
		if !r.again {
			return r.changed
		}
	}
	r.fail("the steps of elect lead in a circle")
	return false
}

var printedBrokers = regexp.MustCompile(`brokers? (\d+(?:,\d+)*)`)

// brokersIn returns the first list of brokers in a text.
func (w *world) brokersIn(text string) (nodes []*node) {
	for _, id := range printedIDs(printedBrokers, printedBrokers.FindString(text)) {
		nodes = append(nodes, w.node(id))
	}
	return nodes
}

func (r *planRun) takeAll(steps []election.Step) {
	for i, step := range steps {
		r.take(step)
		if !strings.Contains(step.Text, "run this instead of the other steps") {
			continue
		}
		if strings.Contains(step.Text, "If it has its replicas") && !r.haveReplicas(r.brokersIn(step.Text)) {
			step = steps[i+1]
		}
		r.lost = r.printedPlan(step.Command).lost
		r.again = true
		return
	}
}

// haveReplicas reports whether brokers have records of each of their partitions.
func (w *world) haveReplicas(brokers []*node) bool {
	for p := range w.committedPartitions() {
		if slices.ContainsFunc(brokers, func(n *node) bool { return p.Replicas.Contains(n.id) && !n.keepsRecords(p) }) {
			return false
		}
	}
	return true
}

func (r *planRun) take(step election.Step) {
	r.logf("step of the plan: %s %s", step.Text, step.Command)
	defer r.beginStep(advice{step.Text + "\n" + strings.Join(r.warnings, "\n"), r.plan})()
	begins := func(words string) bool { return strings.HasPrefix(step.Text, words) }
	switch {
	case begins("Stop broker"):
		r.countConflict(step.Text)
		r.stop(step.Text)
	case begins("Wait until"):
		r.wait(r.brokersIn(step.Text))
	case begins("Elect broker"):
		r.giveUpUnreadTiered(step.Text)
		r.elect(step.Command)
	case begins("Start broker"):
		r.start(r.brokersIn(step.Text))
	case begins("If format --auto keeps these brokers waiting for each other"):
		r.copyBetweenHeldBrokers()
	case begins("Only if all data disks"):
		r.declareLost(r.brokersIn(step.Text), step.Command)
	case begins("Do not elect"):
		r.readAgain()
	case begins("No replica of"): // the operator boots all nodes in the end
		r.rebuildLost(step.Text)
	default:
		r.fail("the operator does not understand the step %q", step.Text)
	}
}

// countConflict notes a stop of a broker whose log is the only best one of some partition.
func (r *planRun) countConflict(text string) {
	for _, d := range r.plan {
		ends := map[int32]int64{}
		for _, replica := range d.Replicas {
			if replica.Log != nil {
				ends[replica.Broker] = replica.Log.EndOffset
			}
		}
		var longestStopped int64
		for _, n := range r.brokersIn(text) {
			longestStopped = max(longestStopped, ends[n.id])
			delete(ends, n.id)
		}
		isAsLong := func(end int64) bool { return end >= longestStopped }
		if longestStopped > 0 && !slices.ContainsFunc(slices.Collect(maps.Values(ends)), isAsLong) {
			r.count("a stop takes a best log away")
		}
	}
}

// stop checks that the step has named each partition that goes offline.
func (r *planRun) stop(text string) {
	isOffline := func(p partition) bool { return r.inSync(p) == 0 }
	online := slices.DeleteFunc(slices.Collect(r.committedPartitions()), isOffline)
	for _, n := range r.brokersIn(text) {
		r.stopNode(n, true)
		if strings.Contains(text, "stop only the broker role") {
			r.startNode(n)
			n.onlyController = true
		}
	}
	r.pass(settleTime)
	for p := range r.committedPartitions() {
		wasOnline := slices.ContainsFunc(online, func(before partition) bool { return before.name == p.name })
		if wasOnline && p.Leader == metadata.NoLeader && !strings.Contains(text, p.name) {
			r.fail("the stop takes %s offline, but the step does not say so", p.name)
		}
	}
	r.changed = true
}

// wait also looks into the log of a broker that stays fenced.
func (r *planRun) wait(brokers []*node) {
	r.repairEach(brokers)
	r.pass(settleTime)
	r.changed = true
	r.again = true
}

// elect pastes the confirming line in one of the ways of an operator.
func (r *planRun) elect(line string) {
	c := commandLine(strings.Fields(line))
	switch r.random.IntN(4) {
	case 0:
		r.pass(settleTime)
	case 1:
		r.runElect(c, neverKilled)
	case 2:
		r.runElect(c, r.random.IntN(2)+1)
	}
	result, _, err := r.runElect(c, neverKilled)
	if err != nil {
		return
	}
	r.changed = true
	r.count("plan: an election is run")
	if !result.Done() {
		r.again = true
	}
}

// start boots the brokers that have records. In a recovery, the empty ones must wait. Otherwise the operator may well
// try them too.
func (r *planRun) start(brokers []*node) {
	for _, n := range brokers {
		if !r.hasRecords(n) && (len(r.recoverySteps) > 0 || oneIn(r.random, 2)) {
			continue
		}
		if r.repairEach([]*node{n}) || r.takeStepsOf(n) {
			r.changed = true
			r.again = true
		}
		if n.power == stopped {
			r.boot(n)
		}
		if n.power == running {
			r.pass(settleTime)
			r.again = r.again || n.serves
		}
	}
}

func (r *planRun) boot(n *node) {
	refusals := r.bootNodes(n)
	if refusals == nil || r.followFirst(harmlessFixes, refusals) {
		r.changed = true
		r.again = true
		return
	}
	if held := r.printedPlan(refusals[0].text); held != nil {
		r.addLost(held.lost)
	}
}

func (r *planRun) addLost(list string) {
	before, err := election.ParseLost(r.lost)
	must(err)
	after, err := election.ParseLost(r.lost + "," + list)
	must(err)
	r.lost = after.String()
	r.again = r.again || after.String() != before.String()
}

func (r *planRun) declareLost(brokers []*node, command string) {
	if !slices.ContainsFunc(brokers, r.hasRecords) {
		r.addLost(r.printedPlan(command).lost)
	}
}

func (r *planRun) readAgain() {
	if r.grantPermissions(nil) || r.repairNetwork() || r.repairEach(r.runningNodes()) {
		r.changed = true
	}
	r.pass(settleTime) // a broker that has crashed is fenced by then
	r.again = true
}

// copyBetweenHeldBrokers is the last resort, if no other step has led anywhere.
func (r *planRun) copyBetweenHeldBrokers() {
	if r.again {
		return
	}
	for p := range r.committedPartitions() {
		for _, d := range r.plan.With(election.StartBroker) {
			if d.Topic == p.topic.Name && d.Partition == p.ID && r.copyAmongStopped(p) {
				r.count("plan: a replica is copied")
				r.changed = true
			}
		}
	}
}

// copyAmongStopped copies a partition from a stopped broker to those that have lost it.
func (w *world) copyAmongStopped(p partition) (copied bool) {
	held := w.nodesWhere(func(n *node) bool { return n.power == stopped && !n.extra && p.Replicas.Contains(n.id) })
	sources := slices.DeleteFunc(slices.Clone(held), func(n *node) bool { return n.replica(p) == nil })
	if len(sources) == 0 {
		return false
	}
	source := pick(w.random, sources...)
	for _, n := range held {
		if n.replica(p) == nil {
			w.copyReplica(p, source, n)
			copied = true
		}
	}
	return copied
}

// hasRecords reports whether a disk of a node, mounted or not, has records of any partition.
func (w *world) hasRecords(n *node) bool {
	return slices.ContainsFunc(slices.Collect(w.committedPartitions()), n.keepsRecords)
}
