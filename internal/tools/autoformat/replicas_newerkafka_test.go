package autoformat

import (
	"fmt"
	"math"
	"os"
	"testing"
	"testing/synctest"

	"github.com/google/uuid"

	"kstorage/features"
	"kstorage/internal/base/evidence"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/tools/remote"
)

// Records that only a newer Kafka writes.
var (
	newerLevel   = record.Entry{Value: snapshot.FeatureLevel(features.MetadataVersionName, 99)}
	newerFeature = record.Entry{Value: snapshot.FeatureLevel("future.version", 1)}
	newerType    = record.Entry{Value: []byte{1, 120, 0, 0}}
	newerControl = record.Entry{Key: []byte{0, 0, 0, 99}, Value: []byte{0, 0, 0}}
	newerVoters  = record.Entry{Key: []byte{0, 0, 0, 6}, Value: []byte{0, 99, 0}}
	newerChange  = withPlainField(record.NewPartitionChange(2))
	newerBroker  = withPlainField(&record.RegisterBroker{Version: 4, BrokerID: 7})
	newerACL     = withPlainField(&record.RemoveAccessControlEntry{})
)

// withPlainField returns the next version of a record without tagged fields, which has one more int32.
func withPlainField(r record.Record) record.Entry {
	value := snapshot.Encode(r)
	value[2]++
	return record.Entry{Value: append(value[:len(value)-1], 0, 0, 0, 5, 0)}
}

// batchesAt encodes each entry as a batch.
func batchesAt(offset int, entries ...record.Entry) (batches []byte) {
	for i, e := range entries {
		header := record.BatchHeader{BaseOffset: int64(offset + i), LeaderEpoch: 1, Control: e.Key != nil}
		batches = record.AppendBatch(batches, header, e)
	}
	return batches
}

func (b *usedBroker) appendToLog(entries ...record.Entry) {
	b.write(logName+"/00000000000000000100.log", string(batchesAt(100, entries...)))
}

