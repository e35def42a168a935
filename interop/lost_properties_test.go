//go:build interop

package interop

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestPrintedProperties deletes the meta.properties of a combined Kafka node, and writes the file that --auto prints.
// The node is the only voter, so it starts only if it can lead.
func TestPrintedProperties(t *testing.T) {
	t.Parallel()
	n := newNode(t, t.TempDir(), 1, "broker,controller", []string{"d1", "d2"})
	byKstorage.format(t, n.write(t, bootstrapServers(n)), "--standalone")
	c := &brokerCluster{servers: map[int]*server{}, admin: []string{"--bootstrap-server", n.brokerAddress()}}
	c.start(t, ofKafka, n)
	c.create(t, "orders", "--partitions 2 --replication-factor 1") // one partition on each disk
	produce(t, n, "orders")
	stopServers(t, c.servers[1])

	directoryID := regexp.MustCompile(`directory\.id=.*`)
	file := filepath.Join(n.metadata, "meta.properties")
	want := directoryID.FindString(readFile(t, file))
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	refusal := byKstorage.run(t, n, "format", "--auto")
	printed := strings.Join(regexp.MustCompile(`(?m)^ +[a-z.]+=.*\n`).FindAllString(refusal.stderr, -1), "")
	if refusal.exit != 1 || directoryID.FindString(printed) != want {
		t.Fatalf("want %s: %s", want, refusal)
	}
	writeFile(t, file, printed)
	if r := byKstorage.run(t, n, "format", "--auto"); r.exit != 0 || r.stderr != "" {
		t.Fatal(r)
	}
	c.start(t, ofKafka, n)
	checkRecords(t, n, "orders", 2)
}
