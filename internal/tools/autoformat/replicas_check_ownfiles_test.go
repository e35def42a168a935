package autoformat

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/google/uuid"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/evidence"
	"kstorage/internal/base/kafkaid"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/storage/partitionlog"
	"kstorage/internal/tools/autoformat/inventory"
	"kstorage/internal/tools/autoformat/lostreplicas"
	"kstorage/internal/tools/health"
)

const (
	highWatermarksName = partitionlog.HighWatermarksName
	recoveryPointsName = partitionlog.RecoveryPointsName
)

// usedBroker is a broker with the data directories d1 and d2, and its metadata in m.
type usedBroker struct {
	*machine
	image   *metadata.Image
	ids     []uuid.UUID // of d1 and d2
	topicID byte
}

// newUsedBroker returns a broker that has run. It has a-0 in d1 and b-0 in d2, each with a replica on broker 2.
func newUsedBroker(t *testing.T, roles string) *usedBroker {
	b := &usedBroker{machine: newMachine(t, roles, "log.dirs=$/d1,$/d2", "metadata.log.dir=$/m")}
	b.format()
	for _, dir := range inventory.Read(b.options().Config).Dirs[:2] {
		b.ids = append(b.ids, uuid.UUID(dir.Properties.DirectoryID))
	}
	b.image = metadata.NewImage()
	b.replay(&record.FeatureLevel{Name: features.MetadataVersionName, FeatureLevel: int16(features.LatestKafka)})
	b.register(b.ids...)
	for i, topic := range []string{"a", "b"} {
		b.assign(topic, b.ids[i], 1, 2)
		b.createPartition(fmt.Sprintf("d%d/%s-0", i+1, topic))
		b.write(fmt.Sprintf("d%d/%s", i+1, highWatermarksName), "0\n1\n"+topic+" 0 7\n")
	}
	return b
}

func (b *usedBroker) replay(r record.Record) {
	must(b.t, b.image.Replay(r, b.image.Offset+1))
	b.saveLog()
}

func (b *usedBroker) register(directories ...uuid.UUID) {
	b.replay(&record.RegisterBroker{Version: 3, BrokerID: 1, Fenced: true, LogDirs: directories})
}

// assign makes broker 1 the leader of the only partition of a topic.
func (b *usedBroker) assign(topic string, directory uuid.UUID, replicas ...int32) {
	known, exists := b.image.TopicByName(topic)
	if !exists {
		b.topicID++
		known.ID = uuid.UUID{b.topicID}
		b.replay(&record.Topic{Name: topic, TopicID: known.ID})
	}
	directories := []uuid.UUID{directory, {9}}[:len(replicas)]
	must(b.t, b.image.SetPartition(known.ID, metadata.Partition{
		Leader: replicas[0], Replicas: metadata.BrokersOf(replicas...), ISR: metadata.BrokersOf(replicas...),
		Directories: metadata.DirectoriesOf(directories...),
	}))
	b.saveLog()
}

const logName = "m/__cluster_metadata-0"

func (b *usedBroker) saveLog() { b.saveLogAt(100) }

func (b *usedBroker) saveLogAt(end int) {
	var file bytes.Buffer
	must(b.t, snapshot.Write(&file, snapshot.Header{LeaderEpoch: 1}, b.image.WriteSnapshot))
	b.remove(logName)
	b.write(fmt.Sprintf("%s/%020d-0000000001.checkpoint", logName, end), file.String())
}

// upgradeKafka appends the records of a later release to the log: its level, and a type that is unknown here. The topic
// c then gets a replica in d2.
func (b *usedBroker) upgradeKafka() {
	partition := record.NewPartition(1)
	partition.TopicID = uuid.UUID{0xc}
	partition.PartitionID = 0
	partition.Replicas = []int32{1, 2}
	partition.ISR = partition.Replicas
	partition.Directories = []uuid.UUID{b.ids[1], {9}}
	var segment []byte
	for i, value := range [][]byte{
		snapshot.FeatureLevel(features.MetadataVersionName, 99),
		{1, 120, 0, 0},
		snapshot.Encode(&record.Topic{Name: "c", TopicID: partition.TopicID}),
		snapshot.Encode(partition),
	} {
		header := record.BatchHeader{BaseOffset: int64(100 + i), LeaderEpoch: 1}
		segment = record.AppendBatch(segment, header, record.Entry{Value: value})
	}
	b.write(logName+"/00000000000000000100.log", string(segment))
	b.createPartition("d2/c-0")
}