func TestFormattedBrokerUnderANewerKafka(t *testing.T) {
	const (
		harmless = `nothing\nthe metadata log has [^\n]*The checks for lost replicas do not need it[^\n]*$`
		misses   = `nothing\nthe metadata log has [^\n]*can therefore miss[^\n]*dropped[^\n]*$`
		lost     = `error.*because this broker has lost replicas`
		upgrade  = `.*\nif Kafka is newer than kstorage, upgrade kstorage[^\n]*\nto wait longer[^\n]*$`
		changed  = `error.*may have lost replicas \(its disks have changed` + upgrade
	)
	restart := func(*usedBroker) {}
	addDisk := func(b *usedBroker) { b.set("log.dirs=$/d1,$/d2,$/d3") }
	emptyDisk := func(b *usedBroker) { b.remove("d2") }
	deleteReplica := func(b *usedBroker) { b.remove("d2/b-0") }
	for _, c := range []struct {
		name     string
		record   record.Entry
		accident func(*usedBroker)
		want     string
	}{
		{"level", newerLevel, restart, `nothing$`},
		{"level, added disk", newerLevel, addDisk, `nothing$`},
		{"level, emptied disk", newerLevel, emptyDisk, lost},
		{"feature, added disk", newerFeature, addDisk, `nothing$`},
		{"control record, added disk", newerControl, addDisk, harmless},
		{"field of an ACL, added disk", newerACL, addDisk, `nothing$`},
		{"field of the producer ids, added disk", withPlainField(&record.ProducerIDs{}), addDisk, harmless},
		{"quorum-state", newerLevel, func(b *usedBroker) {
			b.write(logName+"/quorum-state", `{"leader":{"id":2},"data_version":2}`)
		}, harmless},

		{"type", newerType, restart, misses},
		{"type, added disk", newerType, addDisk, changed},
		{"type, emptied disk", newerType, emptyDisk, lost},
		{"type, deleted replica", newerType, deleteReplica, lost},

		{"field of a partition", newerChange, restart, misses},
		{"field of a partition, emptied disk", newerChange, emptyDisk, changed},
		{"field of a partition, dropped disk", newerChange, (*usedBroker).dropD2, changed},
		{"field of a partition, failed disk", newerChange, (*usedBroker).failD2, misses},
		{"field of a partition, deleted replica", newerChange, deleteReplica, `error.*it lacks b-0` + upgrade},
		{"field of a partition, all but meta.properties deleted", newerChange, func(b *usedBroker) {
			b.remove("d2/b-0", "d2/"+highWatermarksName)
		}, `error.*may have lost replicas`},
		{"field of a partition, replica that is being reassigned away", newerChange, func(b *usedBroker) {
			must(b.t, os.Rename(b.path("d2/b-0"), b.path("d2/b-0.0123abcd-delete")))
		}, misses},
		{"field of a partition, last replica of a disk reassigned away", newerChange, func(b *usedBroker) {
			b.remove("d2/b-0")
			l := timeline{usedBroker: b}
			l.highWatermarks(9)
			l.recoveryPoints(10, withoutB)
			l.writeAt(10, "d1/"+recoveryPointsName, "0\n1\na 0 7\n")
		}, misses},
		{"field of a partition, failed start beside a disk that was drained before", newerChange, func(b *usedBroker) {
			b.assign("b", uuid.UUID{8}, 3, 2)
			b.appendToLog(newerChange)
			b.remove("d2/b-0")
			l := timeline{usedBroker: b}
			l.highWatermarks(9)
			l.failToStart(10)
		}, misses},
		{"field of a partition, last replica of a disk deleted after a failed start", newerChange, func(b *usedBroker) {
			b.remove("d2/b-0")
			l := timeline{usedBroker: b}
			l.highWatermarks(9)
			l.failToStart(10)
		}, `error.*it lacks b-0` + upgrade},
		{"field of a partition, deleted replica after a failed start", newerChange, func(b *usedBroker) {
			b.remove("d2/b-0")
			b.createPartition("d2/c-0")
			l := timeline{usedBroker: b}
			l.writeAt(9, "d2/"+highWatermarksName, "0\n2\nb 0 7\nc 0 7\n")
			l.failToStart(10)
		}, `error.*it lacks b-0` + upgrade},
		{"field of a partition, deleted replica whose name begins that of a renamed one", newerChange, func(b *usedBroker) {
			b.write("d2/"+highWatermarksName, "0\n2\norders 1 7\norders 10 7\n")
			b.mkdir("d2/orders-10.0123abcd-delete")
		}, `error.*it lacks orders-1\)` + upgrade},
		{"field of a partition, deleted replica whose name begins that of a topic", newerChange, func(b *usedBroker) {
			b.remove("d2/b-0")
			b.mkdir("d2/b-0.retry-0.0123abcd-delete")
		}, `error.*it lacks b-0` + upgrade},
		{"field of a partition, added disk", newerChange, addDisk, changed},
		{"field of a partition, deleted replica beside its future copy", newerChange, func(b *usedBroker) {
			must(b.t, os.Rename(b.path("d2/b-0"), b.path("d2/b-0.0123abcd-future")))
		}, `error.*it lacks b-0` + upgrade},
		{"field of a partition, deleted replica beside a file that ends in -delete", newerChange, func(b *usedBroker) {
			b.remove("d2/b-0")
			b.write("d2/do-not-delete", "")
		}, `error.*it lacks b-0` + upgrade},
		{"field of a partition, deleted replica that the log lacks, after a failed start", newerChange, func(b *usedBroker) {
			l := timeline{usedBroker: b}
			l.writeAt(9, "d2/"+highWatermarksName, "0\n2\nb 0 7\nc 0 7\n")
			l.failToStart(10)
		}, `error.*it lacks c-0` + upgrade},

		{"field of a broker", newerBroker, restart, misses},
		{"field of a broker, dropped disk", newerBroker, (*usedBroker).dropD2, lost},
		{"field of a broker, disk that was drained and dropped", newerBroker, func(b *usedBroker) {
			b.drainD2()
			b.appendToLog(newerBroker)
			b.dropD2()
		}, misses},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newUsedBroker(t, "broker")
				b.appendToLog(c.record)
				c.accident(b)
				b.expect(b.options(), c.want)
			})
		})
	}
}

