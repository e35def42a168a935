//go:build interop

package interop

import (
	"strconv"
	"sync"
	"testing"
)

// quorumWay is a procedure of the manual that leads to a quorum. "The step" makes a static quorum dynamic.
type quorumWay string

const (
	wayStatic         quorumWay = "static"
	wayInitial        quorumWay = "initial-controllers"
	wayAuto           quorumWay = "auto"
	wayAddController  quorumWay = "add-controller"
	wayStepFromVoter  quorumWay = "step from a voter"
	wayStepFromRunner quorumWay = "step from the runner"
	wayStepFromBroker quorumWay = "step from the broker"
	wayStep3          quorumWay = "step 3" // of docs/dynamic-quorum.md, which removes the entries
)

var quorumWays = []quorumWay{
	wayStatic, wayInitial, wayAuto, wayAddController, wayStepFromVoter, wayStepFromRunner, wayStepFromBroker, wayStep3,
}

func (w quorumWay) beginsStatic() bool {
	return w != wayInitial && w != wayAuto && w != wayAddController
}

// searchRelease has the feature levels of the clusters.
const searchRelease = "4.4"

// followWay runs the commands of the way, up to the first objection that counts.
func (c *searchCluster) followWay(t *testing.T) (objected bool) {
	switch c.way {
	case wayStatic:
		return c.createStatic(t)
	case wayInitial:
		return c.formatAll(t, "--initial-controllers", c.list(c.initialController))
	case wayAuto:
		return c.createWithAuto(t)
	case wayAddController:
		return c.growFromOneVoter(t)
	case wayStep3:
		return c.removeEntries(t)
	}
	return c.takeStep(t)
}

func (c *searchCluster) initialController(n *searchNode) string {
	return c.entry(n) + ":" + directoryIDs[n.id-1]
}

func (c *searchCluster) createStatic(t *testing.T) (objected bool) {
	if c.formatAll(t) {
		return true
	}
	c.startAll(t)
	return c.askStatus(t)
}

func (c *searchCluster) createWithAuto(t *testing.T) (objected bool) {
	results := make([]result, len(c.voters))
	var formats sync.WaitGroup
	for i, n := range c.voters {
		formats.Go(func() { results[i] = c.formatAuto(t, n, c.timeout()) })
	}
	formats.Wait()
	for _, r := range results {
		if c.objects(t, r) {
			return true
		}
	}
	for _, n := range c.voters {
		n.start(t)
	}
	// An objection of the broker does not count, because the voters have stored their addresses by then.
	if c.refuses(t, c.formatAuto(t, c.broker, searchSuccessLimit)) {
		t.Fatal("no voter's format has objected, but the broker cannot join")
	}
	c.startService(t, c.broker)
	return false
}

// growFromOneVoter follows docs/controllers.md.
func (c *searchCluster) growFromOneVoter(t *testing.T) (objected bool) {
	if c.objects(t, c.format(t, c.voters[0], "--standalone")) {
		return true
	}
	c.startService(t, c.voters[0])
	for _, n := range c.nodes()[1:] {
		if c.objects(t, c.formatAuto(t, n, c.timeout())) {
			return true
		}
		c.startService(t, n)
		if n == c.broker {
			break
		}
		c.awaitObserver(t, n)
		if c.objects(t, n.kstorage(t, "quorum", "add-controller", timeoutOption(c.timeout()))) {
			return true
		}
	}
	return c.askStatus(t)
}

// takeStep reports whether --release-version has left the step out. In that case it also tries the step by name.
func (c *searchCluster) takeStep(t *testing.T) (objected bool) {
	c.formatAll(t)
	c.startAll(t)
	r := c.upgrade(t, "--release-version", searchRelease)
	if c.way == wayStepFromRunner && c.naming.listsNames() {
		t.Log(r) // a warning is no objection here, because the runner rightly says that it cannot resolve the lists
	} else {
		c.objects(t, r)
	}
	if r.exit != 0 {
		t.Fatal("the other levels of the release must not depend on the step")
	}
	if c.keepsListedAddresses() || warningsOf(r) == nil {
		c.awaitDynamic(t)
	}
	if c.dynamicVoters(t) > 0 {
		return false
	}
	if !c.takeStepByName(t) && c.way != wayStepFromRunner {
		c.requireNeededRefusal(t)
	}
	return true
}

// takeStepByName reports whether the quorum has become dynamic.
func (c *searchCluster) takeStepByName(t *testing.T) bool {
	if !c.refuses(t, c.upgrade(t, "--feature", "kraft.version=1")) {
		c.awaitDynamic(t)
		return true
	}
	if c.dynamicVoters(t) > 0 {
		t.Fatal("the step was refused, but the quorum is dynamic")
	}
	return false
}

// removeEntries follows steps 2 and 3 of docs/dynamic-quorum.md. Step 1 would correct the listeners. A warning of
// --can-stop does not count, because the page restarts the node after it.
func (c *searchCluster) removeEntries(t *testing.T) (objected bool) {
	c.formatAll(t)
	c.startAll(t)
	if !c.takeStepByName(t) {
		return true // wayStepFromVoter judges that refusal
	}
	for _, n := range c.nodes() {
		n.hasEntries = false
		c.configure(t, n)
		if c.refuses(t, c.awaitStatus(t, n, "--can-stop", strconv.Itoa(n.id))) {
			return true
		}
		stopServers(t, n.server)
		c.startService(t, n)
		if c.objects(t, c.awaitStatus(t, n, "--partitions")) {
			return true
		}
	}
	return false
}

// formatAll formats each node, also after a warning.
func (c *searchCluster) formatAll(t *testing.T, voterOptions ...string) (objected bool) {
	objected = c.objects(t, c.format(t, c.broker))
	for _, n := range c.voters {
		if c.objects(t, c.format(t, n, voterOptions...)) {
			objected = true
		}
	}
	return objected
}

// askStatus checks a new cluster on each of its nodes.
func (c *searchCluster) askStatus(t *testing.T) (objected bool) {
	for _, n := range c.nodes() {
		if c.objects(t, n.kstorage(t, "status", "--voters", "3", "--wait", timeoutOption(c.timeout()))) {
			return true
		}
	}
	return false
}
