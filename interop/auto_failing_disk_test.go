//go:build interop

package interop

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"kstorage/internal/base/shell"
	"kstorage/interop/sweep"
)

// TestMoveFromFailingDisk moves the last replica in sync to a new disk, with one wrong byte in an old segment. It
// follows "Move a partition by hand" and "Restore a saved replica" in docs/repair-a-partition.md. The sweep restores
// the original in place of the saved replica.
func TestMoveFromFailingDisk(t *testing.T) {
	t.Parallel()
	for _, r := range testedReleases(t) {
		t.Run(r.version+"/saved replica", func(t *testing.T) {
			p := moveAndCut(t, r)
			p.restore(filepath.Join(p.second.dir(), "saved"), "orders")
			p.requireRecords("orders", 0, 30)
			p.first.fill("orders", 30, 40)
			p.requireRecords("orders", 0, 40)
		})
		t.Run(r.version+"/original", func(t *testing.T) {
			sweep.Only(t)
			p := moveAndCut(t, r)
			p.restore(filepath.Join(p.first.dir(), "original"), "orders")
			p.waitInSync()
			for _, n := range p.both() {
				n.requireStored("orders", 0, 30)
			}
		})
	}
}

// moveAndCut leaves both replicas with 5 of 30 records, and each broker with the copy that the warning asks for.
func moveAndCut(t *testing.T, r *release) brokerPair {
	p := startBrokerPair(t, r)
	n := p.first
	p.create("orders", 30)
	p.second.stop()
	n.stop()
	segment := filepath.Join(n.dirs[0], "orders-0", "00000000000000000000.log")
	writeFile(t, segment, strings.Replace(readFile(t, segment), "record 5.", "record X.", 1))

	n.shell("mkdir d2 && cp -a d1/orders-0 d2 && diff -r d1/orders-0 d2/orders-0")
	n.shell("mkdir original && mv d1/orders-0 original")
	n.set("log.dirs", "d2")
	n.auto(0, `new directory id: orders-0\..* keep the originals, and save the other replicas before the start`)
	p.second.shell("mkdir saved && cp -a d1/orders-0 saved")
	n.start()
	n.restartForLeaders()
	p.second.start()
	p.requireRecords("orders", 0, 5)
	return p
}

// TestRestoreOfOldRecords lets a replica lead that has lost its old segments, and then follows "Restore a saved
// replica" in docs/repair-a-partition.md. The topic trimmed has lost its old records to kafka-delete-records.sh.
func TestRestoreOfOldRecords(t *testing.T) {
	t.Parallel()
	for _, r := range testedReleases(t) {
		t.Run(r.version, func(t *testing.T) {
			// Kafka stores a log start offset only until retention has deleted the segments below it.
			p := startBrokerPair(t, r, "log.initial.task.delay.ms=3600000")
			n := p.first
			p.create("orders", 50)
			p.create("trimmed", 50)
			writeFile(t, filepath.Join(n.dir(), "offsets.json"),
				`{"version": 1, "partitions": [{"topic": "trimmed", "partition": 0, "offset": 25}]}`)
			n.cluster().tool(t, deletionTool, "--offset-json-file "+filepath.Join(n.dir(), "offsets.json"))
			n.requireOffsets("trimmed", 25, 50)
			p.second.stop()
			n.stop()
			n.clean("orders", 30)
			p.second.shell("mkdir saved && cp -a d1/orders-0 d1/trimmed-0 saved")
			n.writeTopicIDs()
			p.start()
			p.second.running.seen = 0 // it may have fetched before it has logged its start
			p.second.running.wait(t, `partition=orders-0, .* Incremented log start offset to 30`)
			n.requireOffsets("orders", 30, 50)

			for _, n := range p.both() {
				n.properties = append(n.properties, promptRetention...)
				n.write(t, n.quorum)
			}
			p.restore(filepath.Join(p.second.dir(), "saved"), "orders", "trimmed")
			p.requireRecords("orders", 0, 50)
			p.requireRecords("trimmed", 0, 50)
			n.stop() // only the second broker had stored the offset 30
			p.second.requireOffsets("orders", 0, 50)
			p.second.requireStored("orders", 0, 50)
		})
	}
}

// restore follows "Restore a saved replica" for topics whose copies are in the directory saved.
func (p brokerPair) restore(saved string, topics ...string) {
	steps := numberedSteps(p.t, "repair-a-partition.md", "Restore a saved replica")
	for _, n := range p.both() {
		n.stop()
	}
	for _, n := range p.both() {
		for _, topic := range topics {
			dir := filepath.Base(filepath.Dir(glob(p.t, n.dir(), "d?", topic+"-0")[0]))
			n.shell(fmt.Sprintf("mv %[2]s . && cp -a %[1]s %[2]s && diff -r %[1]s %[2]s",
				shell.Quote(filepath.Join(saved, topic+"-0")), filepath.Join(dir, topic+"-0")))
			n.auto(0, noMessage)
			n.shell(n.localize(steps[3][0], topic, "/var/lib/kafka", dir))
		}
	}
	p.start()
}
