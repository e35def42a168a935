package autoformat

import (
	"fmt"
	"os"
	"testing"

	"github.com/google/uuid"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/storage/logdir"
)

const (
	combinedRoles = "process.roles=broker,controller\nlisteners=PLAINTEXT://n1:9092,C://n1:9093"

	segmentsOfB = `without a replica, Kafka would delete all remote segments of b-0\. To keep them, see "If a tiered ` +
		`partition has lost all replicas" in docs/tiered-storage.md\n`
	mountFirst     = `check that all disks are mounted and in log.dirs[^\n]*\n`
	giveUpSegments = `only to give up the remote segments too, run: [^\n]*--accept-lost-replicas\n` +
		`if format is waiting, [^\n]*`
	waitsForTiered = `error.*the replicas of broker 1, [^\n]* Kafka would delete all remote segments of b-0\n`
	waitsForDisk   = waitsForTiered + mountFirst + segmentsOfB + giveUpSegments + `\nto wait longer[^\n]*$`
)

// eachTieredStop runs a test on a broker with the only replicas of a-0, and of the tiered b-0.
func eachTieredStop(t *testing.T, name string, test func(*usedBroker)) {
	eachStop(t, name, func(b *usedBroker) {
		b.write(idFileOfB, idFile(2))
		b.write(epochsOfB, "0\n1\n0 0\n")
		b.setTiered("true")
		test(b)
	})
}

// addRemoteMetadata creates the list of remote segments, with these replicas for each partition. Broker 1 has its own
// in d2.
func (b *usedBroker) addRemoteMetadata(partitions ...[]int32) {
	topic := uuid.UUID{0xee}
	b.replay(&record.Topic{Name: metadata.RemoteMetadataTopic, TopicID: topic})
	for id, replicas := range partitions {
		b.replay(&record.Partition{
			Version: 1, TopicID: topic, PartitionID: int32(id), Replicas: replicas, Leader: replicas[0], ISR: replicas[:1],
			Directories: []uuid.UUID{b.ids[1], b.ids[1]}[:len(replicas)],
		})
	}
}

// removePartitions is rm -rf *-* in each log directory.
func (b *usedBroker) removePartitions() {
	b.remove(logName, "d1/a-0", "d2/b-0", "d1/"+highWatermarksName, "d2/"+highWatermarksName)
	for _, dir := range []string{"d1", "d2"} {
		b.write(dir+"/"+logdir.LockFile, "")
		must(b.t, os.Chtimes(b.path(dir+"/meta.properties"), second(0), second(0)))
	}
}