func (b *usedBroker) dropD2() { b.set("log.dirs=$/d1") }

// failD2 makes d2 unreadable, also for root.
func (b *usedBroker) failD2() {
	b.remove("d2/meta.properties")
	b.mkdir("d2/meta.properties")
}

func (b *usedBroker) drainD2() {
	b.assign("b", b.ids[0], 1, 2)
	must(b.t, os.Rename(b.path("d2/b-0"), b.path("d1/b-0")))
}

func TestBrokerAsksTheLeaderUnlessItHasItsReplicas(t *testing.T) {
	const (
		passes  = `nothing$`
		lost    = `error.*waits for a leader, because this broker has lost replicas.*--config F --accept-lost-replicas\n`
		unknown = `error.*waits for a leader, because this broker may have lost replicas \(`
	)
	neverRan := func(b *usedBroker) {
		b.remove(logName, "d1/a-0", "d2/b-0", "d1/"+highWatermarksName, "d2/"+highWatermarksName)
	}
	for _, c := range []struct {
		name     string
		accident func(*usedBroker)
		want     string
	}{
		{"restart", func(*usedBroker) {}, passes},
		{"added disk", func(b *usedBroker) { b.set("log.dirs=$/d1,$/d2,$/d3") }, passes},
		{"never ran", neverRan, passes},
		{"newer Kafka", (*usedBroker).upgradeKafka, `nothing\nthe metadata log has a record of an unknown type`},
		{"metadata.version 3.3-IV0", func(b *usedBroker) {
			header := record.BatchHeader{BaseOffset: 100, LeaderEpoch: 1}
			level := record.Entry{Value: snapshot.FeatureLevel(features.MetadataVersionName, 4)}
			b.write(logName+"/00000000000000000100.log", string(record.AppendBatch(nil, header, level)))
		}, passes},
		{"never ran, added disk", func(b *usedBroker) {
			neverRan(b)
			b.set("log.dirs=$/d1,$/d2,$/d3")
		}, passes},
		{"failed disk that is listed", (*usedBroker).failD2, passes},
		{"drained disk", func(b *usedBroker) {
			b.drainD2()
			b.dropD2()
		}, `nothing\nthe cluster knows broker 1 with another disk\. `},
		{"power failure before a topic is created", func(b *usedBroker) { b.assign("new", b.ids[0], 1, 2) }, passes},
		{"power failure before a directory is chosen", func(b *usedBroker) {
			b.assign("new", metadata.UnassignedDirectory, 1, 2)
		}, passes},
		{"power failure before the log has a topic", func(b *usedBroker) { b.createPartition("d1/new-0") }, passes},
		{"only replica on a dropped disk", func(b *usedBroker) {
			b.assign("b", b.ids[1], 1)
			b.dropD2()
		}, `nothing\n.*another disk, which had the only replica of b-0`},
		{"only replica deleted", func(b *usedBroker) {
			b.assign("b", b.ids[1], 1)
			b.remove("d2/b-0")
		}, `nothing\nbroker 1 has lost the only replica of b-0`},

		{"emptied disk", func(b *usedBroker) { b.remove("d2") }, lost},
		{"dropped disk", (*usedBroker).dropD2, lost},
		{"dropped disk under a newer Kafka", func(b *usedBroker) {
			b.drainD2()
			b.upgradeKafka()
			b.dropD2()
		}, lost},
		{"dropped disk that had failed", func(b *usedBroker) {
			b.register(b.ids[0])
			b.dropD2()
		}, lost},
		{"dropped disk whose replica was reported as lost", func(b *usedBroker) {
			b.register(b.ids[0])
			b.assign("b", metadata.LostDirectory, 1, 2)
			b.dropD2()
		}, lost},
		{"dropped disk before its replica was reported", func(b *usedBroker) {
			b.assign("b", metadata.UnassignedDirectory, 1, 2)
			b.dropD2()
		}, lost},
		{"one disk failed, one dropped", func(b *usedBroker) {
			b.failD2()
			b.set("log.dirs=$/d2")
		}, lost},
		{"partition deleted", func(b *usedBroker) { b.remove("d2/b-0") }, lost},
		{"partition deleted beside a failed disk", func(b *usedBroker) {
			b.failD2()
			b.remove("d1/a-0")
		}, lost},
		{"all but meta.properties deleted", func(b *usedBroker) {
			b.remove("d2/b-0", "d2/"+highWatermarksName)
		}, unknown + "it lacks b-0"},
		{"partition deleted, and its list is torn", func(b *usedBroker) {
			b.remove("d2/b-0")
			b.write("d2/"+highWatermarksName, "0\n1\n")
		}, unknown + "it lacks b-0"},
		{"emptied disk under a newer Kafka, whose records may hide replicas", func(b *usedBroker) {
			b.drainD2()
			b.upgradeKafka()
			must(b.t, os.Rename(b.path("d2/c-0"), b.path("d1/c-0")))
			b.remove("d2")
		}, unknown + "its disks have changed"},
		{"log moved aside", func(b *usedBroker) { b.remove(logName) }, unknown + ".* has no metadata log"},
		{"log moved aside, and no partition is left", func(b *usedBroker) {
			b.remove(logName, "d1/a-0")
			b.dropD2()
		}, unknown},
		{"log moved aside, and no data disk is left", func(b *usedBroker) { b.remove(logName, "d1", "d2") }, unknown},
		{"metadata.log.dir dropped", func(b *usedBroker) { b.set("metadata.log.dir=$/d1") }, unknown},
		{"stale log beside a dropped disk", func(b *usedBroker) {
			b.drainD2()
			b.createPartition("d1/new-0")
			b.dropD2()
		}, unknown + "it has the partition new-0, which is not in its metadata log"},
		{"log that is hardly fetched again", func(b *usedBroker) {
			b.image = metadata.NewImage()
			b.replay(&record.FeatureLevel{Name: features.MetadataVersionName, FeatureLevel: int16(features.LatestKafka)})
		}, unknown + "it has the partition a-0, which is not in its metadata log"},
		{"log that is hardly fetched again, beside replicas that were given up", func(b *usedBroker) {
			neverRan(b)
			b.image = imageAt(b.t, "4.4")
			b.saveLog()
			for _, suffix := range []string{"-delete", "-stray", "-future"} {
				b.mkdir("d1/a-0." + strings.Repeat("0", 32) + suffix)
			}
		}, passes},
		{"all but meta.properties deleted on each data disk", func(b *usedBroker) {
			neverRan(b)
			b.saveLog()
		}, unknown + "it lacks"},
		{"partition deleted, and its list is unreadable", func(b *usedBroker) {
			b.remove("d2/b-0")
			b.fail("ReadFile", "d2/"+highWatermarksName, syscall.EIO)
		}, unknown + "it lacks b-0"},
		{"partition deleted, and its list is forbidden", func(b *usedBroker) {
			b.remove("d2/b-0")
			b.fail("ReadFile", "d2/"+highWatermarksName, syscall.EACCES)
		}, "error\ncannot read which partitions"},
		{"partition deleted, and its list ends within a line", func(b *usedBroker) {
			b.remove("d2/b-0")
			b.write("d2/"+highWatermarksName, "0\n1\nb")
		}, unknown + "it lacks b-0"},
		{"an unreadable file may show a run", func(b *usedBroker) {
			neverRan(b)
			b.fail("Stat", "d2/"+logdir.CleanShutdownName, syscall.EIO)
		}, unknown + ".* has no metadata log"},
		{"failed disk whose replica was reported as lost", func(b *usedBroker) {
			b.assign("b", metadata.LostDirectory, 1, 2)
			b.remove("d2/b-0")
			b.failD2()
		}, passes},
		{"added disk that fails", func(b *usedBroker) {
			b.set("log.dirs=$/d1,$/d2,$/d3")
			b.failFormatting("d3")
		}, ioError},
		{"dropped disk, beside a running server", func(b *usedBroker) {
			b.dropD2()
			b.fail("Lock", "d1/"+logdir.LockFile, disk.ErrLocked)
		}, lost},
		{"dropped disk, with a meta.properties of version 2", func(b *usedBroker) {
			b.write("d1/meta.properties",
				"version=2\nnode.id=1\ncluster.id="+testCluster+"\ndirectory.id="+kafkaid.String(b.ids[0]))
			b.dropD2()
		}, lost},
		{"kstorage on an emptied disk", func(b *usedBroker) {
			b.kstorage = true
			b.remove("d2")
		}, lost},
		{"kstorage on an added disk, beside a running server", func(b *usedBroker) {
			b.kstorage = true
			b.set("log.dirs=$/d1,$/d2,$/d3")
			b.fail("Lock", "d1/"+logdir.LockFile, disk.ErrLocked)
		}, "error.*locked"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newUsedBroker(t, "broker")
				c.accident(b)
				b.expect(b.options(), c.want)
			})
		})
	}
}

