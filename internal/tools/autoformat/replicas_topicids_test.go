package autoformat

import (
	"fmt"
	"maps"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/kafkaid"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/storage/logdir"
)

const (
	idFileOfB = "d2/b-0/partition.metadata"

	// The way out is the end of a text, apart from the advice on the timeout.
	waitsForIDOfB = `error.*the replicas of broker 1, [^\n]* lack partition.metadata: b-0\n` + wayToIDs
	wayToIDs      = `if an interrupted copy [^\n]*b-0\n(if these partitions are intact [^\n]*\n)?` +
		`otherwise write the missing files: kstorage format --auto --config F --write-topic-ids\n` +
		`if format is waiting, [^\n]*(\nto wait longer[^\n]*)?$`
)

func idFile(topic byte) string { return "version: 0\ntopic_id: " + kafkaid.String(uuid.UUID{topic}) }

func writing(o Options) Options {
	o.WriteTopicIDs = true
	return o
}

// expectIDs is expect for a run that adds these files, by their names, and changes no other file of a partition.
func (b *usedBroker) expectIDs(o Options, want string, added map[string]string) {
	b.t.Helper()
	wantFiles := b.files()
	maps.Copy(wantFiles, added)
	b.expect(o, want)
	files := b.files()
	isShutdownRecord := func(name, _ string) bool { return strings.HasSuffix(name, logdir.CleanShutdownName) }
	maps.DeleteFunc(wantFiles, isShutdownRecord)
	maps.DeleteFunc(files, isShutdownRecord)
	if !maps.Equal(files, wantFiles) {
		b.t.Errorf("the files are\n%q\nwant\n%q", files, wantFiles)
	}
}

// leaveEmptySegment makes b-0 a partition without local records, and without partition.metadata.
func (b *usedBroker) leaveEmptySegment(baseOffset int) {
	b.remove("d2/b-0")
	b.write(fmt.Sprintf("d2/b-0/%020d.log", baseOffset), "")
}

// setStateOfB gives b-0 a second replica, and the leader and the sets of state.
func (b *usedBroker) setStateOfB(state metadata.Partition) {
	state.Replicas = metadata.BrokersOf(1, 2)
	state.Directories = metadata.DirectoriesOf(b.ids[1], uuid.UUID{9})
	known, _ := b.image.TopicByName("b")
	must(b.t, b.image.SetPartition(known.ID, state))
	b.saveLog()
}

// recreateBForTheLeader deletes the topic b and creates it again, after the end of the broker's own log.
func (b *usedBroker) recreateBForTheLeader(replicas ...int32) {
	must(b.t, b.image.Replay(&record.RemoveTopic{TopicID: uuid.UUID{2}}, b.image.Offset+1))
	must(b.t, os.Rename(b.path(logName), b.path("old")))
	b.assign("b", b.ids[1], replicas...)
	b.remove(logName)
	must(b.t, os.Rename(b.path("old"), b.path(logName)))
}

func eachStop(t *testing.T, name string, test func(*usedBroker)) {
	for _, stop := range []string{"clean shutdown", "crash"} {
		runOnFakeTime(t, name+"/"+stop, func(t *testing.T) {
			b := newBrokerWithOnlyReplicas(t, "broker")
			if stop == "crash" {
				b.crash()
			}
			b.remove(idFileOfB)
			test(b)
		})
	}
}

