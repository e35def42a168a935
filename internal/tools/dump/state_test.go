package dump

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/uuid"

	"kstorage/checkpoint"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
)

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

func encoded(tb testing.TB, r record.Record) []byte {
	value, err := r.AppendValue(nil)
	must(tb, err)
	return value
}

func backupOf(tb testing.TB, values ...[]byte) (path string) {
	var file bytes.Buffer
	w, err := snapshot.NewWriter(&file, snapshot.Header{LeaderEpoch: 1})
	must(tb, err)
	must(tb, w.Append(snapshot.FeatureLevel("metadata.version", 33)))
	must(tb, w.Append(values...))
	must(tb, w.Close())
	path = filepath.Join(tb.TempDir(), "backup")
	must(tb, os.WriteFile(path, file.Bytes(), 0o600))
	return path
}

func stateOf(t *testing.T, path string, o Options) string {
	var out strings.Builder
	must(t, State(&out, path, o))
	return out.String()
}

func configValue(t *testing.T, kind int8, resource, name, value string) []byte {
	r := &record.Config{ResourceType: int8(kind), ResourceName: resource, Name: name, Value: new(value)}
	return encoded(t, r)
}

func topicValue(tb testing.TB, name string, id uuid.UUID) []byte {
	r := &record.Topic{Name: name, TopicID: id}
	return encoded(tb, r)
}

func TestStateHidesSecrets(t *testing.T) {
	const secret, inBase64 = "s3cret", "czNjcmV0"
	token := &record.DelegationToken{TokenID: secret}
	path := backupOf(t, encoded(t, token),
		checkpoint.ScramCredential("alice", 1, []byte(secret), []byte(secret), []byte(secret), 4096),
		configValue(t, config.OfServer, "1", "listener.name.internal.ssl.keystore.password", secret),
		configValue(t, config.OfServer, "1", "listener.name.internal.plain.sasl.jaas.config", secret),
		configValue(t, config.OfServer, "", "plugin.token", secret),
		configValue(t, config.OfTopic, "orders", "plugin.token", secret),
	)
	for _, o := range []Options{{}, {JSON: true}} {
		out := stateOf(t, path, o)
		if strings.Contains(out, secret) || strings.Contains(out, inBase64) || strings.Count(out, "[hidden]") != 4 {
			t.Error(out)
		}
	}
}

func TestStateHasOneLineForEachItem(t *testing.T) {
	quota := &record.ClientQuota{Value: math.NaN()}
	odd := backupOf(t, encoded(t, quota), configValue(t, config.OfGroup, "a\n\"\x1b\xff{", "name", ""))
	const kafkas = "../../kraft/metadata/testdata/kafka-4.4/00000000000000000211-0000000002.checkpoint"
	for _, path := range []string{odd, kafkas} {
		text, documents := stateOf(t, path, Options{}), stateOf(t, path, Options{JSON: true})
		if strings.Count(text, "\n")+1 != strings.Count(documents, "\n") || strings.Contains(text, "\x1b") {
			t.Errorf("%s\n%s", text, documents)
		}
		for line := range strings.Lines(documents) {
			if !json.Valid([]byte(line)) {
				t.Errorf("not JSON: %s", line)
			}
		}
	}
}

func TestTopicThatWasCreatedAgain(t *testing.T) {
	partition := func(id uuid.UUID) []byte { return new(metadata.Partition).AppendRecord(nil, id, 0) }
	first, second, other := uuid.UUID{1}, uuid.UUID{2}, uuid.UUID{3}
	dir := filepath.Dir(backupOf(t, topicValue(t, "orders", first), topicValue(t, "other", other)))
	must(t, os.Rename(filepath.Join(dir, "backup"), filepath.Join(dir, snapshot.ID{EndOffset: 5, Epoch: 1}.String())))
	// A corrupt file that was not asked for does not end the search for the topic's ids.
	must(t, os.WriteFile(filepath.Join(dir, snapshot.ID{EndOffset: 2, Epoch: 1}.String()), []byte("corrupt"), 0o600))
	var log []byte
	values := [][]byte{partition(first), partition(other), topicValue(t, "orders", second), partition(second)}
	for i, value := range values {
		log = record.AppendBatch(log, record.BatchHeader{BaseOffset: int64(5 + i)}, record.Entry{Value: value})
	}
	out, err := dumped(log, filepath.Join(dir, "00000000000000000005.log"), Options{Topic: NewTopic("orders")})
	must(t, err)
	for offset, want := range map[int]bool{5: true, 6: false, 7: true, 8: true} {
		hasRecord := strings.Contains(out, fmt.Sprintf("\n  %d ", offset))
		if hasBatch := strings.Contains(out, fmt.Sprint("offsets ", offset)); hasRecord != want || hasBatch != want {
			t.Errorf("offset %d: want %t in\n%s", offset, want, out)
		}
	}
}

// BenchmarkState compares the state of 400,000 partitions with loading them, which is a part of a node's start.
func BenchmarkState(b *testing.B) {
	var values [][]byte
	replicas, directories := metadata.BrokersOf(1, 2, 3), metadata.DirectoriesOf(uuid.UUID{1}, uuid.UUID{2}, uuid.UUID{3})
	for i := range 4000 {
		id := uuid.UUID{1, byte(i >> 8), byte(i)}
		values = append(values, topicValue(b, fmt.Sprint("topic-", i), id))
		for n := range int32(100) {
			p := metadata.Partition{ID: n, Leader: 1, Replicas: replicas, ISR: replicas, Directories: directories}
			values = append(values, p.AppendRecord(nil, id, 2))
		}
	}
	path := backupOf(b, values...)
	for name, run := range map[string]func() error{
		"load": func() error { _, err := load(path); return err },
		"text": func() error { return State(io.Discard, path, Options{}) },
		"json": func() error { return State(io.Discard, path, Options{JSON: true}) },
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				must(b, run())
			}
		})
	}
}
