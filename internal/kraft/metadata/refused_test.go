package metadata

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/google/uuid"

	"kstorage/features"
	"kstorage/internal/kraft/record"
)

// scramble sets each field to one of a few values, so that records often name the same thing, and are often invalid.
func scramble(v reflect.Value, random *rand.Rand) {
	switch v.Kind() {
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() && field.Name != "Version" {
				scramble(value, random)
			}
		}
	case reflect.Slice:
		for range random.IntN(3) {
			v.Set(reflect.Append(v, reflect.Zero(v.Type().Elem())))
			scramble(v.Index(v.Len()-1), random)
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		scramble(v.Elem(), random)
	case reflect.Array:
		v.Index(0).SetUint(random.Uint64N(3))
	case reflect.String:
		v.SetString([]string{"", "a", features.MetadataVersionName}[random.IntN(3)])
	case reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		v.SetInt(random.Int64N(3))
	}
}

// stateWithIndexes is state with the tables and counters that follow from it.
func stateWithIndexes(i *Image) string {
	all := tablesOf(i)
	topics, partitions := i.Topics()
	return fmt.Sprintln(state(i), i.Offset, topics, partitions, i.Unbalanced(), all.topics.ids.Keys(),
		all.topics.ids.Values(), all.topics.loads.Keys(), all.topics.loads.Values(), all.aclKeys.Keys(), all.configs.Keys())
}

func TestRefusedRecordLeavesTheImageUnchanged(t *testing.T) {
	types := everyRecord()
	refused := map[string]bool{}
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		image := NewImage()
		for range 400 {
			m := types[random.IntN(len(types))].Message()
			r := m.New(m.Latest)
			scramble(reflect.ValueOf(r).Elem(), random)
			before := image.Clone()
			err := image.Replay(r, image.Offset+2)
			if err == nil {
				continue
			}
			refused[m.Name] = true
			if got, want := stateWithIndexes(image), stateWithIndexes(before); got != want {
				t.Fatalf("seed %d: %v, but the image has changed from\n%s\nto\n%s", seed, err, want, got)
			}
		}
	}
	want := []string{
		"BrokerRegistrationChangeRecord", "ClearElrRecord", "FeatureLevelRecord", "FenceBrokerRecord",
		"PartitionChangeRecord", "PartitionRecord", "RemoveAccessControlEntryRecord", "RemoveTopicRecord", "TopicRecord",
		"UnfenceBrokerRecord", "UnregisterBrokerRecord",
	}
	if got := slices.Sorted(maps.Keys(refused)); !slices.Equal(got, want) {
		t.Errorf("the image has refused %v, want %v", got, want)
	}
}

func TestTopicIsCreatedAgainAfterASkippedRemoval(t *testing.T) {
	old := Topic{Name: "a", ID: uuid.UUID{1}}
	log := batchesOf(
		entryFor(&record.Topic{Name: old.Name, TopicID: old.ID}),
		entryFor(&record.RemoveTopic{Version: 1, TopicID: old.ID}),
		entryFor(&record.Topic{Name: old.Name, TopicID: uuid.UUID{2}}),
	)
	l := NewTolerantLoader()
	if err := l.Replay(log, math.MaxInt64); err != nil {
		t.Fatal(err)
	}
	o := l.Outline()
	if got := slices.Collect(o.Image.AllTopics()); !slices.Equal(got, []Topic{old}) || !o.Skipped.Partitions {
		t.Errorf("topics %v, skipped %+v", got, o.Skipped)
	}
}
