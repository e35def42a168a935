package autoformat

import (
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/storage/logdir"
)

// newBrokerWithOnlyReplicas returns a stopped broker whose a-0 and b-0 have no other replica.
func newBrokerWithOnlyReplicas(t *testing.T, roles string) *usedBroker {
	b := newClosedBroker(t, roles)
	b.assign("a", b.ids[0], 1)
	b.assign("b", b.ids[1], 1)
	return b
}

// startOwnLeader starts a leader that has the metadata of the broker. Changes of b.image then reach both.
func (b *usedBroker) startOwnLeader() { b.startLeader().image = b.image }

func (b *usedBroker) crash() {
	b.remove("d1/"+logdir.CleanShutdownName, "d2/"+logdir.CleanShutdownName)
}

// reportD2 is what the controller does when the running broker reports that d2 has failed.
func (b *usedBroker) reportD2() { b.register(b.ids[0]) }

// follow leaves broker 2 alone in the ISR of a topic.
func (b *usedBroker) follow(topic string, directory uuid.UUID, leader int32) {
	known, _ := b.image.TopicByName(topic)
	must(b.t, b.image.SetPartition(known.ID, metadata.Partition{
		Leader: leader, Replicas: metadata.BrokersOf(1, 2), ISR: metadata.BrokersOf(2),
		Directories: metadata.DirectoriesOf(directory, uuid.UUID{9}),
	}))
}

func TestOnlyReplicaOnAnUnmountedDisk(t *testing.T) {
	const (
		waits = `error.*the replicas of broker 1, [^\n]*/d\d is not formatted, and a missing disk has the only replica of `
		ways  = `\ncheck that the disk is mounted[^\n]*\nonly if that disk is lost[^\n]*--accept-lost-replicas\n`
		drop  = `[^\n]*take [^\n]*/d\d out of log.dirs instead\n`
		again = `if format is waiting, restart it, because it does not notice these changes\n`
		warns = `.*another disk, which had the only replica of `
	)
	metadataInD1 := func(b *usedBroker) {
		b.move("__cluster_metadata-0", "m", "d1")
		b.set("metadata.log.dir=$/d1")
	}
	for _, c := range []struct {
		name     string
		accident func(*usedBroker)
		want     string
	}{
		{"a data disk", func(b *usedBroker) { b.remove("d2") }, waits + "b-0" + ways + drop + again + "to wait longer"},
		{"a disk that has dropped out while Kafka ran", func(b *usedBroker) {
			b.reportD2()
			b.remove("d2")
		}, waits + "b-0" + ways + drop + again},
		{"the disk with the metadata", func(b *usedBroker) {
			metadataInD1(b)
			b.remove("d1")
		}, waits + "a-0" + ways + drop + again},
		{"the disk with the metadata of a controller", func(b *usedBroker) {
			metadataInD1(b)
			b.set("process.roles=broker,controller", "listeners=PLAINTEXT://n1:9092,C://n1:9093")
			b.remove("d1")
		}, waits + "a-0" + ways + again},
		{"beside a broker that can delete the topic", func(b *usedBroker) {
			b.replay(&record.RegisterBroker{Version: 3, BrokerID: 2})
			b.remove("d2")
		}, waits + "b-0" + ways + drop + again + `or, if you need no partition of these topics, delete`},
		{"with the last replica in sync of another partition", func(b *usedBroker) {
			b.assign("c", b.ids[1], 1, 2)
			b.remove("d2")
		}, `error.*waits for other leaders[^\n]*: c-0\n`},
		{"with a replica that another broker leads", func(b *usedBroker) {
			b.assign("c", b.ids[1], 1, 2)
			b.follow("c", b.ids[1], 2)
			b.remove("d2")
		}, waits + "b-0" + ways},

		{"all disks are empty", func(b *usedBroker) { b.remove("m", "d1", "d2") }, "joined" + warns + "a-0, b-0"},
		{"only the metadata disk lasts", func(b *usedBroker) { b.remove("d1", "d2") }, "nothing" + warns + "a-0, b-0"},
		{"the disk is out of log.dirs", (*usedBroker).dropD2, "nothing" + warns + "b-0"},
		{"a new disk for a failed one with replicated partitions", func(b *usedBroker) {
			b.assign("b", b.ids[1], 1, 2)
			b.follow("b", b.ids[1], 2)
			b.reportD2()
			b.remove("d2")
		}, "nothing\nthe cluster knows broker 1 with another disk\\. [^\n]*$"},
		{"a failed disk is listed", func(b *usedBroker) {
			b.reportD2()
			b.remove("d2/b-0")
			b.failD2()
		}, "nothing$"},
		{"a failed disk is out of log.dirs", func(b *usedBroker) {
			b.reportD2()
			b.dropD2()
		}, "nothing" + warns + "b-0"},
		{"a disk is added after Kafka has replaced the lost replica", func(b *usedBroker) {
			b.reportD2()
			b.drainD2()
			b.assign("b", b.ids[0], 1)
			b.set("log.dirs=$/d1,$/d3")
		}, "nothing$"},
		{"a disk is added beside one whose failure Kafka has reported", func(b *usedBroker) {
			b.reportD2()
			b.remove("d2/b-0")
			b.failD2()
			b.set("log.dirs=$/d1,$/d2,$/d3")
		}, "nothing$"},
		{"a disk is added beside a failed one", func(b *usedBroker) {
			b.remove("d2/b-0")
			b.failD2()
			b.set("log.dirs=$/d1,$/d2,$/d3")
		}, "nothing$"},
		{"a disk is added before the newest topic is created", func(b *usedBroker) {
			b.assign("new", metadata.UnassignedDirectory, 1)
			b.set("log.dirs=$/d1,$/d2,$/d3")
		}, "nothing$"},
	} {
		runOnFakeTime(t, c.name, func(t *testing.T) {
			b := newBrokerWithOnlyReplicas(t, "broker")
			c.accident(b)
			b.startOwnLeader()
			b.expect(b.online(), c.want)
		})
	}
}

