package guards

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/testing/tier"
)

// This file has the outage after a power failure of all brokers, in which the order of the steps decides what is lost.

// blackout is what sets one such outage apart.
type blackout struct {
	// ownLeaders lets each partition keep its own last leader. The broker that one partition needs stopped may then have
	// the best log of another.
	ownLeaders bool
	// returns lets the broker that stays down start on its old disks, after the operator has declared them lost.
	returns bool
}

func newBlackoutScenario(r *rand.Rand) scenario {
	s := scenario{shape: newProductionScenario(r).shape}
	s.question = question{
		kind: askElect, node: pick(r, s.shape.brokerIDs()...), throughBroker: oneIn(r, 2),
		blackout: blackout{ownLeaders: oneIn(r, 2), returns: oneIn(r, 4)},
	}
	return s
}

// TestBlackouts checks that these scenarios do not pass by missing their point.
func TestBlackouts(t *testing.T) {
	tier.Long(t)
	counts := map[string]int{}
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 0))
		s := newBlackoutScenario(random)
		o := run(t, s, random)
		if o.failure != "" {
			t.Fatal(o.report(s))
		}
		for event, count := range o.counts {
			counts[event] += count
		}
	}
	for _, event := range []string{"plan: stopFirst", "a stop takes a best log away", "plan: a lost broker is starting"} {
		if counts[event] == 0 {
			t.Errorf("no case has the event %q", event)
		}
	}
}

// askElect lets all brokers lose power, and all but one start again. The operator then runs elect.
func (w *world) askElect(q question) {
	down := w.node(q.node)
	others := w.nodesWhere(func(n *node) bool { return n.broker && n != down })
	w.pass(settleTime) // for more records than a page cache has
	w.followersLag = q.blackout.ownLeaders
	w.pass(2 * tickTime)
	for _, n := range append(slices.Clone(others), down) {
		w.stopNode(n, false)
		w.loseUnflushed(n)
	}
	w.followersLag = false
	w.pass(settleTime)
	w.bootNodes(others...)
	w.pass(2 * settleTime)

	r := &planRun{world: w, connection: "--config server.properties"}
	if q.throughBroker {
		r.connection = "--bootstrap-server " + others[0].address(brokerPort) + "," + others[1].address(brokerPort)
	}
	if q.blackout.returns {
		r.confirmDuringStartOf(down)
	}
	r.follow()
	if name := w.offlinePartition(); name != "" {
		w.fail("the steps of elect end, but %s has no leader", name)
	}
	w.repair()
}

// confirmDuringStartOf declares a broker lost, and pastes the confirming line while that broker loads its logs.
func (r *planRun) confirmDuringStartOf(n *node) {
	r.lost = fmt.Sprint(n.id)
	if !r.run() || len(r.steps) == 0 {
		return
	}
	r.bootNodes(n)
	n.loadsLogs = true
	r.pass(4 * tickTime)
	result, steps, err := r.runElect(strings.Fields(r.steps[0].Command), neverKilled)
	if err != nil || len(result.Elected) > 0 {
		r.fail("the old line gives up %v, which is starting, or fails: %v", n, err)
	}
	n.loadsLogs = false
	if len(steps) > 0 {
		r.count("plan: a lost broker is starting")
		r.plan = result.Plan
		r.warnings = result.Risks
		r.takeAll(steps)
	}
}