func TestCombinedNodeWithLostReplicas(t *testing.T) {
	const atOnce = `error\nbroker 1 has lost replicas.*`
	for list, want := range map[string]string{
		"controller.quorum.voters=1@n1:9093,2@n2:9093,3@n3:9093": `error.*after 1m0s: it waits for a leader.*`,
		"controller.quorum.voters=1@n1:9093,2@n2:9093":           atOnce + "without this node.*",
		"controller.quorum.bootstrap.servers=n1:9093":            atOnce + "knows no other controller.*",
	} {
		synctest.Test(t, func(t *testing.T) {
			b := newUsedBroker(t, "broker,controller")
			b.set(list)
			b.expect(b.options(), "nothing$")
			b.dropD2()
			b.expect(b.options(), want+"run: kstorage format --auto --config F --accept-lost-replicas\n")
		})
	}
}

// A controller that is formatted for Kafka before 4.4 has no log either until its first start.
func TestCombinedNodeWithoutItsLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newUsedBroker(t, "broker,controller")
		b.remove(logName)
		b.write("m/bootstrap.checkpoint", "")
		b.expect(b.options(), "error.*check that the disk is mounted\n"+
			"do not start this node without its metadata log.*disaster-recovery.md")

		n := b.node()
		n.replicas.Loss = &lostreplicas.Loss{HasMetadataRecords: evidence.No()}
		view := viewOf(b.image)
		view.quorum = evidence.Of(&health.Quorum{})
		view.behind = evidence.Of([]int32{3})
		if p := n.judgeJoin(view); p != nil {
			t.Errorf("an observer waits for %v", p)
		}
		own := uuid.UUID(n.dirs.Metadata().Properties.DirectoryID)
		view.voterSet = []raft.Voter{{Key: raft.ReplicaKey{NodeID: 1, DirectoryID: own}}}
		matches(t, fmt.Sprint(n.judgeJoin(view)), `voter 3 to catch up`)
	})
}

