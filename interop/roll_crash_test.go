//go:build interop

package interop

import (
	"errors"
	"strings"
	"testing"

	"kstorage/interop/kafkajars"
)

// TestCanStopAfterCrash kills a node of Kafka 4.1 and starts it again. It soon fetches and votes, and its broker is
// still in every ISR, but that broker cannot register until its old session has expired.
func TestCanStopAfterCrash(t *testing.T) {
	t.Parallel()
	c := &rolled{brokerCluster: brokerCluster{servers: map[int]*server{}}}
	kafka := engineOf(t, kafkajars.Patch("4.1"))
	dir := t.TempDir()
	for id := 1; id <= 3; id++ {
		c.brokers = append(c.brokers, newNode(t, dir, id, "broker,controller", []string{"d1"}, noElections,
			"min.insync.replicas=2", "broker.session.timeout.ms=600000", "initial.broker.registration.timeout.ms=600000"))
	}
	for _, n := range c.brokers {
		kafka.format(t, n.write(t, staticVoters(c.brokers...)))
		c.addresses = append(c.addresses, n.brokerAddress())
	}
	c.admin = []string{"--bootstrap-server", strings.Join(c.addresses, ",")}
	c.start(t, kafka, c.brokers...)
	c.create(t, "numbers", "--partitions 3 --replication-factor 3")
	c.both(t, 0, `Partitions: 3, offline: 0`, "kstorage status --partitions --wait --timeout 2m")
	c.both(t, 0, `(?s)3 +broker,controller +up +4\.1\n.*nothing to upgrade`, "kfeatures plan")
	c.both(t, 0, `^Node 1 can stop`, "kstorage status --can-stop 1 --wait")

	c.servers[3].kill()
	c.servers[3] = kafka.start(t, c.brokers[2])
	runThrough(t, controllerAdmin(c.brokers...), "kstorage status --wait --timeout 3m").require(t, 0, "^Healthy")
	c.both(t, 1, `^Node 1 cannot stop: 3 partitions .* below min.insync.replicas; broker 3 does not respond`,
		"kstorage status --can-stop 1")
	c.both(t, 1, `^Unhealthy: broker 3 does not respond`, "kstorage status --partitions")
	c.both(t, 0, `^Node 3 can stop`, "kstorage status --can-stop 3")

	// 4.1 is the first release whose leader can do this. After an election, the voters must first report their ranges.
	eventually(t, "a dynamic quorum", func() error {
		if r := runThrough(t, c.admin, "kfeatures upgrade --feature kraft.version=1"); r.exit != 0 {
			return errors.New(r.stdout)
		}
		return nil
	})
}
