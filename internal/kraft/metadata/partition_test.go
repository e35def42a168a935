package metadata

import (
	"slices"
	"testing"

	"github.com/google/uuid"
	"pgregory.net/rapid"

	"kstorage/internal/kraft/record"
)

// TestPartitionRecord: a partition is what its record decodes to, also with lists that do not fit into ListMemory.
func TestPartitionRecord(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		brokers := func(name string) Brokers { return BrokersOf(rapid.SliceOfN(rapid.Int32(), 0, 40).Draw(t, name)...) }
		version := rapid.Int16Range(0, 2).Draw(t, "version")
		id, topic := rapid.Int32().Draw(t, "id"), uuid.UUID{15: rapid.Byte().Draw(t, "topic")}
		p := Partition{ID: id, Leader: 3, LeaderEpoch: 4, Epoch: 5, Recovering: rapid.Bool().Draw(t, "recovering"),
			Replicas: brokers("replicas"), ISR: brokers("isr"), Adding: brokers("adding"), Removing: brokers("removing"),
			ELR: brokers("elr"), LastKnownELR: brokers("last")}
		p.Directories = DirectoriesOf(slices.Repeat([]uuid.UUID{{7}}, p.Replicas.Len())...)
		r, err := record.Decode(p.AppendRecord(nil, topic, version))
		if err != nil {
			t.Fatal(err)
		}
		if version < 1 {
			p.Directories = unknownDirectories(p.Replicas.Len())
		}
		if version < 2 {
			p.ELR, p.LastKnownELR = Brokers{}, Brokers{}
		}
		if got, err := partitionOf(r.(*record.Partition)); err != nil || got != p || r.(*record.Partition).TopicID != topic {
			t.Fatalf("%+v, %v; want %+v", r, err, p)
		}
	})
}

func TestUnknownRecoveryState(t *testing.T) {
	if _, err := partitionOf(&record.Partition{LeaderRecoveryState: keepRecovery}); err == nil {
		t.Error("a PartitionRecord was accepted")
	}
	for _, state := range []int8{-2, 2} {
		if _, err := (Partition{}).with(&record.PartitionChange{LeaderRecoveryState: state}); err == nil {
			t.Errorf("a change to state %d was accepted", state)
		}
	}
}

// TestChangeTo: a partition with the change to another state is that state.
func TestChangeTo(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		state := func() Partition {
			list := func() Brokers { return BrokersOf(rapid.SliceOfN(rapid.Int32Range(0, 1), 0, 30).Draw(t, "brokers")...) }
			return Partition{
				Leader: rapid.Int32Range(-1, 1).Draw(t, "leader"), Recovering: rapid.Bool().Draw(t, "recovering"),
				Replicas: BrokersOf(rapid.Int32Range(0, 1).Draw(t, "replica"), 2),
				ISR:      list(), ELR: list(), LastKnownELR: list(), Adding: list(), Removing: list(),
				Directories: DirectoriesOf(uuid.UUID{rapid.Byte().Draw(t, "directory")}, uuid.UUID{}),
			}
		}
		old, next := state(), state()
		if old.Leader != next.Leader || rapid.Bool().Draw(t, "epoch") {
			next.LeaderEpoch++
		}
		if rapid.Bool().Draw(t, "same") {
			next = old
		}
		c, ok := old.ChangeTo(&next, uuid.UUID{1}, 2, new(ListMemory))
		if ok != (old != next) {
			t.Fatalf("from %+v to %+v: changed %v", old, next, ok)
		}
		value, err := c.AppendValue(nil)
		if err != nil {
			t.Fatal(err)
		}
		r, err := record.Decode(value)
		if err != nil {
			t.Fatal(err)
		}
		next.Epoch++
		if got, err := old.with(r.(*record.PartitionChange)); err != nil || got != next {
			t.Fatalf("%+v changes to %+v, not to %+v: %v", old, got, next, err)
		}
	})
}

// There are more lists than places in the cache, so many share one.
func TestListsThatShareACacheEntry(t *testing.T) {
	var all []Brokers
	for id := range int32(4 * len(recentStrings)) {
		all = append(all, BrokersOf(id, 7))
	}
	for id, list := range all {
		if again := BrokersOf(int32(id), 7); again != list || !slices.Equal(again.IDs(), []int32{int32(id), 7}) {
			t.Fatalf("list %d: %v, then %v", id, list.IDs(), again.IDs())
		}
	}
}