// The ways out need no leader. But the option must not be offered without the warning about the other replicas.
func TestUnmountedDiskOfTheOnlyController(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBrokerWithOnlyReplicas(t, "broker,controller")
		b.set(onlyItself)
		b.assign("c", b.ids[1], 1, 2)
		b.remove("d2")
		b.expect(b.options(), `error\nbroker 1 has lost replicas.*the newest records: c-0\n`)

		b.createPartition("d2/c-0")
		b.expect(b.options(), `error\nbroker 1 lacks the disk with the only replicas of b-0.*--accept-lost-replicas`)
		accepting := b.options()
		accepting.AcceptLostReplicas = true
		b.expect(accepting, `nothing\n.*only replica of b-0.*starts because of --accept-lost-replicas`)
		b.expect(b.options(), `nothing\n.*only replica of b-0[^\n]*$`)
	})
}

func TestStartAfterTheAcceptedLossOfAFailedDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBrokerWithOnlyReplicas(t, "broker")
		b.reportD2()
		b.remove("d2")
		accepting := b.options()
		accepting.AcceptLostReplicas = true
		b.expect(accepting, `nothing\n.*only replica of b-0.*starts because of --accept-lost-replicas`)
		b.expect(b.options(), `nothing\n.*only replica of b-0[^\n]*$`)
	})
}

// Below metadata.version 3.7-IV2, a registration has no directory ids.
func TestOnlyReplicaOnAnUnmountedDiskWithoutDirectoryIDs(t *testing.T) {
	const waits = `error.*d2 is not formatted, and a missing disk has the only replica of b-0\n.* is mounted`
	addD3 := func(b *usedBroker) { b.set("log.dirs=$/d1,$/d2,$/d3") }
	for _, c := range []struct {
		name     string
		accident func(*usedBroker)
		want     string
	}{
		{"a disk is not mounted", func(b *usedBroker) { b.remove("d2") }, waits},
		{"and a partition of the other one was deleted", func(b *usedBroker) { b.remove("d2", "d1/a-0") }, waits},

		{"an added disk", addD3, "nothing$"},
		{"an added disk beside a deleted partition", func(b *usedBroker) {
			addD3(b)
			b.remove("d1/a-0")
		}, "nothing\nbroker 1 has lost the only replica of a-0[^\n]*$"},
		{"moved partitions", func(b *usedBroker) {
			b.move("b-0", "d2", "d1")
			b.remove("d2")
		}, "nothing$"},
		{"a disk is taken out of log.dirs", (*usedBroker).dropD2, "nothing$"},
		{"the start after an accepted loss", func(b *usedBroker) {
			b.remove("d2")
			o := b.online()
			o.AcceptLostReplicas = true
			b.expect(o, "nothing\n.*another disk, which had the only replica of b-0")
		}, "nothing\nbroker 1 has lost the only replica of b-0[^\n]*$"},
	} {
		runOnFakeTime(t, c.name, func(t *testing.T) {
			b := newBrokerWithOnlyReplicas(t, "broker")
			b.assign("a", uuid.Nil, 1)
			b.assign("b", uuid.Nil, 1)
			b.register()
			b.startOwnLeader()
			c.accident(b)
			b.expect(b.online(), c.want)
		})
	}
}

