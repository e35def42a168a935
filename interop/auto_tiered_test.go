//go:build interop

package interop

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/base/shell"
	"kstorage/interop/kafkajars"
	"kstorage/interop/sweep"
)

// TestAutoTieredPartitionWithoutEpochs deletes partition.metadata and the leader epochs of tiered partitions, and takes
// each way out in "If a tiered partition has lost its leader epochs" of docs/tiered-storage.md.
func TestAutoTieredPartitionWithoutEpochs(t *testing.T) {
	t.Parallel()
	p := startTieredPair(t)
	n := p.first
	p.create("shared", 50, tiered, offloads)
	for topic, settings := range map[string][]string{
		"orders": {tiered, offloads}, "given-up": {tiered, offloads}, "whole": {tiered}, "only-id": {tiered, offloads},
	} {
		n.createSegmented(topic, "2", settings...)
		n.fill(topic, 0, 50)
	}
	p.remote.await("whole", 4, epochsSuffix)
	for _, topic := range []string{"shared", "orders", "given-up", "only-id"} {
		n.awaitOffload(topic, 50)
	}
	n.stop() // the records after this restart have a newer leader epoch than any remote segment
	n.start()
	p.waitInSync()
	for _, topic := range []string{"shared", "orders", "given-up", "whole", "only-id"} {
		n.fill(topic, 50, 60)
	}
	n.stop()
	p.second.stop()
	for _, topic := range []string{"shared", "orders", "given-up", "whole"} {
		n.clean(topic, 0, epochsFile)
	}
	n.clean("only-id", 0)

	command := n.auto(1, `write the missing files: (kstorage .*)\n`)
	refused := func(pattern string) {
		t.Helper()
		r := paste(t, command)
		if r.exit != 1 || !regexp.MustCompile(pattern).MatchString(r.stderr) || n.withTopicID("orders", "only-id") != "" {
			t.Fatalf("want a refusal with %s: %v", pattern, r)
		}
	}
	refused(`also lack leader-epoch-checkpoint: given-up-0, orders-0, shared-0, whole-0\n.* start that broker.*\n` +
		`.* copy the leader epochs .*\n.* create the file empty\n`)
	p.second.start()
	p.second.cluster().shows(t, "Leader: 3", true, topicTool, "--describe --topic shared")
	refused(`also lack leader-epoch-checkpoint: given-up-0, orders-0, whole-0\n +fix: +copy the leader epochs`)

	steps := stepsForLostEpochs(t)
	for _, topic := range []string{"orders", "whole"} {
		p.downloadEpochs(topic, 4)
	}
	n.shell(n.localize(steps[1][0], "given-up"))
	n.shell(n.localize(steps[2][1], "given-up"))
	n.paste(command)
	n.start()
	p.waitInSync()
	n.shell(n.localize(steps[4][0], "given-up", "40", "50", "kafka-delete-records.sh", "true"))
	n.cluster().tool(t, deletionTool, "--offset-json-file "+filepath.Join(n.dir(), "offsets.json"))

	// Kafka goes on with its uploads, and serves all records from remote storage.
	for topic, begin := range map[string]int{"shared": 0, "orders": 0, "whole": 0, "only-id": 0, "given-up": 50} {
		n.fill(topic, 60, 70)
		n.requireRemoteRecords(topic, begin, 70)
	}
	p.second.requireStored("shared", 70, 70)
}

// TestAutoTieredPartitionWithOnlyItsID deletes only the leader epochs of tiered partitions. Another broker leads one of
// them, and the other has no second replica.
func TestAutoTieredPartitionWithOnlyItsID(t *testing.T) {
	t.Parallel()
	const refusal = `would delete the remote segments of tiered partitions(?s:.*)`
	p := startTieredPair(t)
	n := p.first
	topics := []string{"orders", "shared"}
	n.createSegmented("orders", "2", tiered, offloads)
	n.fill("orders", 0, 50)
	p.create("shared", 50, tiered, offloads)
	for _, topic := range topics {
		n.awaitOffload(topic, 50)
		n.fill(topic, 50, 60)
	}
	n.stop()
	n.shell("rm d1/orders-0/" + epochsFile + " d1/shared-0/" + epochsFile)

	n.auto(1, refusal+`orders-0, shared-0(?s:.*)move it out of all log directories`)
	p.second.cluster().shows(t, "Leader: 3", true, topicTool, "--describe --topic shared")
	n.shell("rm d1/replication-offset-checkpoint") // as runbooks for a corrupt checkpoint say
	n.auto(1, refusal+`orders-0, shared-0`)
	n.shell("mv d1/shared-0 .")
	n.auto(1, refusal+`orders-0\n(?s:.*)If a tiered partition has lost its leader epochs`)
	p.downloadEpochs("orders", 5)
	n.start()
	p.waitInSync()

	p.second.stop() // the repaired broker leads both partitions
	for _, topic := range topics {
		n.fill(topic, 60, 70)
		n.requireRemoteRecords(topic, 0, 70)
	}
}

