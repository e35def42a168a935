//go:build interop

package interop

import (
	"os"
	"strings"
	"testing"
)

// TestFormatAddsDirectory adds a log directory to a node that kafka-storage formatted, while Kafka runs on it.
func TestFormatAddsDirectory(t *testing.T) {
	t.Parallel()
	n := newNode(t, t.TempDir(), 1, "broker,controller", []string{"d1"})
	byKafka.format(t, n.write(t, bootstrapServers(n)), "-s")
	c := boot(t, "4.4-IV2", n)

	n.dirs = append(n.dirs, n.dirs[0]+"-added")
	n.properties = append(n.properties, "log.dirs="+strings.Join(n.dirs, ","))
	n.write(t, bootstrapServers(n))
	more := []string{"-t", clusterID, "-s", "-g"}
	want := "Formatting data directory " + n.dirs[1] + " with metadata.version 4.4-IV2."
	if r := byKstorage.run(t, n, "format", more...); r.exit != 0 || formatting(r) != want {
		t.Error(r)
	}
	if r := byKstorage.run(t, n, "start"); r.exit != 1 || !strings.Contains(r.stderr, "lock") {
		t.Errorf("Kafka's lock should keep a second server out: %s", r)
	}
	c.stop(t)
	checkInfo(t, n)
	c = boot(t, "4.4-IV2", n)
	c.checkQuorum(t, []int{1}, nil)
	c.checkFeatures(t, "1")
	retryKafkaTool(t, topicTool, "--bootstrap-server", n.brokerAddress(),
		"--create", "--if-not-exists", "--topic", "both", "--partitions", "2")
	eventually(t, "a partition in the added directory", func() error {
		_, err := os.Stat(n.dirs[1] + "/both-0")
		if err != nil {
			_, err = os.Stat(n.dirs[1] + "/both-1")
		}
		return err
	})
	c.stop(t)
	checkInfo(t, n)
	checkDumps(t, n)
}