func TestAcceptedLossHoldsUntilTheBrokerRuns(t *testing.T) {
	const accepted = `nothing.*broker 1 has lost replicas, and starts because of --accept-lost-replicas$`
	for name, change := range map[string]func(*usedBroker){
		"the log grows":        func(b *usedBroker) { b.saveLogAt(200) },
		"another replica goes": func(b *usedBroker) { b.remove("d1/a-0") },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newUsedBroker(t, "broker")
				b.write("d1/"+logdir.CleanShutdownName, "")
				b.dropD2()
				o := b.options()
				o.AcceptLostReplicas = true
				o.DryRun = true
				b.expect(o, accepted)
				if b.has("m/"+acceptedName) || !b.has("d1/"+logdir.CleanShutdownName) {
					t.Error("a dry run has changed files")
				}
				o.DryRun = false
				b.expect(o, accepted)
				if b.has("d1/" + logdir.CleanShutdownName) {
					t.Error("the broker still claims to have all its records")
				}
				b.expect(b.options(), accepted)
				change(b)
				b.expect(b.options(), "error.*has lost replicas")
			})
		})
	}
}

// After a manual format of the metadata directory, the log cannot show that a dropped disk had an eligible replica.
func TestNewLogEndsTheClaimOfACleanShutdown(t *testing.T) {
	for _, isNew := range []bool{false, true} {
		b := newUsedBroker(t, "broker")
		b.write("d1/"+logdir.CleanShutdownName, "")
		if isNew {
			b.remove("d1/a-0", "d2/b-0")
			b.image = metadata.NewImage()
			b.replay(&record.FeatureLevel{Name: features.MetadataVersionName, FeatureLevel: int16(features.LatestKafka)})
		}
		b.expect(b.options(), "nothing$")
		if claims := b.has("d1/" + logdir.CleanShutdownName); claims == isNew {
			t.Errorf("the log is new: %t; the broker claims a clean shutdown: %t", isNew, claims)
		}
	}
}

