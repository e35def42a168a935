package controller

import (
	"bufio"
	"bytes"
	"encoding/hex"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

// exchange is a line of a recording: a real controller's response to a request, and which records it wrote after it;
// testdata/README.md has more.
type exchange struct {
	Step     string
	At       raft.Millis
	Base     raft.Offset
	Key      int16
	Version  int16
	Request  string
	Response string
	Foreign  bool
	Values   []string
}

func readExchanges(t testing.TB, file string) []exchange {
	t.Helper()
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var list []exchange
	lines := bufio.NewScanner(f)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		var e exchange
		if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
			t.Fatal(err)
		}
		list = append(list, e)
	}
	if err := lines.Err(); err != nil {
		t.Fatal(err)
	}
	return list
}

func unhex(t testing.TB, s string) []byte {
	t.Helper()
	b, err := hex.DecodeString(s)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func (e exchange) records(t testing.TB) []record.Record {
	t.Helper()
	var list []record.Record
	for _, v := range e.Values {
		r, err := record.Decode(unhex(t, v))
		if err != nil {
			t.Fatal(err)
		}
		list = append(list, r)
	}
	return list
}

func (e exchange) request(t testing.TB) kmsg.Request {
	t.Helper()
	q := kmsg.RequestForKey(e.Key)
	q.SetVersion(e.Version)
	if err := q.ReadFrom(unhex(t, e.Request)); err != nil {
		t.Fatal(err)
	}
	return q
}

// texts shows records. The order of partitions is that of a hash map in Kafka, so they are sorted.
func texts(records []record.Record) []string {
	var list []string
	from := 0
	for i, r := range records {
		list = append(list, string(record.AppendJSON(nil, r)))
		if !record.Is[*record.PartitionChange](r) {
			slices.Sort(list[from:i])
			from = i + 1
		}
	}
	slices.Sort(list[from:])
	return list
}

// fences reports whether r fences a broker that is fenced already: Kafka writes such records, we don't.
func fencesAgain(image *metadata.Image, next record.Record) bool {
	r, ok := next.(*record.BrokerRegistrationChange)
	return ok && r.Fenced == record.Fence && image.Broker(r.BrokerID) != nil && image.Broker(r.BrokerID).Fenced
}

// TestKafka sends a Controller what a real one was sent, and compares responses and records.
func TestKafka(t *testing.T) {
	files, err := filepath.Glob("testdata/*.jsonl")
	if err != nil || len(files) == 0 {
		t.Fatalf("no recordings: %v", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".jsonl"), func(t *testing.T) {
			c := New(Config{
				NodeID: 100, ClusterID: "MkU3OEVBNTcwNTJENDM2Qg", SessionTimeoutMillis: 3000,
			}, metadata.NewImage(), 0, false)
			kafka := metadata.NewImage()
			for _, e := range readExchanges(t, file) {
				replayExchange(t, c, kafka, e)
				if t.Failed() {
					return
				}
			}
		})
	}
}

func replayExchange(t *testing.T, c *Controller, kafka *metadata.Image, e exchange) {
	t.Helper()
	all := e.records(t)
	var want []record.Record
	for i, r := range all {
		if !fencesAgain(kafka, r) {
			want = append(want, r)
		}
		if err := kafka.Replay(r, e.Base+raft.Offset(i)); err != nil {
			t.Fatalf("%s: %v", e.Step, err)
		}
	}
	if e.Foreign {
		c.Appended(c.Draft(e.Base, all))
		return
	}
	next := e.Base
	var got []record.Record
	add := func(d *Draft) {
		if d != nil {
			got = append(got, recordsOf(d)...)
			c.Appended(d)
			next += raft.Offset(d.Len())
		}
	}
	if e.Key >= 0 {
		q := e.request(t)
		recorded := q.ResponseKind()
		if err := recorded.ReadFrom(unhex(t, e.Response)); err != nil {
			t.Fatal(err)
		}
		if a, ok := recorded.(*kmsg.BrokerRegistrationResponse); ok && a.ErrorCode == 0 {
			next = raft.Offset(a.BrokerEpoch)
		}
		d, resp := c.Handle(e.At, next, q)
		if q.Key() == int16(kmsg.UnregisterController) && d.Len() == 1 &&
			record.Is[*record.RegisterController](recordsOf(d)[0]) {
			return // a tombstone, where Kafka refuses
		}
		if g, w := resp.AppendTo(nil), unhex(t, e.Response); !bytes.Equal(g, w) {
			t.Errorf("%s at %d:\n got %+v\nwant %+v", e.Step, e.At, resp, recorded)
		}
		add(d)
		// In Kafka, a broker that was allowed to shut down blocks its next incarnation.
		for id, s := range c.sessions {
			s.replaceable = false
			c.sessions[id] = s
		}
	}
	// The real one looked at its sessions at other times.
	for _, late := range []raft.Millis{0, 100, 200, 300, 400, 500} {
		if len(got) < len(want) {
			for _, task := range c.tasks { // the first one is about sessions
				task.next = e.At + late
			}
			add(c.Tick(e.At+late, next))
		}
	}
	// Kafka decides about a lost directory without a look at what the same heartbeat has changed before, and so changes
	// a partition twice.
	if g, w := texts(got), slices.Compact(texts(want)); !slices.Equal(g, w) {
		t.Errorf("%s at %d:\n got %s\nwant %s", e.Step, e.At, strings.Join(g, "\n     "), strings.Join(w, "\n     "))
	}
}