// countingDisk notes each read in the partition d1/a-0.
type countingDisk struct {
	disk.FS
	mu    sync.Mutex
	reads []string
}

func (d *countingDisk) note(method, name string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, rest, found := strings.Cut(name, "/d1/a-0"); found {
		d.reads = append(d.reads, method+" a-0"+strings.TrimPrefix(rest, newest))
	}
}

func (d *countingDisk) Stat(name string) (fs.FileInfo, error) {
	d.note("Stat", name)
	return d.FS.Stat(name)
}

func (d *countingDisk) ReadDir(name string) ([]fs.DirEntry, error) {
	d.note("ReadDir", name)
	return d.FS.ReadDir(name)
}

func (d *countingDisk) Open(name string) (disk.Reader, error) {
	d.note("Open", name)
	return d.FS.Open(name)
}

// Each read counts thousands of times on a large broker, whose start waits for them.
func TestReadsOfAHealthyPartition(t *testing.T) {
	b := newClosedBroker(t, "broker")
	b.write("d1/a-0/leader-epoch-checkpoint", "0\n1\n0 0\n")
	healthy := disk.OS
	t.Cleanup(func() { disk.OS = healthy })
	expectReads := func(want ...string) {
		t.Helper()
		counting := &countingDisk{FS: healthy}
		disk.OS = counting
		b.expect(b.options(), "nothing$")
		if !slices.Equal(counting.reads, want) {
			t.Errorf("the reads are %q, want %q", counting.reads, want)
		}
	}
	expectReads("Open a-0.timeindex", "Stat a-0.timeindex") // beside disk.Names
	b.crash()
	expectReads() // only disk.Names, which stops early
}

func TestPartitionThatArrivesDuringAWaitIsRepaired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newClosedBroker(t, "broker")
		b.remove("d2/b-0")
		b.follow("b", b.ids[1], 2)
		leader := b.startLeader()
		leader.image = b.image
		var copying sync.Once
		leader.refuses = func(kmsg.Request) *kerr.Error {
			copying.Do(func() { b.writePartition("d2/b-0", openIndex) })
			return nil
		}
		b.expect(b.online(), `nothing\n`+repairOf("d2/b-0"))
	})
}

// rm -rf *-* leaves meta.properties and the hidden files. After rm -rf * and a new format, the same files are there,
// but meta.properties is the newer one.
func TestLockAfterFormattingShowsThatABrokerHasCrashed(t *testing.T) {
	for _, c := range []struct {
		name, roles string
		locked      time.Time
		want        string
	}{
		{"a crashed broker", "broker", second(+1), `error.*waits for a leader, because this broker may have lost replicas`},
		{"a broker that was formatted again", "broker", second(-1), `nothing$`},
		{"a combined node whose first start has failed", "broker,controller", second(+1), `nothing$`},
	} {
		runOnFakeTime(t, c.name, func(t *testing.T) {
			m := newMachine(t, c.roles, staticVoters)
			if c.roles == "broker" {
				m.set("node.id=4")
			}
			m.format()
			m.remove("d1/__cluster_metadata-0")
			m.write("d1/bootstrap.checkpoint", "") // as for Kafka before 4.4
			m.write("d1/"+logdir.LockFile, "")
			must(t, os.Chtimes(m.path("d1/meta.properties"), second(0), second(0)))
			must(t, os.Chtimes(m.path("d1/"+logdir.LockFile), c.locked, c.locked))
			m.expect(m.options(), c.want)
		})
	}
}