func TestPartitionWithoutItsTopicIDWaits(t *testing.T) {
	own := metadata.BrokersOf(1)
	idle := func(state metadata.Partition) func(*usedBroker) {
		return func(b *usedBroker) {
			b.setStateOfB(state)
			b.leaveEmptySegment(7)
		}
	}
	for _, c := range []struct {
		name     string
		accident func(*usedBroker)
		dirs     string // that get the file
	}{
		{"the only replica", func(*usedBroker) {}, "d2"},
		{"the last replica in sync", func(b *usedBroker) { b.assign("b", b.ids[1], 1, 2) }, "d2"},
		{"a replica of an offline partition", func(b *usedBroker) { b.follow("b", b.ids[1], metadata.NoLeader) }, "d2"},
		{"an interrupted move", func(b *usedBroker) { b.move("b-0", "d2", "d1") }, "d1"},
		{"two copies", func(b *usedBroker) { b.write("d1/b-0"+newest+".log", "records") }, "d1 d2"},
		{"meta.properties is gone too", func(b *usedBroker) { b.remove("d2/meta.properties") }, "d2"},
		{"the metadata disk is gone too", func(b *usedBroker) { b.remove("m") }, "d2"},
		{"the metadata log is gone too", func(b *usedBroker) { b.remove(logName) }, "d2"},
		{"the leader has a newer topic of that name", func(b *usedBroker) { b.recreateBForTheLeader(1) }, "d2"},
		{"the high watermarks are gone too", func(b *usedBroker) { b.remove("d2/" + highWatermarksName) }, "d2"},
		{"a failed start has created them empty", func(b *usedBroker) { b.write("d2/"+highWatermarksName, "") }, "d2"},
		{"the high watermarks are corrupt", func(b *usedBroker) { b.write("d2/"+highWatermarksName, "\x00") }, "d2"},

		{"idle, the only replica", func(b *usedBroker) { b.leaveEmptySegment(7) }, "d2"},
		{"idle, in sync", idle(metadata.Partition{Leader: 1, ISR: own}), "d2"},
		{"idle, eligible", idle(metadata.Partition{Leader: metadata.NoLeader, ELR: metadata.BrokersOf(1, 2)}), "d2"},
		{"idle, the last leader", idle(metadata.Partition{Leader: metadata.NoLeader, LastKnownELR: own}), "d2"},
		{"idle, and the metadata disk is gone too", func(b *usedBroker) {
			b.leaveEmptySegment(7)
			b.remove("m")
		}, "d2"},
	} {
		eachStop(t, c.name, func(b *usedBroker) {
			c.accident(b)
			b.startOwnLeader()
			b.expectIDs(b.online(), waitsForIDOfB, nil)

			dry := writing(b.online())
			dry.DryRun = true
			b.expectIDs(dry, "nothing|joined", nil)

			files := map[string]string{}
			for dir := range strings.FieldsSeq(c.dirs) {
				files[dir+"/b-0/partition.metadata"] = idFile(2)
			}
			b.expectIDs(writing(b.online()), "nothing|joined", files)
			b.expectIDs(writing(b.online()), "nothing", nil)
			b.expectIDs(b.online(), "nothing", nil)
		})
	}
}

func TestPartitionWithoutItsTopicIDPasses(t *testing.T) {
	other := metadata.BrokersOf(2)
	skippedAhead := func(leader int32) func(*usedBroker) {
		return func(b *usedBroker) {
			b.setStateOfB(metadata.Partition{Leader: leader, ISR: other})
			b.leaveEmptySegment(7)
		}
	}
	for name, accident := range map[string]func(*usedBroker){
		"a new follower has skipped ahead":               skippedAhead(2),
		"the same, and then the leader has stopped":      skippedAhead(metadata.NoLeader),
		"the topic was created again before a power cut": func(b *usedBroker) { b.leaveEmptySegment(0) },
		"a new partition beside deleted high watermarks": func(b *usedBroker) {
			b.leaveEmptySegment(0)
			b.remove("d2/" + highWatermarksName)
		},
		"listed at offset 0": func(b *usedBroker) {
			b.write("d2/"+highWatermarksName, "0\n1\nb 0 0\n")
		},
		"not listed yet": func(b *usedBroker) {
			b.leaveEmptySegment(0)
			b.write("d2/"+highWatermarksName, "")
		},
		"not listed yet, and has skipped ahead": func(b *usedBroker) {
			skippedAhead(metadata.NoLeader)(b)
			b.write("d2/"+highWatermarksName, "")
		},
		"another disk has the original":         func(b *usedBroker) { b.writePartition("d1/b-0", closedIndex) },
		"the broker no longer has that replica": func(b *usedBroker) { b.assign("b", b.ids[1], 2) },
	} {
		eachStop(t, name, func(b *usedBroker) {
			accident(b)
			b.expectIDs(b.options(), "nothing$", nil) // without a leader
			b.expectIDs(writing(b.options()), "nothing$", nil)
		})
	}
	eachStop(t, "another broker leads", func(b *usedBroker) {
		b.assign("b", b.ids[1], 1, 2)
		b.follow("b", b.ids[1], 2)
		b.startOwnLeader()
		b.expectIDs(b.online(), "nothing$", nil)
	})
}