// rm leaves hidden files, both when it deletes the logs by accident, and when it makes room for a new cluster.
func TestCleanShutdownAfterFormattingShowsThatTheBrokerHasRun(t *testing.T) {
	const file = "d2/" + logdir.CleanShutdownName
	for _, roles := range []string{"broker", "broker,controller"} {
		for shutdown, want := range map[int]string{
			-1: `nothing$`,
			+1: `error.*waits for a leader, because this broker may have lost replicas`,
		} {
			synctest.Test(t, func(t *testing.T) {
				m := newMachine(t, roles, "log.dirs=$/d1,$/d2")
				m.format()
				if roles != "broker" {
					m.set("controller.quorum.voters=1@n1:9093,2@n2:9093,3@n3:9093")
				}
				m.remove("d1/__cluster_metadata-0")
				m.write("d1/bootstrap.checkpoint", "") // as for Kafka before 4.4
				m.write(file, "")
				must(t, os.Chtimes(m.path("d2/meta.properties"), second(0), second(0)))
				must(t, os.Chtimes(m.path(file), second(shutdown), second(shutdown)))
				m.expect(m.options(), want)
				// A held broker needs the file for its next run. An empty one must not claim to have all records.
				if isHeld := shutdown > 0; m.has(file) != isHeld {
					t.Errorf("%s: held: %t, has the file: %t", roles, isHeld, m.has(file))
				}
			})
		}
	}
}

func TestControllerWithAnUnreadableLogIsRefused(t *testing.T) {
	m := newMachine(t, "controller")
	m.format()
	m.remove("d1/__cluster_metadata-0")
	m.write("d1/__cluster_metadata-0", "")
	m.expect(m.options(), "error\ncannot read the metadata log of this controller")
}

// Such a controller has no log until its first start, so only other files show that it has lost one.
func TestLoneControllerForAnOlderKafkaWithoutItsLog(t *testing.T) {
	const lost = "error\nthis controller is formatted, but has lost its metadata log"
	for name, c := range map[string]struct{ file, want string }{
		"never ran":  {"notes.txt", "nothing"},
		"a marker":   {logdir.MarkerName, lost},
		"partitions": {"a-0/0.log", lost},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t, "controller", onlyItself)
			m.server = releaseOf(t, "4.0")
			m.format()
			m.write("d1/"+c.file, "")
			m.expect(m.options(), c.want)
		})
	}
}

// No release starts from a bootstrap.checkpoint at this level, so that file does not explain the missing log.
func TestCopyOfTheZeroCheckpointIsNoLog(t *testing.T) {
	m := newMachine(t, "controller")
	m.format()
	must(t, os.Rename(m.path(zeroCheckpoint), m.path("d1/"+checkpoint.BootstrapName)))
	m.expect(m.options(), "error\nthis controller is formatted, but has lost its metadata log")
}

// The way out for its replicas would also let the node vote without its records.
func TestCombinedNodeWithAnEmptyLogIsToldNotToVote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newUsedBroker(t, "broker,controller")
		b.remove(logName)
		b.write(logName+"/00000000000000000000.log", "")
		b.expect(b.online(), "error.*--accept-lost-replicas.*to give the quorum a majority")
	})
}
