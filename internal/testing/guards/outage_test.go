package guards

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"kstorage/internal/testing/tier"
	"kstorage/internal/tools/autoformat"
	"kstorage/internal/tools/client"
	"kstorage/internal/tools/health"
)

// TestOutages has more outages than TestSearch, which reaches one only after other accidents.
func TestOutages(t *testing.T) {
	tier.Long(t)
	proofs := 0
	for seed := range uint64(60) {
		random := rand.New(rand.NewPCG(seed, 0))
		s := scenario{shape: newShape(random), question: question{kind: askHealth}}
		s.shape.voters = pick(random, 2, 3, 3, 4, 5)
		s.shape.brokers = s.shape.replicas
		s.accidents = []accident{{kind: nodeStale, node: firstBroker}} // after a yes, the leader would be stopped
		o := run(t, s, random)
		if o.failure != "" {
			t.Fatalf("seed %d: %s", seed, o.report(s))
		}
		proofs += o.counts["status without a leader: "+string(health.MajorityLost)]
	}
	if proofs == 0 {
		t.Error("no case has lost its majority")
	}
}

// askInOutage lets each controller run on, stop or lose its disks. The empty ones wait under --auto while status runs.
func (w *world) askInOutage() {
	if w.ended {
		return
	}
	w.network.closedPort = 0
	var waiting []*node
	for _, n := range w.controllers() {
		switch w.random.IntN(8) {
		case 0:
			w.stopNode(n, false)
		case 1, 2, 3:
			w.loseAllDisks(n)
			n.power = stopped // a dead machine is replaced
			waiting = append(waiting, n)
		}
	}
	w.pass(checkQuorumMillis*time.Millisecond + 2*tickTime)
	if w.leaderships() != nil {
		return
	}
	stop := w.startWaiting(waiting)
	defer stop()
	w.pass(tickTime)
	verdict, text := w.ask(question{}, client.HealthQuestion{})
	if verdict.Good {
		w.fail("status is healthy without a leader")
	}
	if !w.lossIsVisible() {
		return
	}
	if verdict.Status == nil || verdict.Status.Outage == nil || verdict.Status.Outage.Cause != health.MajorityLost {
		w.fail("a majority waits with empty disks, but status says: %s", text)
	}
}

// startWaiting runs format --auto on some nodes, and no server afterwards.
func (w *world) startWaiting(nodes []*node) (stop func()) {
	ctx, cancel := context.WithCancel(w.ctx)
	var runs sync.WaitGroup
	for _, n := range nodes {
		options := w.prepareBoot(n).options
		options.Timeout = 0
		runs.Go(func() { autoformat.Run(ctx, options) })
	}
	return func() {
		cancel()
		w.outside(runs.Wait)
	}
}

// lossIsVisible reports whether status has all that it needs to prove a lost majority.
func (w *world) lossIsVisible() bool {
	if len(w.network.faults) > 0 || w.hasDisksForMajority() {
		return false
	}
	hasMetadata := false
	for _, n := range w.nodesWhere(func(n *node) bool { return n.controller }) {
		responds := n.power == running || w.network.listeners[n] != nil
		if !responds || n.deaf || n.extra || n.nameGone || n.nameFails {
			return false
		}
		if n.power == running && len(n.image().Controllers()) == w.voters {
			hasMetadata = true
		}
	}
	return hasMetadata
}

func (w *world) hasDisksForMajority() bool {
	lost := func(n *node) bool { return n.log() == nil }
	return 2*len(slices.DeleteFunc(w.controllers(), lost)) > w.voters
}

// checkCensus compares what status says of a cluster without a leader with the model.
func (w *world) checkCensus(status *health.Status) {
	if status.Outage == nil {
		return
	}
	w.count("status without a leader: " + string(status.Outage.Cause))
	if status.Outage.Cause == health.MajorityLost && w.hasDisksForMajority() {
		w.fail("status says that a majority is lost, but a majority has its disks")
	}
	for _, n := range w.controllers() {
		i := slices.IndexFunc(status.Controllers,
			func(c health.ControllerStatus) bool { return c.Address == n.address(controllerPort) })
		if i < 0 {
			w.fail("status has no row for %v", n)
			return
		}
		row := status.Controllers[i]
		switch {
		case row.State == health.Empty && n.log() != nil, row.State == health.Running && n.power != running:
			w.fail("status says that %v is %s", n, row.State)
		case row.Epoch > int32(n.metadata().epoch):
			w.fail("status says that %v is in epoch %d, not %d", n, row.Epoch, n.metadata().epoch)
		}
	}
}