// With the new id, the broker would keep the old records, and its log would differ from the leader's.
func TestLatePasteGivesNoRecordsToANewerTopic(t *testing.T) {
	eachStop(t, "without a metadata log", func(b *usedBroker) {
		b.recreateBForTheLeader(1, 2)
		b.follow("b", b.ids[1], 2)
		b.remove("m")
		b.startOwnLeader()
		b.expectIDs(writing(b.online()), "joined", nil)
	})
	eachStop(t, "and that topic is offline", func(b *usedBroker) {
		b.recreateBForTheLeader(1, 2)
		b.follow("b", b.ids[1], metadata.NoLeader)
		b.remove("m")
		b.startOwnLeader()
		const waits = `error.* lack partition.metadata: b-0\nstart the other brokers [^\n]*\n[^\n]*cp -p`
		b.expectIDs(b.online(), waits, nil)
		b.expectIDs(writing(b.online()), waits, nil)
		b.follow("b", b.ids[1], 2)
		b.expectIDs(b.online(), "joined", nil)
	})
}

func TestTopicIDThatComesBackDuringAWaitIsKept(t *testing.T) {
	eachStop(t, "without a metadata log", func(b *usedBroker) {
		b.remove("m")
		leader := b.startLeader()
		leader.image = b.image
		var copying sync.Once
		leader.refuses = func(kmsg.Request) *kerr.Error {
			copying.Do(func() { b.write(idFileOfB, idFile(9)) })
			return nil
		}
		b.expectIDs(writing(b.online()), "joined", map[string]string{idFileOfB: idFile(9)})
	})
}

func TestTopicIDsNeedNoLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newClosedBroker(t, "broker,controller")
		b.set(onlyItself)
		b.remove("d1/a-0/partition.metadata", idFileOfB)
		b.expect(b.options(), `error\nbroker 1 has replicas without partition.metadata[^\n]*\n`+wayToIDs)
		o := writing(b.options())
		for _, c := range []struct {
			dryRun bool
			want   string
		}{
			{true, `Would write the partition.metadata of a-0, b-0\.$`},
			{false, `Wrote the partition.metadata of a-0, b-0\.$`},
			{false, `$`},
		} {
			o.DryRun = c.dryRun
			r, err := Run(t.Context(), o)
			must(t, err)
			matches(t, strings.Join(r.Notes, "\n"), c.want)
		}
		if files := b.files(); files["d1/a-0/partition.metadata"] != idFile(1) || files[idFileOfB] != idFile(2) {
			t.Errorf("the files are %q", files)
		}
	})
}

func TestTopicIDThatCannotBeWritten(t *testing.T) {
	const locked = `cannot write the topic ids in [^\n]*/d2: [^\n]*locked[^\n]*\nstop the broker`
	for _, c := range []struct {
		name         string
		method, path string
		err          error
		want         string
	}{
		{"the broker runs", "Lock", "d2/" + logdir.LockFile, disk.ErrLocked, locked},
		{"another run writes", "LockDir", "d2", disk.ErrLocked, locked},
		{"a copy that belongs to root", "Access", "d2/b-0", syscall.EACCES,
			`cannot write [^\n]*` + idFileOfB + `: permission denied[^\n]*\nrun the command as the server's user`},
	} {
		eachStop(t, c.name, func(b *usedBroker) {
			b.fail(c.method, c.path, c.err)
			o := writing(b.options())
			b.expectIDs(o, `error\n`+c.want, nil)
			o.DryRun = true
			b.expectIDs(o, `error\n`+c.want, nil)
		})
	}
}

func TestFailedRunNamesTheTopicIDsThatItHasWritten(t *testing.T) {
	b := newBrokerWithOnlyReplicas(t, "broker")
	b.remove("d1/a-0/partition.metadata", idFileOfB)
	b.fail("Access", "d2/b-0", syscall.EROFS)
	r, err := Run(t.Context(), writing(b.options()))
	matches(t, fmt.Sprint(err), `cannot write .*read-only file system`)
	matches(t, strings.Join(r.Warnings, "\n"), `Wrote the partition.metadata of a-0\.$`)
}

// Plain format leaves such a log, as in the steps of recover.
func TestNewLogDoesNotVouchForADamagedPartition(t *testing.T) {
	for name, damage := range map[string]func(*usedBroker){
		"without its id":    func(*usedBroker) {},
		"without a segment": func(b *usedBroker) { b.emptyB() },
	} {
		eachStop(t, name, func(b *usedBroker) {
			damage(b)
			b.remove("d1/a-0")
			b.image = imageAt(b.t, "4.4")
			b.saveLog()
			b.expect(b.options(), `error.*waits for a leader.*partition b-0, which is not in its metadata log`)
		})
	}
}