// TestAutoTieredCorruptEpochs follows the row of docs/troubleshooting.md for a malformed leader-epoch-checkpoint.
func TestAutoTieredCorruptEpochs(t *testing.T) {
	t.Parallel()
	sweep.Only(t)
	p := startTieredPair(t)
	n := p.first
	n.createOffloaded("orders", "2")
	n.stop()
	n.shell(`printf '0\n1\ncorrupt\n' > d1/orders-0/` + epochsFile)

	page := readFile(t, "../docs/troubleshooting.md")
	shown := regexp.MustCompile("`(Malformed line .*?)…(.*?)`").FindStringSubmatch(page)
	symptom := regexp.MustCompile(regexp.QuoteMeta(shown[1]) + ".*" + regexp.QuoteMeta(shown[2]))
	if log := n.release.start(t, n.node).endsByItself(t); !symptom.MatchString(log) {
		t.Fatal(log)
	}
	n.shell("mv d1/orders-0/" + epochsFile + " .")
	n.auto(1, "If a tiered partition has lost its leader epochs")
	p.downloadEpochs("orders", 5)
	n.start()
	n.requireRemoteRecords("orders", 0, 60)
}

// stepsForLostEpochs returns the commands of "If a tiered partition has lost its leader epochs", by step.
func stepsForLostEpochs(t *testing.T) [][]string {
	return numberedSteps(t, "tiered-storage.md", "If a tiered partition has lost its leader epochs")
}

// downloadEpochs does steps 1 and 2 of that section on the first broker, for a topic with so many remote segments.
func (p tieredPair) downloadEpochs(topic string, segments int) {
	n, steps := p.first, stepsForLostEpochs(p.t)
	n.shell(n.localize(steps[1][0], topic))
	n.shell(n.localize(steps[2][0], topic, "EPOCHS", p.remote.await(topic, segments, epochsSuffix)))
}

// The settings of a topic. With offloads, the broker uploads even the newest segment, and deletes its own copy.
const (
	tiered   = "remote.storage.enable=true"
	offloads = "local.retention.ms=1000"
)

// awaitOffload waits until all records of a topic are only in remote storage. The next segment then stays local.
func (n *relaidNode) awaitOffload(topic string, end int) {
	n.t.Helper()
	n.requireStored(topic, end, end)
	n.cluster().tool(n.t, configTool, "--alter --topic "+topic+" --delete-config local.retention.ms")
	n.running.wait(n.t, "Updating topic "+topic+` with new configuration : ((remote|segment)\S+ -> \w+,?)+ \(`)
}

// requireRemoteRecords has the leader upload all its segments, and then reads the offsets from begin to before end.
func (n *relaidNode) requireRemoteRecords(topic string, begin, end int) {
	n.t.Helper()
	n.cluster().tool(n.t, configTool, "--alter --topic "+topic+" --add-config "+offloads)
	n.requireStored(topic, end, end)
	n.requireOffsets(topic, begin, end)
}

// tieredPair is a brokerPair with remote storage. Both brokers have the list of remote segments.
type tieredPair struct {
	brokerPair
	remote remoteStorage
}

func startTieredPair(t *testing.T) tieredPair {
	remote := remoteStorage{t, t.TempDir()}
	return tieredPair{startBrokerPair(t, lab.kafka, remote.settings(2)...), remote}
}

// remoteStorage is the directory of the storage plugin of Kafka's own tests.
type remoteStorage struct {
	t   *testing.T
	dir string
}

// The plugin has a file with each of these endings for a segment.
const (
	segmentSuffix = ".log"
	epochsSuffix  = ".leader_epoch_checkpoint"
)

func (r remoteStorage) files(topic, suffix string) []string {
	return glob(r.t, r.dir, "*", topic+"-0-*", "*"+suffix)
}

// await waits until a topic has at least so many remote segments. It returns a file of the newest, quoted for a shell.
func (r remoteStorage) await(topic string, segments int, suffix string) string {
	r.t.Helper()
	eventually(r.t, fmt.Sprint(segments, " remote segments of ", topic), func() error {
		if files := r.files(topic, suffix); len(files) < segments {
			return fmt.Errorf("there are %q", files)
		}
		return nil
	})
	return shell.Quote(slices.Max(r.files(topic, suffix)))
}

// settings make a broker upload its segments. The internal topics have a replica on each of so many brokers.
func (r remoteStorage) settings(brokers int) []string {
	jars, err := kafkajars.Pinned("parts/kafkatests/pom.xml")
	if err != nil {
		r.t.Fatal(err)
	}
	return []string{
		"remote.log.storage.system.enable=true",
		"remote.log.storage.manager.class.name=org.apache.kafka.server.log.remote.storage.LocalTieredStorage",
		"remote.log.storage.manager.class.path=" + strings.Join(glob(r.t, jars, "kafka-storage-*-test-fixtures.jar"), ":"),
		"remote.log.manager.task.interval.ms=200",
		"remote.log.metadata.manager.listener.name=PLAINTEXT",
		"rsm.config.dir=" + r.dir,
		"rlmm.config.remote.log.metadata.topic.num.partitions=1",
		fmt.Sprint("rlmm.config.remote.log.metadata.topic.replication.factor=", brokers),
		"rlmm.config.remote.log.metadata.topic.min.isr=1",
		fmt.Sprint("transaction.state.log.replication.factor=", brokers),
		"transaction.state.log.min.isr=1",
		fmt.Sprint("offsets.topic.replication.factor=", brokers),
	}
}
