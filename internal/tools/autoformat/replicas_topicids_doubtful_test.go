package autoformat

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/disk"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/storage/logdir"
)

const (
	epochsOfB    = "d2/b-0/leader-epoch-checkpoint"
	withoutLogin = "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,C:SASL_PLAINTEXT"
)

var withIDOfB = map[string]string{idFileOfB: idFile(2)}

// startLeaderWith gives b-0 a second replica, and starts a quorum's leader for which a broker, or none, leads it.
func (b *usedBroker) startLeaderWith(leaderOfB int32) *fakeLeader {
	b.assign("b", b.ids[1], 1, 2)
	if leaderOfB != 1 {
		b.follow("b", b.ids[1], leaderOfB)
	}
	leader := b.startLeader()
	leader.image = b.image
	return leader
}

// startSession makes the leader take the broker for running, as right after a crash.
func (b *usedBroker) startSession() {
	b.replay(&record.RegisterBroker{Version: 3, BrokerID: 1, LogDirs: b.ids})
}

func (b *usedBroker) setTiered(value string) { b.replay(tieredRecord(value)) }

func tieredRecord(value string) *record.Config {
	return &record.Config{ResourceType: config.OfTopic, ResourceName: "b", Name: "remote.storage.enable", Value: &value}
}

// b-0 has segments at the offsets 0, 10 and 20.
func TestReplicaThatMayLackRecordsGetsNoIDWhileAnotherBrokerLeads(t *testing.T) {
	const (
		first    = "d2/b-0/00000000000000000000"
		second   = "d2/b-0/00000000000000000010"
		fromZero = "0\n1\n0 0\n"
	)
	lose := func(files ...string) func(*usedBroker) { return func(b *usedBroker) { b.remove(files...) } }
	keepOnly := func(offset int) func(*usedBroker) {
		return func(b *usedBroker) { b.write(second+".log", string(batchesAt(offset, record.Entry{}))) }
	}
	for _, c := range []struct {
		name     string
		epochs   string // "none": there is no file
		accident func(*usedBroker)
		isIntact bool
	}{
		{"only the id is lost", "0\n2\n0 0\n3 15\n", lose(), true},
		{"after retention", "0\n2\n0 10\n3 15\n", lose(first + ".log"), true},
		{"after a deletion of records", "0\n1\n0 4\n", lose(), true},
		{"with Windows line ends", "0\r\n1\r\n0 0\r\n", lose(), true},
		{"the indexes are lost", fromZero, lose(first+".index", second+".index"), true},
		{"compaction has kept the last record of a segment", fromZero, keepOnly(19), true},

		{"the oldest segment is lost", "0\n2\n0 0\n3 15\n", lose(first + ".log"), false},
		{"a later segment is lost", fromZero, lose(second + ".log"), false},
		{"compaction has taken the last record of a segment", fromZero, keepOnly(18), false},
		{"a segment cannot be read", fromZero, func(b *usedBroker) { b.fail("Open", second+".log", syscall.EIO) }, false},
		{"the epochs are lost", "none", lose(), false},
		{"the epochs are empty", "", lose(), false},
		{"the epochs are corrupt", "\x00\x00", lose(), false},
	} {
		for _, leader := range []int32{2, metadata.NoLeader} {
			eachStop(t, fmt.Sprint(c.name, "/leader ", leader), func(b *usedBroker) {
				if c.epochs != "none" {
					b.write(epochsOfB, c.epochs)
				}
				c.accident(b)
				b.startLeaderWith(leader)
				var want map[string]string
				if c.isIntact || leader == metadata.NoLeader {
					want = withIDOfB
				}
				dry := writing(b.online())
				dry.DryRun = true
				b.expectIDs(dry, "nothing$", nil)
				b.expectIDs(writing(b.online()), "nothing$", want)
				b.expectIDs(writing(b.online()), "nothing$", nil)
				b.expectIDs(b.online(), "nothing$", nil)
			})
		}
	}
}

