//go:build interop

package interop

import (
	"regexp"
	"testing"

	"kstorage/interop/sweep"
)

// TestElectWhileNoBrokerRuns pastes what a waiting `format --auto` prints while all brokers are down. Broker 2 comes
// first in the assignment, but lacks a record that broker 3 has. Broker 4 was the last in sync, and has lost its disk.
func TestElectWhileNoBrokerRuns(t *testing.T) {
	t.Parallel()
	sweep.Only(t)
	t.Run("newest", func(t *testing.T) { electThroughController(t, lab.kafka) })
	t.Run("3.9", func(t *testing.T) { electThroughController(t, kafka39(t)) })
	t.Run("level 3.6", electBelowControllerRegistration)
}

func electThroughController(t *testing.T, r *release) {
	line := autoKafka(r, "--kafka-version", r.version)
	controller := quorumOf(t, t.TempDir(), 1)[0]
	startAll(t, line, controller)
	c, held := loseLastBroker(t, line, bootstrapServers(controller))
	const throughController = `kstorage elect --bootstrap-controller .*`
	command := printedPlan.FindString(held.wait(t, throughController))
	plan := planUntil(t, command, regexp.MustCompile(`(?s)2: down, 3: down, 4: lost.*Start brokers? 2`))

	c.start(t, line, c.brokers[0])
	plan = planUntil(t, printedPlan.FindString(plan), regexp.MustCompile(`(?s)2: 1.*, 3: down.*Start broker 3`))
	c.start(t, line, c.brokers[1])
	planAndConfirm(t, printedPlan.FindString(plan))
	c.checkBestLogSurvives(t, held)
}

// electBelowControllerRegistration: the controllers do not serve elect, so the advice begins with one broker.
func electBelowControllerRegistration(t *testing.T) {
	r := kafka39(t)
	controller := quorumOf(t, t.TempDir(), 1)[0]
	quorum := staticVoters(controller)
	startAll(t, autoKafka(r, "--kafka-version", r.version, "--release-version", "3.6"), controller.write(t, quorum))
	line := autoKafka(r, "--kafka-version", r.version, "--cluster-id", storedIDs(controller).ClusterID)
	c, held := loseLastBroker(t, line, quorum)
	command := printedPlan.FindString(held.wait(t, printedPlan.String()))
	held.wait(t, "only brokers serve that command.* start only one other broker")

	c.start(t, line, c.brokers[0])
	plan := planUntil(t, command, regexp.MustCompile(`(?s)2: 1.*, 3: down.*Start broker 3`))
	c.start(t, line, c.brokers[1])
	planAndConfirm(t, printedPlan.FindString(plan))
	c.checkBestLogSurvives(t, held)
}

// checkBestLogSurvives waits until the held broker has started, and has copied the records of broker 3.
func (c *brokerCluster) checkBestLogSurvives(t *testing.T, held *server) {
	t.Helper()
	held.wait(t, started)
	c.waitPartitions(t, "all replicas in sync", partition.inSync)
	checkRecords(t, held.node, "orders", 4)
}

// loseLastBroker starts the brokers 2, 3 and 4, and stops them in that order, with a write after the first stop. It
// returns broker 4, which waits in `format --auto` with an empty disk.
func loseLastBroker(t *testing.T, line engine, quorum string) (c *brokerCluster, held *server) {
	t.Helper()
	dir := t.TempDir()
	c = &brokerCluster{servers: map[int]*server{}}
	for id := 2; id <= 4; id++ {
		b := newNode(t, dir, id, "broker", []string{"d1"}).write(t, quorum)
		c.brokers = append(c.brokers, b)
	}
	c.admin = []string{"--bootstrap-server", c.brokers[1].brokerAddress()}
	c.start(t, line, c.brokers...)
	c.create(t, "orders", "--replica-assignment 2:3:4,2:3:4")
	produce(t, c.brokers[0], "orders")
	stopServers(t, c.servers[2])
	produce(t, c.brokers[1], "orders")
	stopServers(t, c.servers[3])
	loseDisk(t, c.servers[4])
	return c, line.start(t, c.brokers[2])
}