func TestTieredPartitionHasLostItsOnlyReplica(t *testing.T) {
	lose := func(names ...string) func(*usedBroker) { return func(b *usedBroker) { b.remove(names...) } }
	for _, c := range []struct {
		name     string
		accident func(*usedBroker)
		want     string
	}{
		{"its files", func(b *usedBroker) { b.emptyB() }, waitsForTiered + segmentsOfB + giveUpSegments},
		{"its directory", lose("d2/b-0"), waitsForDisk},
		{"its directory, and its line at Kafka's exit", func(b *usedBroker) {
			b.remove("d2/b-0")
			l := timeline{usedBroker: b}
			l.recoveryPoints(5, withB)
			l.writeAt(9, "d2/"+highWatermarksName, onlyC)
		}, waitsForDisk},
		{"its disk", lose("d2"), waitsForDisk},
		{"all data disks", lose("d1", "d2"), waitsForDisk},
		{"all disks", lose("m", "d1", "d2"), waitsForDisk},
		{"all disks of a broker that was then unregistered", func(b *usedBroker) {
			b.replay(&record.UnregisterBroker{BrokerID: 1})
			b.remove("m", "d1", "d2")
		}, waitsForDisk},
		{"all disks, without directory ids", func(b *usedBroker) {
			b.assign("b", uuid.Nil, 1)
			b.register()
			b.remove("m", "d1", "d2")
		}, waitsForDisk},
		{"its disk has left log.dirs", (*usedBroker).dropD2, waitsForDisk},
		{"its disk has left log.dirs before it has reported its directory", func(b *usedBroker) {
			b.assign("b", uuid.Nil, 1)
			b.dropD2()
		}, waitsForDisk},
		{"its disk, with an untiered partition", func(b *usedBroker) {
			b.assign("c", b.ids[1], 1)
			b.remove("d2")
		}, `error.*remote segments of b-0, and a missing disk has the only replica of c-0\n` + mountFirst + segmentsOfB +
			`[^\n]*also has the only replica of c-0\.[^\n]*\n` + giveUpSegments},
		{"its disk has failed, and has left log.dirs", func(b *usedBroker) {
			b.reportD2()
			b.dropD2()
		}, waitsForDisk},
		{"its directory, beside a failed disk", func(b *usedBroker) {
			b.remove("d2/b-0", "d1/meta.properties", "d1/a-0")
			b.mkdir("d1/meta.properties")
		}, waitsForDisk},
		{"its disk has left log.dirs, beside a failed disk", func(b *usedBroker) {
			b.remove("d1/meta.properties")
			b.mkdir("d1/meta.properties")
			b.set("log.dirs=$/d1,$/d3")
		}, waitsForDisk},
		{"its directory, while a failed disk has the list of remote segments", func(b *usedBroker) {
			b.addRemoteMetadata([]int32{1}, []int32{1})
			b.assign("b", b.ids[0], 1)
			b.write("d1/"+highWatermarksName, "0\n2\na 0 7\nb 0 7\n")
			b.remove("d2/b-0")
			b.failD2()
		}, waitsForDisk},
		{"rm -rf *-*", (*usedBroker).removePartitions, waitsForDisk},
		{"a part of the list of remote segments", func(b *usedBroker) {
			b.addRemoteMetadata([]int32{1}, []int32{2})
			b.dropD2()
		}, waitsForDisk},
		{"one replica of that list", func(b *usedBroker) {
			b.addRemoteMetadata([]int32{2, 1})
			b.remove("d2")
		}, waitsForDisk},
		{"beside a replica that the broker has not created yet", func(b *usedBroker) {
			b.assign("new", b.ids[0], 1, 2)
			b.follow("new", b.ids[0], 2)
			b.remove("d2/b-0")
		}, waitsForDisk},
		{"beside a broker that can delete the topic", func(b *usedBroker) {
			b.replay(&record.RegisterBroker{Version: 3, BrokerID: 2})
			b.remove("d2")
		}, waitsForTiered + `.*\nor, if you need no partition of these topics, delete`},
		{"under a newer Kafka", func(b *usedBroker) {
			b.startWithoutD2()
			b.dropD2()
			b.startLeader().last = newerChange
		}, `error.*upgrade kstorage`},
	} {
		eachTieredStop(t, c.name, func(b *usedBroker) {
			b.startOwnLeader()
			c.accident(b)
			b.expect(b.online(), c.want)
			accepting := b.online()
			accepting.AcceptLostReplicas = true
			b.expect(accepting, "(nothing|joined)")
			b.expect(b.options(), "nothing") // the service's run before the start
		})
	}
}

