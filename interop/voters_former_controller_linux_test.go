//go:build interop

package interop

import (
	"regexp"
	"testing"

	"kstorage/internal/testing/shipped"
	"kstorage/interop/kafkajars"
)

var printedUnregister = regexp.MustCompile(`remove its registration as a controller: (kstorage .*)`)

// TestFormerController makes a combined node a broker on an older Kafka, which cannot unregister its controller. The
// operator then upgrades the cluster, and follows the advice of kfeatures.
func TestFormerController(t *testing.T) {
	const upgrade = "kfeatures --config FILE upgrade --latest --at-least 4.4"
	forReleases(t, []string{kafkajars.Patch("4.1"), kafkajars.Patch("3.9")}, func(c *voterCluster) {
		c.add(shipped.Server, listOf("old", 1, 2), 1)
		c.add(shipped.Controller, listOf("old", 1, 2), 2)
		c.bootstrap(1, 2)
		c.makeLeader(1)
		c.succeed(1, "kstorage quorum remove-controller --config FILE --controller-id 1 && systemctl stop kafka")
		c.set("process.roles=broker listeners=PLAINTEXT://:9092 advertised.listeners=PLAINTEXT://old1:9092", 1)
		c.set("controller.quorum.bootstrap.servers=old2:9093", 1, 2)
		c.start(1)
		c.awaitHealthy(2, 1)

		c.kafka = lab.kafka
		c.restart(2, 1)
		c.paste(2, upgrade+" --wait").require(c.t, 1, "(?s)old registration as a controller.*with a new directory, start")
		c.renewRegistration(1, "old2:9093")

		r := c.paste(2, upgrade+" --wait --timeout 20s")
		r.require(c.t, 1, printedUnregister.String())
		c.succeed(2, "kfeatures --bootstrap-server old1:9092 upgrade --latest --at-least 4.4 --wait")
		c.succeed(2, printedUnregister.FindStringSubmatch(r.stderr)[1])
		c.succeed(2, upgrade+" --wait")
		c.crashLeader(1)
	})
}

// renewRegistration runs a temporary controller beside the broker that has the same node id.
func (c *voterCluster) renewRegistration(id int, bootstrap string) {
	broker, running := c.nodes[id], c.servers[id]
	c.add(shipped.Controller, bootstrap, id)
	c.succeed(id, "kstorage format --config FILE --no-initial-controllers --cluster-id "+clusterID)
	c.startPlainKafka(id)
	c.servers[id].wait(c.t, "Our registration has been persisted")
	stopServers(c.t, c.servers[id])
	c.nodes[id], c.servers[id] = broker, running
}