func TestReplicaThatIsLeftToKafka(t *testing.T) {
	eachStop(t, "the run names it, and writes the other ids", func(b *usedBroker) {
		b.remove("d1/a-0/partition.metadata")
		b.startLeaderWith(2)
		r, err := Run(b.t.Context(), writing(b.online()))
		must(b.t, err)
		matches(b.t, strings.Join(r.Notes, "\n"), `Wrote the partition.metadata of a-0\.\n.* leads them: b-0\. .*-stray`)
	})
	eachStop(t, "without a metadata log", func(b *usedBroker) {
		b.startLeaderWith(2)
		b.remove("m")
		b.expectIDs(writing(b.online()), "joined", nil)
	})
	eachStop(t, "with --accept-lost-replicas", func(b *usedBroker) {
		b.startLeaderWith(2)
		o := writing(b.online())
		o.AcceptLostReplicas = true
		b.expectIDs(o, "nothing", nil)
	})
	eachStop(t, "its own log has records of a newer Kafka", func(b *usedBroker) {
		b.startLeaderWith(2)
		b.upgradeKafka()
		b.expectIDs(writing(b.online()), "nothing", nil)
	})
	eachStop(t, "not if the leader's log has records of a newer Kafka", func(b *usedBroker) {
		b.startLeaderWith(2).last = newerChange // the broker would wait for good
		b.expectIDs(writing(b.online()), "nothing\nthese partitions may lack old records[^\n]*cannot read", withIDOfB)
	})
	eachStop(t, "a run that waits or fails does not say that Kafka fetches it", func(b *usedBroker) {
		b.startSession()
		b.startLeaderWith(1)
		for want, isDry := range map[string]bool{"waiting": true, "error": false} {
			o := writing(b.online())
			o.DryRun = isDry
			r, err := Run(b.t.Context(), o)
			matches(b.t, textOf(r, err), want)
			if len(r.Notes) > 0 {
				b.t.Errorf("%s has the notes %q", want, r.Notes)
			}
		}
	})
	eachStop(t, "by the operator, because the command cannot ask", func(b *usedBroker) {
		b.assign("b", b.ids[1], 1, 2)
		b.remove("d1/a-0/partition.metadata")
		b.set(withoutLogin)
		b.expect(b.options(), `error\n[^\n]*cannot ask the leader[^\n]*\nif kafka-topics.sh [^\n]* old records: b-0\n`)
		b.remove("d2/b-0")
		b.expectIDs(writing(b.options()), "error.*check the cluster yourself.*--accept-lost-replicas$",
			map[string]string{"d1/a-0/partition.metadata": idFile(1)})
	})
	eachStop(t, "one request is lost", func(b *usedBroker) {
		var isLost atomic.Bool
		b.startLeaderWith(2).refuses = func(q kmsg.Request) *kerr.Error {
			if q.Key() == kmsg.FetchSnapshot.Int16() && !isLost.Swap(true) {
				return kerr.UnknownServerError
			}
			return nil
		}
		b.expectIDs(writing(b.online()), "nothing$", nil)
	})
	eachStop(t, "the operator interrupts the question", func(b *usedBroker) {
		b.startLeaderWith(2)
		ctx, cancel := context.WithCancel(b.t.Context())
		cancel()
		if _, err := Run(ctx, writing(b.online())); !errors.Is(err, context.Canceled) || b.has(idFileOfB) {
			b.t.Errorf("the run has gone on: %v", err)
		}
	})
}

func TestTopicIDWaitsForTheOldSession(t *testing.T) {
	eachStop(t, "it does not expire", func(b *usedBroker) {
		b.startSession()
		b.startLeaderWith(1)
		b.expectIDs(writing(b.online()), `error.*waits for the old session of broker 1 to expire`, nil)
	})
	for _, successor := range []int32{2, metadata.NoLeader} {
		eachStop(t, fmt.Sprint("successor ", successor), func(b *usedBroker) {
			b.startSession()
			leader := b.startLeaderWith(1)
			var reads atomic.Int32
			leader.refuses = func(q kmsg.Request) *kerr.Error { // the session expires between two reads of the metadata
				if q.Key() == kmsg.FetchSnapshot.Int16() && reads.Add(1) == 2 {
					b.follow("b", b.ids[1], successor)
					b.register(b.ids...)
				}
				return nil
			}
			var want map[string]string
			if successor == metadata.NoLeader {
				want = withIDOfB
			}
			b.expectIDs(writing(b.online()), "nothing$", want)
		})
	}
	eachStop(t, "not with --accept-lost-replicas, after which the broker starts at once", func(b *usedBroker) {
		b.startSession()
		b.startLeaderWith(1)
		o := writing(b.online())
		o.AcceptLostReplicas = true
		b.expectIDs(o, "nothing$", withIDOfB)
	})
	eachStop(t, "nor after an earlier run with that option", func(b *usedBroker) {
		b.startSession()
		b.startLeaderWith(1)
		b.expectIDs(b.accepting(), "nothing", nil)
		b.expectIDs(writing(b.online()), "nothing$", withIDOfB)
	})
	eachStop(t, "nor with that option, if only the leader has the ids", func(b *usedBroker) {
		b.startSession()
		b.startLeaderWith(1)
		b.remove("m")
		o := writing(b.online())
		o.AcceptLostReplicas = true
		b.expectIDs(o, "joined", withIDOfB)
	})
	eachStop(t, "not while the broker runs", func(b *usedBroker) {
		b.startSession()
		b.startLeaderWith(1)
		b.fail("Lock", "d2/"+logdir.LockFile, disk.ErrLocked)
		b.expectIDs(writing(b.online()), `error\ncannot write the topic ids.*stop the broker`, nil)
	})
}