func TestTieredPartitionThatKeepsItsRemoteSegments(t *testing.T) {
	const startsEmpty = `\n[^\n]*only replica of [^\n]*start empty[^\n]*$`
	history := func(b *usedBroker) *timeline {
		l := &timeline{usedBroker: b, topic: b.image.ViewOf(1).TopicID("b"), offset: 100}
		l.highWatermarks(9)
		return l
	}
	for _, c := range []struct {
		name  string
		state func(*usedBroker)
		want  string
	}{
		{"a restart", func(*usedBroker) {}, "nothing$"},
		{"an added disk", func(b *usedBroker) { b.set("log.dirs=$/d1,$/d2,$/d3") }, "nothing$"},
		{"a drained disk", func(b *usedBroker) {
			b.assign("b", b.ids[0], 1)
			b.move("b-0", "d2", "d1")
			b.dropD2()
		}, "nothing\nthe cluster knows broker 1 with another disk\\. [^\n]*$"},
		{"a failed disk", func(b *usedBroker) {
			b.remove("d2/b-0")
			b.failD2()
		}, "nothing$"},
		{"a failed disk that Kafka has reported, beside an added one", func(b *usedBroker) {
			b.reportD2()
			b.remove("d2/b-0")
			b.failD2()
			b.set("log.dirs=$/d1,$/d2,$/d3")
		}, "nothing$"},
		{"it was reassigned to another broker", func(b *usedBroker) {
			b.assign("b", uuid.UUID{8}, 2)
			b.remove("d2/b-0")
		}, "nothing$"},
		{"it is being reassigned to this broker", func(b *usedBroker) {
			b.follow("b", metadata.UnassignedDirectory, 2)
			b.saveLog()
			b.remove("d2/b-0")
			b.write("d2/"+highWatermarksName, "")
		}, "nothing$"},
		{"its topic was deleted", func(b *usedBroker) {
			l := history(b)
			l.append(10, &record.RemoveTopic{TopicID: l.topic})
			b.remove("d2/b-0")
		}, "nothing$"},
		{"its topic was created again just before a power cut", func(b *usedBroker) {
			l := history(b)
			l.recreateIn(b.ids[1])
			change := record.NewPartitionChange(1)
			change.TopicID, change.PartitionID = l.topic, 0
			change.Replicas, change.ISR, change.Directories = []int32{1}, []int32{1}, b.ids[1:]
			l.append(20, change, tieredRecord("true"))
			b.remove("d2/b-0")
		}, "nothing$"},
		{"it was not created yet", func(b *usedBroker) {
			b.remove("d2/b-0")
			b.write("d2/"+highWatermarksName, "")
		}, "nothing$"},
		{"it has no directory yet, beside an added disk", func(b *usedBroker) {
			b.assign("b", metadata.UnassignedDirectory, 1)
			b.remove("d2/b-0")
			b.write("d2/"+highWatermarksName, "")
			b.set("log.dirs=$/d1,$/d2,$/d3")
		}, "nothing$"},
		{"it has had no records", func(b *usedBroker) {
			b.remove("d2/b-0")
			b.write("d2/"+highWatermarksName, "0\n1\nb 0 0\n")
		}, "nothing" + startsEmpty},
		{"the lost replica is of an untiered topic", func(b *usedBroker) { b.remove("d1/a-0") }, "nothing" + startsEmpty},
		{"the topic is no longer tiered", func(b *usedBroker) {
			b.setTiered("false")
			b.remove("d2/b-0")
		}, "nothing" + startsEmpty},
		{"an emptied pod without only replicas", func(b *usedBroker) {
			b.follow("a", b.ids[0], 2)
			b.follow("b", b.ids[1], 2)
			b.startOwnLeader()
			b.remove("m", "d1", "d2")
		}, "joined\nthe cluster knows broker 1 with another disk\\. [^\n]*$"},
		{"the list of remote segments is lost too", func(b *usedBroker) {
			b.addRemoteMetadata([]int32{1}, []int32{1})
			b.dropD2()
		}, "nothing" + startsEmpty},
		{"the same on an emptied broker", func(b *usedBroker) {
			b.addRemoteMetadata([]int32{1}, []int32{1})
			b.startOwnLeader()
			b.remove("m", "d1", "d2")
		}, "joined" + startsEmpty},
	} {
		eachTieredStop(t, c.name, func(b *usedBroker) {
			c.state(b)
			b.expect(b.online(), c.want) // without a leader, unless the node is empty
		})
	}
}

