package metadata

import (
	"bytes"
	"encoding/json"
	"maps"
	"math"
	"os"
	"reflect"
	"strings"
	"testing"

	"kstorage/features"
	"kstorage/internal/kraft/record"
)

// ignoredFields are the fields that leave no trace in an image, with the reasons.
var ignoredFields = map[string]string{
	"BeginTransactionRecord.Name":   "it is only for a person who reads the log",
	"AbortTransactionRecord.Reason": "it is only for a person who reads the log",
	"ProducerIdsRecord.BrokerID":    "as in Kafka, the image does not know which broker got a block",
	"ProducerIdsRecord.BrokerEpoch": "as in Kafka, the image does not know which broker got a block",
}

// TestEachFieldChangesTheImage replays each record twice, with two values of one field. The images are compared by
// their snapshots, so a new field must be both replayed and written. A field that names a missing broker or topic shows
// its effect by an error instead.
func TestEachFieldChangesTheImage(t *testing.T) {
	unused := maps.Clone(ignoredFields)
	for key := range int16(math.MaxInt16) {
		m := record.Lookup(key)
		if m == nil {
			continue
		}
		sample, fields := sampleRecord(m, "")
		plain, err := snapshotAfter(t, sample)
		if err != nil {
			t.Errorf("%s: %v", m.Name, err)
			continue
		}
		for _, field := range fields {
			varied, _ := sampleRecord(m, field)
			got, err := snapshotAfter(t, varied)
			ignored := err == nil && bytes.Equal(got, plain)
			if ignored && ignoredFields[field] == "" {
				t.Errorf("%s is lost: keep it in the image and its snapshot, or add it to ignoredFields", field)
			}
			if ignored {
				delete(unused, field)
			}
		}
	}
	for field := range unused {
		t.Errorf("ignoredFields has %s, which is not an ignored field", field)
	}
}

// snapshotAfter replays r on an image with everything that a sample can refer to.
func snapshotAfter(t *testing.T, r record.Record) ([]byte, error) {
	t.Helper()
	level := features.LatestKafka
	if record.Is[*record.ClusterID](r) {
		level = features.KIP1262
	}
	records := []record.Record{version(int16(level))}
	for _, m := range []*record.Message{
		record.RegisterBrokerMessage, record.RegisterControllerMessage, record.AccessControlEntryMessage,
		record.UserScramCredentialMessage, record.DelegationTokenMessage, record.TopicMessage, record.PartitionMessage,
	} {
		if m == r.Message() {
			break
		}
		sample, _ := sampleRecord(m, "")
		records = append(records, sample)
	}
	image := NewImage()
	for _, r := range append(records, r) {
		if err := image.Replay(r, image.Offset+1); err != nil {
			return nil, err
		}
	}
	return snapshotOf(t, image), nil
}

// sampleRecord returns a record of the latest version, and the names of its fields. All fields of a type have the same
// value, so that the samples refer to each other. Only the field named varied has another one.
func sampleRecord(m *record.Message, varied string) (r record.Record, fields []string) {
	var fill func(v reflect.Value, name string)
	fill = func(v reflect.Value, name string) {
		switch v.Kind() {
		case reflect.Struct:
			for f, member := range v.Fields() {
				if f.Name != "Version" && f.Type != reflect.TypeFor[record.Tags]() {
					fill(member, name+"."+f.Name)
				}
			}
		case reflect.Pointer:
			v.Set(reflect.New(v.Type().Elem()))
			fill(v.Elem(), name)
		case reflect.Slice:
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
			fill(v.Index(0), name)
		case reflect.Array:
			fill(v.Index(0), name)
		default:
			fields = append(fields, name)
			v.Set(sampleValue(v.Kind(), name == varied).Convert(v.Type()))
		}
	}
	r = m.New(m.Latest)
	fill(reflect.ValueOf(r).Elem(), m.Name)
	return r, fields
}

func sampleValue(kind reflect.Kind, varied bool) reflect.Value {
	values := [2]any{1, 0}
	switch kind {
	case reflect.Bool:
		values = [2]any{false, true}
	case reflect.String:
		values = [2]any{"a", "b"}
	}
	if varied {
		return reflect.ValueOf(values[1])
	}
	return reflect.ValueOf(values[0])
}

// At each level, we write the version of a record that Kafka writes.
func TestRecordVersionsOfKafka(t *testing.T) {
	ours := map[string]func(features.MetadataVersion) int16{
		"registerBrokerRecordVersion":     registerBrokerVersion,
		"registerControllerRecordVersion": func(features.MetadataVersion) int16 { return new(Controller).Record().Version },
		"partitionRecordVersion":          PartitionVersion,
		"partitionChangeRecordVersion":    PartitionChangeVersion,
	}
	var kafka struct {
		MetadataVersion struct {
			VersionNumbers map[string][]struct {
				FromLevel features.MetadataVersion
				Value     int16
			}
		}
	}
	text, err := os.ReadFile("../../../features/testdata/features.json")
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &kafka); err != nil {
		t.Fatal(err)
	}
	for name := range kafka.MetadataVersion.VersionNumbers {
		if strings.HasSuffix(name, "RecordVersion") && ours[name] == nil {
			t.Errorf("Kafka's %s depends on the level, and we have no function for it", name)
		}
	}
	for name, versionAt := range ours {
		for _, level := range features.Versions() {
			var want int16
			for _, step := range kafka.MetadataVersion.VersionNumbers[name] {
				if level.Includes(step.FromLevel) {
					want = step.Value
				}
			}
			if got := versionAt(level); got != want {
				t.Errorf("%s is %d at %v, and %d in Kafka", name, got, level, want)
			}
		}
	}
}
