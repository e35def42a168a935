//go:build interop

package interop

import (
	"context"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// This file serves the scenarios in which a replica loses segments. Their topics have one partition, and each batch has
// one record.

const recordsPerSegment = 10

// brokerPair is the Kafka brokers 2 and 3 under a Kafka controller. Both run format --auto before each start.
type brokerPair struct {
	t             *testing.T
	first, second *relaidNode
}

// startBrokerPair gives each broker the data directory d1 and the metadata directory m. All nodes get these settings.
func startBrokerPair(t *testing.T, r *release, settings ...string) brokerPair {
	controller := newRelaidNode(t, r, 1, "controller", nil)
	controller.properties = append(controller.properties, settings...)
	controller.write(t, controller.quorum)
	controller.start()
	p := brokerPair{
		t:      t,
		first:  newRelaidNode(t, r, 2, "broker", controller.node),
		second: newRelaidNode(t, r, 3, "broker", controller.node),
	}
	for _, n := range p.both() {
		n.properties = slices.Concat(n.properties, promptRetention, []string{"broker.heartbeat.interval.ms=300"}, settings)
		n.set("metadata.log.dir", "m")
		n.set("log.dirs", "d1")
	}
	p.start()
	return p
}

func (p brokerPair) both() []*relaidNode { return []*relaidNode{p.first, p.second} }

func (p brokerPair) start() {
	p.t.Helper()
	r := p.first.release
	servers := startAll(p.t, autoKafka(r, "--kafka-version", r.version), p.first.node, p.second.node)
	p.first.running = servers[0]
	p.second.running = servers[1]
}

// create creates a topic that the first broker leads and the second follows, and fills it.
func (p brokerPair) create(topic string, records int, settings ...string) {
	p.first.createSegmented(topic, "2:3", settings...)
	p.waitInSync()
	p.first.fill(topic, 0, records)
}

func (p brokerPair) waitInSync() {
	p.t.Helper()
	p.first.cluster().waitPartitions(p.t, "all replicas in sync", partition.inSync)
}

// requireRecords waits until both replicas have exactly the offsets from begin to before end, and consumes them.
func (p brokerPair) requireRecords(topic string, begin, end int) {
	p.t.Helper()
	p.waitInSync()
	for _, n := range p.both() {
		n.requireStored(topic, begin, end)
	}
	p.first.requireOffsets(topic, begin, end)
}

// requireOffsets consumes a topic from its beginning, which must have the offsets from begin to before end.
func (n *relaidNode) requireOffsets(topic string, begin, end int) {
	n.t.Helper()
	if got := readOffsets(n.t, n.node, topic, end-begin); !slices.Equal(got, offsetsFrom(begin, end)) {
		n.t.Fatalf("a consumer of %s gets the offsets %v", topic, got)
	}
}

func offsetsFrom(begin, end int) (offsets []int64) {
	for offset := begin; offset < end; offset++ {
		offsets = append(offsets, int64(offset))
	}
	return offsets
}

// createSegmented creates a topic in which fill begins a segment after each recordsPerSegment.
func (n *relaidNode) createSegmented(topic, assignment string, settings ...string) {
	n.cluster().create(n.t, topic, "--replica-assignment "+assignment+" --config "+
		strings.Join(append(settings, "segment.ms=60000"), " --config "))
}

// firstTimestamp is that of offset 0. It is within the default retention.
var firstTimestamp = time.Now().Add(-24 * time.Hour)

// fill writes the records with the offsets from begin to before end. Their timestamps roll the segments. Compaction
// removes the first five, whose keys come again.
func (n *relaidNode) fill(topic string, begin, end int) {
	n.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(n.brokerAddress()), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		n.t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(n.t.Context(), serverLimit)
	defer cancel()
	for offset := begin; offset < end; offset++ {
		if err := client.ProduceSync(ctx, recordAt(topic, offset)).FirstErr(); err != nil {
			n.t.Fatal(err)
		}
	}
}

// recordAt returns the record that fill writes at an offset.
func recordAt(topic string, offset int) *kgo.Record {
	return &kgo.Record{
		Topic:     topic,
		Key:       fmt.Append(nil, max(offset, 5)),
		Value:     fmt.Appendf(nil, "record %d.", offset),
		Timestamp: firstTimestamp.Add(time.Duration(offset/recordsPerSegment) * 2 * time.Minute),
	}
}

// requireStored waits until the node's segments of a topic have exactly the offsets from begin to before end.
func (n *relaidNode) requireStored(topic string, begin, end int) {
	n.t.Helper()
	const lengthAt, headerBytes = 8, 12
	eventually(n.t, fmt.Sprintf("the offsets %d to %d of %s on broker %d", begin, end-1, topic, n.id), func() error {
		var offsets []int64
		for _, segment := range glob(n.t, n.dir(), "d?", topic+"-0", "*.log") {
			rest, err := os.ReadFile(segment)
			if err != nil {
				return err
			}
			for len(rest) >= headerBytes {
				offsets = append(offsets, int64(binary.BigEndian.Uint64(rest)))
				rest = rest[min(len(rest), headerBytes+int(binary.BigEndian.Uint32(rest[lengthAt:]))):]
			}
		}
		if !slices.Equal(offsets, offsetsFrom(begin, end)) {
			return fmt.Errorf("it has %v", offsets)
		}
		return nil
	})
}

// clean is a job that deletes old files. It takes a partition's partition.metadata, its segments before an offset, and
// some other files.
func (n *relaidNode) clean(topic string, before int, others ...string) {
	old := append(others, "partition.metadata")
	for offset := 0; offset < before; offset += recordsPerSegment {
		old = append(old, fmt.Sprintf("%020d.*", offset))
	}
	n.shell("cd d1/" + topic + "-0 && touch -d '6 days ago' " + strings.Join(old, " ") + " && find . -mtime +4 -delete")
}

// withTopicID returns those of these topics whose partition has a partition.metadata on the node.
func (n *relaidNode) withTopicID(topics ...string) string {
	return strings.Join(slices.DeleteFunc(topics, func(topic string) bool {
		return len(glob(n.t, n.dir(), "d?", topic+"-0", "partition.metadata")) == 0
	}), " ")
}

// paste runs a printed command of kstorage in a shell. It must succeed.
func (n *relaidNode) paste(command string) {
	n.t.Helper()
	n.shell(strings.Replace(command, "kstorage", `"`+lab.kstorage+`"`, 1))
}

// localize turns a page's commands for the topic orders into those for a topic in the node's directory d1.
// replacements has more pairs of an old and a new text, which take precedence.
func (n *relaidNode) localize(commands, topic string, replacements ...string) string {
	return strings.NewReplacer(append(replacements,
		"sudo -u kafka ", "",
		"kstorage ", `"`+lab.kstorage+`" `,
		"kafka:kafka", fmt.Sprintf("%d:%d", os.Getuid(), os.Getgid()),
		"/etc/kafka/", "",
		"/var/lib/kafka", "d1",
		"/var/lib/", "",
		"orders", topic,
	)...).Replace(commands)
}

// writeTopicIDs runs the node's boot line with --write-topic-ids. It must succeed.
func (n *relaidNode) writeTopicIDs() {
	n.t.Helper()
	n.paste("kstorage format --auto server.properties --write-topic-ids --kafka-version " + n.release.version)
}

// listsRecords fails until a running broker has stored a high watermark above 0 for a topic.
func (n *relaidNode) listsRecords(topic string) error {
	text, err := os.ReadFile(filepath.Join(n.dirs[0], "replication-offset-checkpoint"))
	if err == nil && !regexp.MustCompile(`(?m)^`+topic+` 0 [1-9]`).Match(text) {
		return fmt.Errorf("the checkpoint is %q", text)
	}
	return err
}