func TestWaysOutForATieredPartitionNeedNoLeader(t *testing.T) {
	for want, settings := range map[string]string{
		"knows no other controller":          combinedRoles + "\n" + onlyItself,
		"cannot elect other leaders without": combinedRoles + "\ncontroller.quorum.voters=1@n1:9093",
		"cannot ask the leader":              withoutLogin,
		"waits for a leader":                 "",
	} {
		eachTieredStop(t, want, func(b *usedBroker) {
			b.set(settings)
			refusal := "error.*" + want + ".*" + mountFirst + segmentsOfB + giveUpSegments
			must(t, os.Rename(b.path("d2"), b.path("unmounted")))
			b.expect(b.options(), refusal)
			must(t, os.Rename(b.path("unmounted"), b.path("d2")))
			b.expect(b.options(), "nothing$")

			b.remove("d2/b-0")
			b.expect(b.options(), refusal)
			b.write("d2/b-0/00000000000000000025.log", "records")
			b.write(epochsOfB, "0\n1\n0 0\n")
			b.write(idFileOfB, idFile(2))
			b.expect(b.options(), "nothing$")
		})
	}
}

// --accept-lost-replicas covers all replicas, so each offer of it names the remote segments.
func TestEachOfferToAcceptNamesTheRemoteSegments(t *testing.T) {
	for name, accident := range map[string]func(*usedBroker){
		"an only replica beside another loss": func(b *usedBroker) {
			b.assign("c", b.ids[1], 1, 2)
			b.remove("d2")
		},
		"the last replica in sync": func(b *usedBroker) {
			b.assign("b", b.ids[1], 1, 2)
			b.remove("d2")
		},
	} {
		for want, quorum := range map[string]func(*usedBroker){
			"waits for other leaders": (*usedBroker).startOwnLeader,
			"waits for a leader":      func(*usedBroker) {},
			"cannot ask the leader":   func(b *usedBroker) { b.set(withoutLogin) },
		} {
			eachTieredStop(t, name+"/"+want, func(b *usedBroker) {
				accident(b)
				quorum(b)
				b.expect(b.online(), "error.*"+want+".*\n"+segmentsOfB+".*--accept-lost-replicas")
			})
		}
	}
	for want, settings := range map[string]string{"waits for a leader": "", "cannot ask the leader": withoutLogin} {
		eachTieredStop(t, "without a metadata log/"+want, func(b *usedBroker) {
			b.set(settings, "remote.log.storage.system.enable=true")
			b.removePartitions()
			b.expect(b.options(), "error.*"+want+".*all remote segments of a tiered partition.*--accept-lost-replicas")
		})
	}
	eachTieredStop(t, "not those of a partition that another broker leads", func(b *usedBroker) {
		b.assign("c", b.ids[1], 1, 2)
		b.startLeaderWith(2)
		b.remove("d2")
		b.expect(b.online(), "error.*waits for other leaders.*--lost-disks 1:c:0\nonly if no other replica")
	})
	eachTieredStop(t, "more than ten", func(b *usedBroker) {
		for id := range int32(shown + 2) {
			b.replay(&record.Partition{
				Version: 1, TopicID: uuid.UUID{2}, PartitionID: id, Replicas: []int32{1}, Leader: 1, ISR: []int32{1},
				Directories: b.ids[1:],
			})
		}
		b.dropD2()
		b.expect(b.options(), fmt.Sprintf(`error.*remote segments of b-0, [^\n]*, b-%d\. To keep`, shown+1))
	})
}

// A missing replica that is harmless by itself must not hide the tiered one.
func TestTieredPartitionBesideAReplicaThatWasNotCreatedYet(t *testing.T) {
	eachTieredStop(t, "without a leader", func(b *usedBroker) {
		b.assign("new", b.ids[0], 1, 2)
		b.remove("d2/b-0")
		b.expect(b.options(), "error.*waits for a leader.*\n"+segmentsOfB)
	})
}

