//go:build interop

package interop

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kstorage/interop/namespaces"
	"kstorage/interop/sweep"
)

// TestFullDisk fills one of two disks of a Kafka broker, and follows "Move a partition by hand" in
// docs/repair-a-partition.md. Kafka does not close the partitions of a failed disk.
func TestFullDisk(t *testing.T) {
	t.Parallel()
	namespaces.Require(t)
	for _, r := range testedReleases(t) {
		t.Run(r.version+"/auto", func(t *testing.T) {
			moveFromFullDisk(t, r, `"$KSTORAGE" format --auto server.properties --kafka-version `+r.version)
		})
		t.Run(r.version+"/by hand", func(t *testing.T) {
			sweep.Only(t)
			moveFromFullDisk(t, r, `rm "$(ls d1/orders-0/*.index | tail -n 1)"`)
		})
	}
}

// moveFromFullDisk runs repair as step 3 of the page.
func moveFromFullDisk(t *testing.T, r *release, repair string) {
	dir := t.TempDir()
	controller := newNode(t, dir, 1, "controller", []string{"d1"})
	quorum := bootstrapServers(controller)
	broker := newNode(t, dir, 4, "broker", []string{"d1", "d2"}, promptRetention...).write(t, quorum)
	mounts := mountSmallDisk(t, broker.dirs[1], "1m")
	shell := func(line string) {
		t.Helper()
		command := mounts.enter("sh", "-ec", `cd "$1"; KSTORAGE=$2; `+line, "sh", broker.dir(), lab.kstorage)
		result := runCommand(t, "nsenter", "", nil, command...)
		t.Log(result)
		requireExit0(t, result)
	}
	onSmallDisk := engine{name: "Kafka", start: func(t *testing.T, n *node) *server {
		return runServer(t, n, exec.Command("nsenter", mounts.enter(r.serverCommand(t, n).Args...)...))
	}}
	c := &brokerCluster{servers: map[int]*server{}, admin: toBroker(broker).args}
	c.start(t, autoKafka(r, "--kafka-version", r.version), controller.write(t, quorum))
	shell(`"$KSTORAGE" format --auto server.properties --kafka-version ` + r.version)
	c.start(t, onSmallDisk, broker)
	c.create(t, "first", "--partitions 1 --replication-factor 1") // so that the next topic gets the other disk
	eventually(t, "a partition in d1", func() error {
		_, err := os.Stat(filepath.Join(broker.dirs[0], "first-0"))
		return err
	})
	c.create(t, "orders", "--partitions 1 --replication-factor 1 --config segment.ms=3600000")
	acknowledged := produceUntilFailure(t, c.servers[4], "orders")

	stopServers(t, c.servers[4])
	shell("test -f d1/.kafka_cleanshutdown")
	shell("rm d2/orders-0/00000000000000000000.*")                  // the old segment, and no other file
	shell("cp -a d2/orders-0 d1; truncate -s 1K d1/orders-0/*.log") // as if the copy was interrupted
	shell("diff -r d2/orders-0 d1/orders-0 | grep '[.]log '; mv d1/orders-0 interrupted")
	shell("cp -a d2/orders-0 d1; diff -r d2/orders-0 d1/orders-0; mv d2/orders-0 original")
	shell(repair)
	c.start(t, onSmallDisk, broker)
	c.tool(t, electionTool, "--election-type preferred --all-topic-partitions")
	checkRecordsAfterRetention(t, c, c.servers[4], "orders", acknowledged)
}

// mountNamespace is the id of a process that keeps mounts of its own.
type mountNamespace int

// mountSmallDisk mounts a file system until the test ends. Its size is a number with k or m.
func mountSmallDisk(t *testing.T, dir, size string) mountNamespace {
	const script = `mkdir "$1"; mount -t tmpfs -o "size=$2" tmpfs "$1"; echo ready; exec cat`
	holder, err := startProcess(exec.Command("unshare", "--mount", "sh", "-ec", script, "sh", dir, size))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(holder.kill)
	if err := holder.Await(regexp.MustCompile("(?m)^ready$")); err != nil {
		t.Fatal(err)
	}
	return mountNamespace(holder.PID())
}

// enter returns the arguments with which nsenter runs a command that sees the mounts.
func (m mountNamespace) enter(command ...string) []string {
	return slices.Concat([]string{"--target", strconv.Itoa(int(m)), "--mount"}, command)
}

// produceUntilFailure writes until the broker gives up the disk, and returns the number of acknowledged records. That
// leaves out the first record, which is so old that it gets a segment of its own.
func produceUntilFailure(t *testing.T, broker *server, topic string) (acknowledged int) {
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.node.brokerAddress()), kgo.DisableIdempotentWrite(),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	old := &kgo.Record{Topic: topic, Timestamp: time.Now().Add(-24 * time.Hour)}
	if err := client.ProduceSync(t.Context(), old).FirstErr(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	done := make(chan struct{})
	go func() {
		defer close(done)
		for client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: make([]byte, 50_000)}).FirstErr() == nil {
			acknowledged++
		}
	}()
	broker.wait(t, "No space left on device")
	broker.wait(t, "Stopping serving logs in dir")
	cancel()
	<-done
	if acknowledged < 10 {
		t.Fatalf("the disk has taken only %d records", acknowledged)
	}
	return acknowledged
}
