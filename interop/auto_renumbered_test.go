//go:build interop

package interop

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"kstorage/interop/sweep"
)

// stoppedBrokerWithOrders returns a Kafka cluster whose stopped broker 4 has the only replicas of two records.
func stoppedBrokerWithOrders(t *testing.T, settings ...string) (c *brokerCluster, controller, broker *node) {
	dir := t.TempDir()
	controller = newNode(t, dir, 1, "controller", []string{"d1"})
	quorum := bootstrapServers(controller)
	broker = newNode(t, dir, 4, "broker", []string{"d1", "d2"}, settings...).write(t, quorum)
	byKstorage.format(t, controller.write(t, quorum), "--standalone")
	byKstorage.format(t, broker)
	c = &brokerCluster{servers: map[int]*server{}, admin: toBroker(broker).args}
	c.start(t, ofKafka, controller, broker)
	c.create(t, "orders", "--partitions 2 --replication-factor 1") // one partition on each disk
	produce(t, broker, "orders")
	stopServers(t, c.servers[4])
	return c, controller, broker
}

// TestRenumberedBroker changes the node.id of a Kafka broker. It takes both usual ways around Kafka's refusal,
// which are to edit meta.properties and to delete it, and follows each fix of --auto.
func TestRenumberedBroker(t *testing.T) {
	t.Parallel()
	c, _, broker := stoppedBrokerWithOrders(t)
	auto := func() result { return byKstorage.run(t, broker, "format", "--auto") }
	startWithAllRecords := func() {
		t.Helper()
		c.start(t, ofKafka, broker)
		checkRecords(t, broker, "orders", 2)
		stopServers(t, c.servers[4])
	}
	files := []string{filepath.Join(broker.dirs[0], "meta.properties"), filepath.Join(broker.dirs[1], "meta.properties")}

	edited := append([]string{broker.config}, files...)
	setNodeID(t, "5", edited...)
	refusal := auto()
	refusal.require(t, 1, "d1 is a disk of broker 4, .* so Kafka would give up its partitions")
	refusal.require(t, 1, "d2 is a disk of broker 4")
	refusal.require(t, 1, "set node.id=4 again wherever you have changed it")
	setNodeID(t, "4", edited...)
	if r := auto(); r.exit != 0 || r.stderr != "" {
		t.Fatal(r)
	}
	startWithAllRecords()

	setNodeID(t, "5", broker.config)
	removeFiles(t, files...)
	auto().require(t, 1, "fix: +the metadata log has no broker 5: if you have changed node.id, change it back")
	setNodeID(t, "4", broker.config)
	refusal = auto()
	refusal.require(t, 1, "fix: +if this node has run .*\n.*write these lines to "+regexp.QuoteMeta(files[0]))
	writeFile(t, files[0], strings.TrimSpace(printedProperties(refusal))+clusterID)
	auto().require(t, 0, "Formatting data directory .*d2")
	startWithAllRecords()
}

// TestRepairOfStrayPartitions follows "Kafka has run under another node.id" in docs/troubleshooting.md. Kafka does not
// trim the indexes of a stray partition, and after a clean shutdown it would take their zeros for the time of the
// newest record.
func TestRepairOfStrayPartitions(t *testing.T) {
	t.Parallel()
	sweep.Only(t)
	c, controller, broker := stoppedBrokerWithOrders(t, promptRetention...)
	auto := func() result { return byKstorage.run(t, broker, "format", "--auto") }
	edited := []string{broker.config}
	for _, dir := range broker.dirs {
		file := filepath.Join(dir, "meta.properties")
		writeFile(t, file, regexp.MustCompile(`directory\.id=.*`).ReplaceAllString(readFile(t, file), ""))
		edited = append(edited, file)
	}
	setNodeID(t, "5", edited...)
	c.start(t, ofKafka, broker)
	c.create(t, "late", "--partitions 2 --replication-factor 1")
	produce(t, broker, "late")
	stopServers(t, c.servers[4])

	requireExit0(t, runThrough(t, controllerAdmin(controller), "kstorage unregister --force 5"))
	setNodeID(t, "4", edited...)
	strays := glob(t, broker.dir(), "d?", "orders-*-stray")
	if len(strays) != 2 {
		t.Fatalf("want two stray partitions, got %q", strays)
	}
	shellIn(t, broker.dir(), `mkdir aside && for d in d?/*-stray; do cp -a "$d" "${d%.*}" && mv "$d" aside; done`)

	refusal := auto()
	refusal.require(t, 1, "fix: +if you are repairing -stray partitions, keep node.id")
	listed := regexp.MustCompile(`(d\d)/meta.properties .* has no replica of (late-\d)\n`)
	for _, match := range listed.FindAllStringSubmatch(refusal.stderr, -1) {
		shellIn(t, broker.dir(), "mv "+match[1]+"/"+match[2]+" aside")
	}
	repair := auto()
	repair.require(t, 0, `has not closed these partitions.*orders-\d, .*orders-\d`)
	repair.require(t, 0, "restart the broker once more")
	stopServers(t, startAll(t, ofKafka, broker)...)
	if r := auto(); r.exit != 0 || r.stderr != "" {
		t.Fatal(r)
	}
	c.start(t, ofKafka, broker)
	checkRecordsAfterRetention(t, c, c.servers[4], "orders", 2)
}

func removeFiles(t *testing.T, files ...string) {
	t.Helper()
	for _, file := range files {
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
	}
}

func setNodeID(t *testing.T, id string, files ...string) {
	t.Helper()
	for _, file := range files {
		writeFile(t, file, regexp.MustCompile(`(?m)^node\.id=.*`).ReplaceAllString(readFile(t, file), "node.id="+id))
	}
}
