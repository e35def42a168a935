//go:build interop

package interop

import "testing"

// TestOlderBrokers runs a broker of an older release of Apache Kafka on kstorage controllers, beside one of the newest
// release. Both go on when the cluster is recovered with a controller of the older release. Then all are upgraded.
func TestOlderBrokers(t *testing.T) {
	t.Parallel()
	for _, version := range testedKafkas(t) {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			upgradeBrokers(t, version)
		})
	}
}

func upgradeBrokers(t *testing.T, version string) {
	older := engineOf(t, version)
	dir := t.TempDir()
	controllers := quorumOf(t, dir, 2)
	old := newNode(t, dir, 3, "broker", []string{"d1", "d2"})
	recent := newNode(t, dir, 4, "broker", []string{"d1"})
	for _, n := range []*node{old, recent} {
		n.write(t, bootstrapServers(controllers...))
	}
	for _, n := range controllers {
		older.format(t, n, "-I", initialControllers(controllers...))
	}
	older.format(t, old)
	byKstorage.format(t, recent)

	c := &brokerCluster{servers: map[int]*server{}, admin: []string{"--bootstrap-server", recent.brokerAddress()}}
	c.start(t, ofKstorage, controllers...)
	c.start(t, older, old)
	c.start(t, ofKafka, recent)
	c.create(t, "orders", "--partitions 2 --replication-factor 2")
	produce(t, old, "orders")
	produce(t, recent, "orders")
	checkRecords(t, old, "orders", 4)
	c.create(t, "gone", "--replica-assignment 3")
	c.tool(t, topicTool, "--delete --topic gone")

	killServers(c.servers[1], c.servers[2])
	recoverOn(t, controllers[0], 0, "Recovered.", append(from(old, recent), "--cluster-id", clusterID)...)
	c.start(t, older, controllers[0])
	c.create(t, "recovered", "--partitions 2 --replication-factor 2")
	produce(t, old, "recovered")
	c.servers[1].kill()
	c.start(t, ofKstorage, controllers[0])

	stopServers(t, c.servers[3])
	c.waitPartitions(t, "leaders", partition.led)
	c.start(t, ofKafka, old)
	c.waitPartitions(t, "all replicas in sync", partition.inSync)
	c.tool(t, featureTool, "upgrade --release-version 4.4")
	produce(t, old, "orders")
	checkRecords(t, recent, "orders", 6)
}
