package autoformat

import (
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/storage/partitionlog"
)

// slowSegments is a disk that takes a second to open a segment of a partition, and counts that.
type slowSegments struct {
	disk.FS
	mu    sync.Mutex
	opens map[string]int // by the name of the partition
}

func (s *slowSegments) Open(path string) (disk.Reader, error) {
	partition := filepath.Base(filepath.Dir(path))
	if strings.HasSuffix(path, partitionlog.RecordsSuffix) && partition != filepath.Base(logName) {
		s.mu.Lock()
		s.opens[partition]++
		s.mu.Unlock()
		time.Sleep(time.Second)
	}
	return s.FS.Open(path)
}

// slowDownSegments returns the counts of a slowSegments, which the machine has until the end of the test.
func (m *machine) slowDownSegments() (opens map[string]int) {
	slow := &slowSegments{FS: disk.OS, opens: map[string]int{}}
	m.t.Cleanup(func() { disk.OS = slow.FS })
	disk.OS = slow
	return slow.opens
}

// b-0 has three segments, and so two tails.
func TestTailsAreReadOnlyForAVerdictOrAText(t *testing.T) {
	follow := func(b *usedBroker) { b.startLeaderWith(2) }
	withoutLog := func(leader int32) func(*usedBroker) {
		return func(b *usedBroker) {
			b.startLeaderWith(leader)
			b.remove("m")
		}
	}
	for _, c := range []struct {
		name      string
		state     func(*usedBroker)
		writesIDs bool
		want      string
		tails     int
	}{
		{"the run passes", follow, false, "nothing$", 0},
		{"it waits", func(b *usedBroker) { b.startLeaderWith(1) }, false, waitsForIDOfB, 0},
		{"it joins", withoutLog(2), false, "joined", 0},
		{"it writes the id of an only replica", func(*usedBroker) {}, true, "nothing$", 0},

		{"it writes the id of a follower", follow, true, "nothing$", 2},
		{"it writes an id without a metadata log", withoutLog(1), true, "joined", 2},
		{"it writes the id of a follower whose metadata log is gone", func(b *usedBroker) {
			b.setStateOfB(metadata.Partition{Leader: 2, ISR: metadata.BrokersOf(1, 2)})
			b.startOwnLeader()
			b.remove(logName)
		}, true, "nothing$", 2},
		{"it cannot ask the leader", func(b *usedBroker) {
			b.assign("b", b.ids[1], 1, 2)
			b.set(withoutLogin)
		}, false, `error\n[^\n]*cannot ask the leader[^\n]*\n` + wayToIDs, 2},
	} {
		eachStop(t, c.name, func(b *usedBroker) {
			b.write(epochsOfB, "0\n1\n0 0\n")
			c.state(b)
			opens := b.slowDownSegments()
			o := b.online()
			var added map[string]string
			if c.writesIDs {
				o = writing(o)
				added = withIDOfB
			}
			b.expectIDs(o, c.want, added)
			if opens["b-0"] != c.tails {
				b.t.Errorf("the run has read %d tails, want %d", opens["b-0"], c.tails)
			}
		})
	}
}

func TestTopicIDsReadSeveralPartitionsAtATime(t *testing.T) {
	eachStop(t, "on two disks", func(b *usedBroker) {
		b.write(idFileOfB, idFile(2))
		want := map[string]int{}
		for d, dir := range []string{"d1", "d2"} {
			list := fmt.Sprintln("0\n", partitionlog.ReadersPerDisk)
			for i := range partitionlog.ReadersPerDisk {
				topic := fmt.Sprint(dir, "t", i)
				partition := dir + "/" + topic + "-0"
				b.assign(topic, b.ids[d], 1, 2)
				b.writePartition(partition, closedIndex)
				b.write(partition+"/leader-epoch-checkpoint", "0\n1\n0 0\n")
				b.remove(partition + "/partition.metadata")
				list += topic + " 0 7\n"
				want[topic+"-0"] = 2
			}
			b.write(dir+"/"+highWatermarksName, list)
		}
		opens := b.slowDownSegments()
		begin := time.Now()
		b.expect(writing(b.options()), "nothing$")
		if took := time.Since(begin); took != 2*time.Second || !maps.Equal(opens, want) {
			b.t.Errorf("the run has taken %v to read the tails %v", took, opens)
		}
	})
}
