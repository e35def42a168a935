//go:build interop

package interop

import (
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"kstorage/interop/sweep"
)

// TestRecoveryAfterPowerCut pastes the steps of recover after all nodes have crashed. Two of three controllers have
// lost their metadata, and one of three brokers lacks the last 40 of 100 records in each partition.
func TestRecoveryAfterPowerCut(t *testing.T) {
	t.Parallel()
	inSweep := func(name string, run func(*testing.T)) {
		t.Run(name, func(t *testing.T) {
			sweep.Only(t)
			run(t)
		})
	}
	t.Run("started at boot", func(t *testing.T) { separateNodes(t, ofKstorage).recoverAfterBoot() })
	inSweep("started at boot under Kafka", func(t *testing.T) { separateNodes(t, ofKafka).recoverAfterBoot() })
	inSweep("separate", func(t *testing.T) { separateNodes(t, ofKstorage).recoverSeparate() })
	inSweep("separate under Kafka", func(t *testing.T) { separateNodes(t, ofKafka).recoverSeparate() })
	inSweep("combined", func(t *testing.T) { recoveredCombinedNode(t).followSteps() })
	inSweep("combined without its broker", func(t *testing.T) { // as docs/disaster-recovery.md advises
		c := recoveredCombinedNode(t)
		c.startWithoutBroker(c.survivor())
		command := "kstorage elect --timeout 2m --bootstrap-controller " + c.survivor().controllerAddress()
		c.run(command).require(t, 1, "has 3 offline partitions")
		c.elect(command)
		c.followSteps()
	})
	inSweep("static at level 3.6", func(t *testing.T) {
		c := separateNodes(t, ofKafka)
		c.static = true
		c.recoverAtLevel36()
	})
	inSweep("dynamic at level 3.6", func(t *testing.T) { separateNodes(t, ofKafka).recoverAtLevel36() })
}

// powerCut is a brokerOutage with three controllers, of which the first keeps its metadata.
type powerCut struct {
	*brokerOutage
	static bool

	steps []recoveryStep // that are left
	held  []*node        // their brokers are stopped for the elections
}

func separateNodes(t *testing.T, controllers engine) *powerCut {
	o := newOutageOf(t, "broker")
	o.cluster.engine = controllers
	dir := t.TempDir()
	for _, id := range []int{1, 5, 6} {
		o.cluster.controllers = append(o.cluster.controllers, newNode(t, dir, id, "controller", []string{"d1"}, minISR))
	}
	return &powerCut{brokerOutage: o}
}

func (c *powerCut) recoverSeparate() {
	c.bootAll()
	c.cutPower(4)
	c.recover(from(c.cluster.brokers...)...)
	c.followSteps()
}

// recoverAfterBoot lets the brokers start by themselves, as under systemd or Kubernetes.
func (c *powerCut) recoverAfterBoot() {
	c.bootAll()
	c.cutPower(4)
	for _, n := range c.cluster.brokers {
		changeSettings(c.t, n, "initial.broker.registration.timeout.ms=3600000") // in place of further restarts
		c.cluster.servers[n.id] = ofKafka.start(c.t, n)
	}
	for _, n := range c.cluster.brokers {
		c.cluster.servers[n.id].wait(c.t, "Waiting for the controller to acknowledge")
	}
	var copies []string
	plan := byKstorage.run(c.t, c.survivor(), "recover")
	if refusal := regexp.MustCompile(`broker \d has newer metadata`).FindString(plan.stderr); refusal != "" {
		copies = from(c.broker(brokersIn(refusal)[0]))
		plan = byKstorage.run(c.t, c.survivor(), "recover", copies...)
	}
	plan.require(c.t, 0, "have restarted during the outage")
	c.recover(copies...)
	c.followSteps()
}

// recoverAtLevel36 lets the short broker fail first. Without an ELR, the last replica in sync leads whatever it has.
func (c *powerCut) recoverAtLevel36() {
	c.bootAll("--release-version", "3.6")
	c.crash(2)
	c.cutPower(2)
	c.recover(append(from(c.cluster.brokers...), "--stopped", "5,6")...)
	c.followSteps()
}

// recoveredCombinedNode gives the short logs to the survivor, which the recovery makes the last leader.
func recoveredCombinedNode(t *testing.T) *powerCut {
	c := &powerCut{brokerOutage: newCombinedOutage(t)}
	c.cluster.engine = ofKafka
	for _, n := range c.cluster.controllers {
		n.metadata = filepath.Join(n.dir(), "metadata")
		n.properties = append(n.properties, "metadata.log.dir="+n.metadata)
	}
	c.bootAll()
	c.cutPower(c.survivor().id)
	c.recover("--lost", "3,4")
	return c
}

func (c *powerCut) survivor() *node { return c.cluster.controllers[0] }

func (c *powerCut) bootAll(formatOptions ...string) {
	controllers := c.cluster.controllers
	c.quorum = staticVoters(controllers...)
	if !c.static {
		c.quorum = bootstrapServers(controllers...)
		formatOptions = append(formatOptions, "--initial-controllers", initialControllers(controllers...))
	}
	for _, n := range controllers {
		byKstorage.format(c.t, n.write(c.t, c.quorum), formatOptions...)
	}
	c.cluster.start(c.t, c.cluster.engine, controllers...)
	for _, n := range c.cluster.brokers {
		if !n.controller {
			byKstorage.format(c.t, n.write(c.t, c.quorum))
		}
	}
	c.startAndFill("2:3:4,3:4:2,4:2:3", 100)
}

// cutPower kills the controllers first, so that they fence no broker.
func (c *powerCut) cutPower(shortBroker int) {
	for _, n := range slices.Concat(c.cluster.controllers, c.cluster.brokers) {
		killServers(c.cluster.servers[n.id])
	}
	for _, n := range c.cluster.controllers[1:] {
		loseDisk(c.t, c.cluster.servers[n.id])
	}
	c.keepOnly(shortBroker, 60, 60, 60)
}
