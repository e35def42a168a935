//go:build interop

package interop

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// promptRetention are the settings of a broker that deletes and compacts without its usual pauses.
var promptRetention = []string{
	"log.initial.task.delay.ms=0", "log.retention.check.interval.ms=50", "log.cleaner.backoff.ms=50",
}

// checkRecordsAfterRetention reads a topic after a whole round of retention. That round lies between two deletions in
// another topic. Retention deletes only below the high watermark, so the topic must first have its leaders.
func checkRecordsAfterRetention(t *testing.T, c *brokerCluster, broker *server, topic string, count int) {
	t.Helper()
	eventually(t, "the leaders of "+topic, func() error {
		for _, line := range partitionLine.FindAllStringSubmatch(c.tool(t, topicTool, "--describe --topic "+topic), -1) {
			if line[3] == "none" {
				return errors.New(line[0])
			}
		}
		return nil
	})
	c.create(t, "expiring", "--partitions 2 --replication-factor 1 --config retention.ms=1")
	for range 3 { // the first may be in a round that has passed the topic before it had a leader
		produce(t, broker.node, "expiring")
		broker.wait(t, `partition=expiring-0, .* Incremented log start offset`)
	}
	checkRecords(t, broker.node, topic, count)
}

// TestAutoOnClosedPartitions stops a broker cleanly, after its first run and after an idle one.
func TestAutoOnClosedPartitions(t *testing.T) {
	t.Parallel()
	for _, r := range testedReleases(t) {
		t.Run(r.version, func(t *testing.T) {
			n := newRelaidNode(t, r, 1, "broker,controller", nil)
			n.properties = append(n.properties, promptRetention...)
			n.properties = append(n.properties, "log.segment.delete.delay.ms=3600000") // the test looks for such files
			n.write(t, n.quorum)
			n.start()
			writeEachKindOfPartition(n)
			stopAndCompareFiles(n)
			n.start()
			stopAndCompareFiles(n)
		})
	}
}

func writeEachKindOfPartition(n *relaidNode) {
	t := n.t
	for topic, settings := range map[string]string{
		"empty":     "",
		"deleted":   "",
		"of-1970":   "--config retention.ms=-1",
		"expired":   "--config retention.ms=1",
		"rolled":    "--config segment.ms=1",
		"compacted": "--config segment.ms=1 --config cleanup.policy=compact --config min.cleanable.dirty.ratio=0",
	} {
		n.cluster().create(t, topic, "--partitions 1 --replication-factor 1 "+settings)
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(n.brokerAddress()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	write := func(topic string, at time.Time) {
		record := &kgo.Record{Topic: topic, Key: []byte("key"), Value: []byte("value"), Timestamp: at}
		if err := client.ProduceSync(t.Context(), record).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	write("of-1970", time.UnixMilli(0))
	begin := time.Now().Add(-time.Minute)
	for _, topic := range []string{"deleted", "expired", "rolled", "compacted"} {
		for i := range 3 { // the timestamps roll the segments
			write(topic, begin.Add(time.Duration(i)*time.Second))
		}
	}
	n.cluster().tool(t, topicTool, "--delete --if-exists --topic deleted")
	for _, pattern := range []string{
		"deleted-0.*-delete", "expired-0/*3.log", "rolled-0/*2.log", "compacted-0/*.log.deleted",
	} {
		eventually(t, pattern, func() error {
			if len(glob(t, n.dir(), "d?", pattern)) == 0 {
				return os.ErrNotExist
			}
			return nil
		})
	}
}

func stopAndCompareFiles(n *relaidNode) {
	t := n.t
	describeFiles := func() map[string]string {
		files := map[string]string{}
		for _, path := range glob(t, n.dir(), "d?", "*", "*") {
			info, err := os.Stat(path)
			if err != nil {
				t.Fatal(err)
			}
			files[path] = fmt.Sprint(info.Size(), info.ModTime())
		}
		return files
	}
	n.stop()
	before := describeFiles()
	n.auto(0, noMessage)
	if after := describeFiles(); !maps.Equal(before, after) {
		t.Errorf("the files were\n%v\nand are\n%v", before, after)
	}
	if records := glob(t, n.dir(), "d?", ".kafka_cleanshutdown"); len(records) != 2 {
		t.Errorf("the clean shutdown is recorded in %q", records)
	}
}