// The quorum may need this node, and all its nodes may have had the same accident.
func TestTopicIDsNeverWaitForAnElection(t *testing.T) {
	for name, quorum := range map[string]func(*usedBroker){
		"no controller runs":       func(b *usedBroker) { b.assign("b", b.ids[1], 1, 2) },
		"the quorum has no leader": func(b *usedBroker) { b.startLeaderWith(2).LeaderID = -1 },
		"a controller still names a leader that has stopped": func(b *usedBroker) {
			follower := b.startLeaderWith(2)
			follower.LeaderID = 3
			follower.Endpoint.Host = "n3"
		},
	} {
		eachStop(t, name, func(b *usedBroker) {
			quorum(b)
			begin := time.Now()
			b.expectIDs(writing(b.online()), "nothing\nthese partitions may lack old records[^\n]*: b-0 \\(", withIDOfB)
			if waited := time.Since(begin); waited > 0 {
				b.t.Errorf("the run has waited for %v", waited)
			}
		})
	}
}

// A repeated run finds the ids, and names no partition.
func TestWarningWithoutALeaderNamesAllPartitions(t *testing.T) {
	const undo = `before this broker starts\. `
	for name, c := range map[string]struct{ settings, advice string }{
		"broker":        {"", undo + "Otherwise"},
		"combined node": {combinedRoles, undo + "If the quorum needs this node, [^.]*copy these partitions from it"},
	} {
		eachStop(t, name, func(b *usedBroker) {
			b.set(c.settings)
			list := fmt.Sprintln("0\n", shown+2)
			for i := range shown + 2 {
				topic := fmt.Sprintf("t%02d", i)
				b.assign(topic, b.ids[0], 1, 2)
				b.write("d1/"+topic+"-0/00000000000000000000.log", "records")
				list += topic + " 0 7\n"
			}
			b.write("d1/"+highWatermarksName, list)
			b.expect(writing(b.online()), `nothing\n.*broker leads them: t00-0, [^(]*, t11-0 \(.*`+c.advice)
		})
	}
}

func TestReplicaThatMayLackRecordsKeepsItsOwnTopicID(t *testing.T) {
	eachStop(t, "the leader has a newer topic of that name", func(b *usedBroker) {
		b.assign("b", b.ids[1], 1, 2)
		b.recreateBForTheLeader(1, 2)
		b.follow("b", b.ids[1], metadata.NoLeader)
		b.startOwnLeader()
		b.expectIDs(writing(b.online()), "nothing$", withIDOfB)
	})
}

func TestTieredPartitionWithoutItsEpochs(t *testing.T) {
	const (
		refused = `error\ncannot write the topic ids[^\n]* also lack leader-epoch-checkpoint: b-0\n`
		start   = `if these partitions are intact [^\n]*\notherwise `
		files   = `copy the leader epochs [^\n]*\nonly if there is no remote segment[^\n]*\n[^\n]*tiered-storage.md$`
	)
	for _, c := range []struct {
		name     string
		accident func(*usedBroker)
		want     string
		added    map[string]string
	}{
		{"the only replica", func(*usedBroker) {}, refused + files, nil},
		{"beside a partition that could get its id", func(b *usedBroker) { b.remove("d1/a-0/partition.metadata") },
			refused + files, nil},
		{"without a quorum", func(b *usedBroker) { b.assign("b", b.ids[1], 1, 2) }, refused + start + files, nil},
		{"without a leader", func(b *usedBroker) { b.startLeaderWith(metadata.NoLeader) }, refused + start + files, nil},
		{"without a metadata log", func(b *usedBroker) {
			b.startOwnLeader()
			b.remove("m")
		}, refused + files, nil},
		{"a value as Kafka reads it", func(b *usedBroker) { b.setTiered(" TRUE") }, refused + files, nil},

		{"another broker leads", func(b *usedBroker) { b.startLeaderWith(2) }, "nothing$", nil},
		{"with the epochs of a remote segment", func(b *usedBroker) { b.write(epochsOfB, "0\n1\n0 0\n") },
			"nothing$", withIDOfB},
		{"with an empty file", func(b *usedBroker) { b.write(epochsOfB, "") }, "nothing$", withIDOfB},
		{"not tiered", func(b *usedBroker) { b.setTiered("false") }, "nothing$", withIDOfB},
	} {
		eachStop(t, c.name, func(b *usedBroker) {
			b.setTiered("true")
			c.accident(b)
			dry := writing(b.online())
			dry.DryRun = true
			b.expectIDs(dry, c.want, nil)
			b.expectIDs(writing(b.online()), c.want, c.added)
		})
	}
}

func TestEachOfferOfTopicIDsNamesThePartitions(t *testing.T) {
	for want, settings := range map[string]string{
		"knows no other controller":          combinedRoles + "\n" + onlyItself,
		"cannot elect other leaders without": combinedRoles + "\ncontroller.quorum.voters=1@n1:9093",
		"cannot ask the leader":              withoutLogin,
		"waits for a leader":                 "",
	} {
		eachStop(t, want, func(b *usedBroker) {
			b.set(settings)
			b.expect(b.options(), "error.*"+want+".*"+wayToIDs)
		})
	}
}