func TestTieredPartitionHasLostOnlyItsEpochs(t *testing.T) {
	const (
		refused = `error\n[^\n]*would delete the remote segments[^\n]* lack leader-epoch-checkpoint: b-0\n`
		move    = `if kafka-topics.sh [^\n]*move it out of all log directories[^\n]*\notherwise `
		page    = `follow "If a tiered partition has lost its leader epochs" in docs/tiered-storage.md$`

		highWatermarks = "d2/" + highWatermarksName
	)
	for _, c := range []struct {
		name  string
		state func(*usedBroker)
		want  string
	}{
		{"the only replica", func(*usedBroker) {}, refused + page},
		{"another broker leads", func(b *usedBroker) { b.startLeaderWith(2) }, refused + move + page},
		{"without a metadata log", func(b *usedBroker) {
			b.startLeaderWith(2)
			b.remove("m")
		}, refused + move + page},
		{"under a newer Kafka", func(b *usedBroker) { b.appendToLog(newerChange) }, refused + page},
		{"the high watermarks were deleted too", func(b *usedBroker) { b.remove(highWatermarks) }, refused + page},
		{"they are corrupt", func(b *usedBroker) { b.write(highWatermarks, "\x00\x00") }, refused + page},
		{"they were emptied", func(b *usedBroker) { b.write(highWatermarks, "") }, refused + page},
		{"they were deleted, and all local records have expired", func(b *usedBroker) {
			b.remove(highWatermarks)
			b.leaveEmptySegment(7)
			b.write(idFileOfB, idFile(2))
		}, refused + page},

		{"it was moved out while another broker leads", func(b *usedBroker) {
			b.startLeaderWith(2)
			b.remove("d2/b-0")
		}, "nothing$"},
		{"the file was restored", func(b *usedBroker) { b.write(epochsOfB, "0\n1\n0 0\n") }, "nothing$"},
		{"the file was created empty", func(b *usedBroker) { b.write(epochsOfB, "") }, "nothing$"},
		{"it has had no records", func(b *usedBroker) { b.write("d2/"+highWatermarksName, "0\n1\nb 0 0\n") }, "nothing$"},
		{"it has had no records, and the high watermarks were deleted", func(b *usedBroker) {
			b.remove(highWatermarks)
			b.leaveEmptySegment(0)
			b.write(idFileOfB, idFile(2))
		}, "nothing$"},
		{"only the high watermarks are still missing", func(b *usedBroker) {
			b.remove(highWatermarks)
			b.write(epochsOfB, "0\n1\n0 0\n")
		}, "nothing$"},
		{"it is not tiered, and the high watermarks were deleted", func(b *usedBroker) {
			b.remove(highWatermarks)
			b.setTiered("false")
		}, "nothing$"},
		{"a power cut has interrupted Kafka while it created the topic again", func(b *usedBroker) {
			b.assign("b", b.ids[1], 1, 2)
			l := &timeline{usedBroker: b, topic: uuid.UUID{2}, offset: 100}
			l.highWatermarks(9)
			l.recreate()
			l.append(20, tieredRecord("true"))
			b.leaveEmptySegment(0)
		}, "nothing$"},
		{"a power cut has interrupted a new follower", func(b *usedBroker) {
			b.follow("b", b.ids[1], 2)
			b.saveLog()
			b.leaveEmptySegment(7)
		}, "nothing$"},
		{"it is not tiered", func(b *usedBroker) { b.setTiered("false") }, "nothing$"},
		{"it was reassigned to another broker", func(b *usedBroker) { b.assign("b", uuid.UUID{8}, 2) }, "nothing$"},
	} {
		eachTieredStop(t, c.name, func(b *usedBroker) {
			b.remove(epochsOfB)
			c.state(b)
			b.expect(b.online(), c.want)
			b.expect(writing(b.online()), c.want)
			accepting := b.online()
			accepting.AcceptLostReplicas = true
			if c.want != "nothing$" {
				b.expect(accepting, c.want)
			}
		})
	}
}