// The controller takes a directory out of the registration when the running broker reports its failure.
func TestFailedDiskUnderANewerKafka(t *testing.T) {
	histories := map[string]func(*usedBroker){
		"the failure is in the log": func(b *usedBroker) {
			b.assign("b", metadata.UnassignedDirectory, 1, 2) // a skipped record has the directory
			failure := &record.BrokerRegistrationChange{Version: 2, BrokerID: 1, LogDirs: b.ids[:1]}
			b.appendToLog(record.Entry{Value: snapshot.Encode(failure)}, newerChange)
		},
		"the failure is in a snapshot": func(b *usedBroker) {
			b.reportD2()
			b.appendToLog(newerChange)
		},
		"the registrations are skipped too":             func(b *usedBroker) { b.appendToLog(newerChange, newerBroker) },
		"the broker has started beside the failed disk": func(b *usedBroker) { b.startWithoutD2() },
	}
	for name, history := range histories {
		runOnFakeTime(t, name, func(t *testing.T) {
			b := newUsedBroker(t, "broker")
			history(b)
			b.expect(b.options(), onlySkips) // the disk is repaired
			b.failD2()
			b.expect(b.options(), onlySkips)
			b.dropD2()
			b.expect(b.options(), disksHaveChanged)
		})
	}
}

const (
	onlySkips        = `nothing\nthe metadata log has [^\n]*$`
	disksHaveChanged = `error.*may have lost replicas \(its disks have changed`
)

// startWithoutD2 leaves the log of a broker that has registered with d1 alone, under a newer Kafka.
func (b *usedBroker) startWithoutD2(further ...record.Entry) {
	registration := snapshot.Encode(&record.RegisterBroker{Version: 3, BrokerID: 1, LogDirs: b.ids[:1]})
	b.appendToLog(append([]record.Entry{newerChange, {Value: registration}}, further...)...)
}

// The records that took the replicas from d2 are skipped, so the view keeps showing them there.
func TestDrainedDiskUnderANewerKafkaWaitsOnce(t *testing.T) {
	for name, allow := range map[string]func(*usedBroker){
		"the operator accepts": func(b *usedBroker) {
			b.expect(b.accepting(), "nothing\n.*because of --accept-lost-replicas")
		},
		"the leader has a new snapshot": func(b *usedBroker) {
			b.startLeader()
			b.expect(b.online(), onlySkips)
			clear(b.peers)
		},
	} {
		runOnFakeTime(t, name, func(t *testing.T) {
			b := newUsedBroker(t, "broker")
			b.assign("moved", b.ids[1], 1, 2)
			b.createPartition("d1/moved-0")
			b.appendToLog(newerChange)
			b.remove("d2/b-0") // it was reassigned to another broker
			b.write("d2/"+highWatermarksName, "")
			b.dropD2()
			b.expect(b.options(), disksHaveChanged)
			dry := b.accepting()
			dry.DryRun = true
			b.expect(dry, "nothing")
			if b.has("m/" + droppedName) {
				t.Error("a dry run has written a file")
			}
			allow(b)

			b.startWithoutD2()
			b.expect(b.options(), onlySkips)
			b.remove("d1/moved-0") // it is reassigned too
			b.startWithoutD2(newerChange)
			b.expect(b.options(), onlySkips)

			// Once the disk is back, the acceptance does not cover its next loss.
			b.set("log.dirs=$/d1,$/d2")
			b.expect(b.options(), onlySkips)
			b.dropD2()
			b.expect(b.options(), disksHaveChanged)
		})
	}
}

