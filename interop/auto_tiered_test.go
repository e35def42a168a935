//go:build interop

package interop

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kstorage/interop/kafkajars"
)

// TestAutoTieredPartitionWithoutEpochs deletes partition.metadata and the leader epochs of tiered partitions, and takes
// each way out in "If a tiered partition has lost its leader epochs" of docs/replace-a-disk.md.
func TestAutoTieredPartitionWithoutEpochs(t *testing.T) {
	t.Parallel()
	remote := t.TempDir()
	p := startBrokerPair(t, lab.kafka, tieredSettings(t, remote)...)
	n := p.first
	const tiered, offloads = "remote.storage.enable=true", "local.retention.ms=1000"
	p.create("shared", 50, tiered, offloads)
	for topic, settings := range map[string][]string{
		"orders": {tiered, offloads}, "given-up": {tiered, offloads}, "whole": {tiered}, "only-id": {tiered, offloads},
	} {
		n.createSegmented(topic, "2", settings...)
		n.fill(topic, 0, 50)
	}
	remoteEpochs := func(topic string, segments int) (files []string) {
		t.Helper()
		eventually(t, fmt.Sprint(segments, " remote segments of ", topic), func() error {
			files = glob(t, remote, "*", topic+"-0-*", "*.leader_epoch_checkpoint")
			if len(files) < segments {
				return fmt.Errorf("there are %q", files)
			}
			return nil
		})
		return files
	}
	remoteEpochs("whole", 4)
	for _, topic := range []string{"shared", "orders", "given-up", "only-id"} {
		n.requireStored(topic, 50, 50)
		n.cluster().tool(t, configTool, "--alter --topic "+topic+" --delete-config local.retention.ms")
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

	steps := numberedSteps(t, "replace-a-disk.md", "If a partition has lost `partition.metadata`")
	steps = steps[len(steps)-4:] // those of the subsection
	follow := func(step, block int, topic string, replacements ...string) {
		t.Helper()
		local := append(replacements, "sudo -u kafka ", "", "/var/lib/kafka/orders", "d1/"+topic)
		n.shell(strings.NewReplacer(local...).Replace(steps[step-1][block]))
	}
	for _, topic := range []string{"orders", "whole"} {
		follow(1, 0, topic)
		follow(2, 0, topic, "EPOCHS", "'"+slices.Max(remoteEpochs(topic, 4))+"'")
	}
	follow(1, 0, "given-up")
	follow(2, 1, "given-up")
	n.paste(command)
	n.start()
	p.waitInSync()
	follow(4, 0, "given-up", `"orders"`, `"given-up"`, "40", "50", "kafka-delete-records.sh", "true")
	n.cluster().tool(t, deletionTool, "--offset-json-file "+filepath.Join(n.dir(), "offsets.json"))

	// Kafka goes on with its uploads, and serves all records from remote storage.
	for topic, begin := range map[string]int{"shared": 0, "orders": 0, "whole": 0, "only-id": 0, "given-up": 50} {
		n.fill(topic, 60, 70)
		n.cluster().tool(t, configTool, "--alter --topic "+topic+" --add-config "+offloads)
		n.requireStored(topic, 70, 70)
		if got := readOffsets(t, n.node, topic, 70-begin); !slices.Equal(got, offsetsFrom(begin, 70)) {
			t.Errorf("%s has the offsets %v", topic, got)
		}
	}
	p.second.requireStored("shared", 70, 70)
}

// tieredSettings make a broker upload its segments into a directory, with the plugin of Kafka's own tests.
func tieredSettings(t *testing.T, remote string) []string {
	jars, err := kafkajars.Pinned("parts/kafkatests/pom.xml")
	if err != nil {
		t.Fatal(err)
	}
	return []string{
		"remote.log.storage.system.enable=true",
		"remote.log.storage.manager.class.name=org.apache.kafka.server.log.remote.storage.LocalTieredStorage",
		"remote.log.storage.manager.class.path=" + strings.Join(glob(t, jars, "kafka-storage-*-test-fixtures.jar"), ":"),
		"remote.log.manager.task.interval.ms=200",
		"remote.log.metadata.manager.listener.name=PLAINTEXT",
		"rsm.config.dir=" + remote,
		"rlmm.config.remote.log.metadata.topic.num.partitions=1",
		"rlmm.config.remote.log.metadata.topic.replication.factor=2",
		"rlmm.config.remote.log.metadata.topic.min.isr=1",
	}
}