// Nothing shows the id of a failed disk, which may be any of the absent ones.
func TestAcceptanceDoesNotCoverAFailedDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newUsedBroker(t, "broker")
		b.startWithoutD2()
		b.failD2()
		b.remove("d1/a-0")
		b.expect(b.accepting(), "nothing\n.*because of --accept-lost-replicas")
		b.createPartition("d1/a-0")
		b.dropD2()
		b.expect(b.options(), disksHaveChanged)
	})
}

// A log that mixes two histories can change a partition that it has never created. No upgrade helps then.
func TestRecordThatDoesNotFitLeadsToCheck(t *testing.T) {
	const bothWays = `if Kafka is newer than kstorage, upgrade kstorage; otherwise run kstorage check on that metadata log`
	synctest.Test(t, func(t *testing.T) {
		change := record.NewPartitionChange(2)
		change.TopicID = uuid.UUID{0x77}
		misfit := record.Entry{Value: snapshot.Encode(change)}
		b := newUsedBroker(t, "broker")
		b.appendToLog(misfit)
		b.expect(b.options(), `nothing\nthe metadata log has a PartitionChangeRecord[^\n]*`+bothWays+`$`)

		b.remove("d2")
		b.expect(b.options(), `error.*\n`+bothWays)

		b.startLeader().last = misfit
		b.expect(b.online(), `error.*the log of the leader.*\n`+bothWays)
	})
}

// A registration that was skipped is no sign of a new log.
func TestSkippedRegistrationKeepsTheCleanShutdown(t *testing.T) {
	b := newUsedBroker(t, "broker")
	b.replay(&record.UnregisterBroker{BrokerID: 1})
	b.appendToLog(newerBroker)
	b.write("d1/"+logdir.CleanShutdownName, "")
	b.expect(b.options(), "nothing")
	if !b.has("d1/" + logdir.CleanShutdownName) {
		t.Error("the broker would register as after a crash")
	}
}

func TestEmptyNodeUnderANewerKafka(t *testing.T) {
	const (
		joins = "<nil>"
		waits = "metadata that shows whether broker 1 could lead"
	)
	entry := func(r record.Record) record.Entry { return record.Entry{Value: snapshot.Encode(r)} }
	registered := entry(&record.RegisterBroker{Version: 3, BrokerID: 1, Fenced: true})
	unregistered := entry(&record.UnregisterBroker{BrokerID: 1})
	partition := record.NewPartition(0)
	partition.TopicID = uuid.UUID{1}
	partition.Replicas = []int32{2, 1}
	topic := entry(&record.Topic{Name: "a", TopicID: partition.TopicID})
	for _, c := range []struct {
		name  string
		roles string
		log   []record.Entry
		want  string
	}{
		{"old id, nothing hidden", "broker", []record.Entry{registered, newerFeature, newerControl, newerACL}, joins},
		{"new id", "broker", []record.Entry{newerType, newerChange}, joins},
		{"controller", "controller", []record.Entry{registered, newerType, newerChange, newerBroker}, joins},
		{"old id, unknown type", "broker", []record.Entry{registered, newerType}, waits},
		{"old id, field of a partition", "broker", []record.Entry{registered, newerChange}, waits},
		{"id that was unregistered", "broker", []record.Entry{registered, unregistered, newerChange}, waits},
		{"id with a replica", "broker", []record.Entry{topic, entry(partition), newerChange}, waits},
		{"id that may be in a skipped registration", "broker", []record.Entry{newerBroker}, waits},
	} {
		t.Run(c.name, func(t *testing.T) {
			loader := metadata.NewTolerantLoader()
			must(t, loader.Replay(batchesAt(0, append([]record.Entry{newerLevel}, c.log...)...), math.MaxInt64))
			read := leaderRead{leader: remote.Member{Address: "n2:9093"}, log: loader.Outline()}
			view := newClusterView(report{}, read, 1)
			view.idInUse = evidence.No()
			matches(t, fmt.Sprint(newMachine(t, c.roles).node().judgeJoin(view)), c.want)
		})
	}
}
