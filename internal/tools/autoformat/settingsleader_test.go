package autoformat

import (
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
)

// settingsLeader is a fakeLeader that describes its file, and appends a changed min.insync.replicas to its log. Its
// cluster is new, and has eligible leader replicas with a minimum of 1.
type settingsLeader struct {
	*fakeLeader
	file map[string]*string // nil: the value is hidden

	// before and after may be nil. They run around each request, and return false to close its connection.
	before, after func(kmsg.Request) bool
	denied        []kmsg.Key

	mu        sync.Mutex
	appended  []record.Entry // from offset 101
	stored    []string       // the values that it has stored
	validated []string
}

func (m *machine) startSettingsLeader() *settingsLeader {
	l := &settingsLeader{
		fakeLeader: m.startLeader(),
		file:       map[string]*string{"delete.topic.enable": new("true"), "authorizer.class.name": new("")},
	}
	must(m.t, l.image.Replay(&record.FeatureLevel{Name: metadata.EligibleReplicasFeature, FeatureLevel: 1}, 1))
	must(m.t, l.image.Replay(minInSyncRecord("1"), 2))
	m.startPeer("n2:9093", l.respond)
	return l
}

func minInSyncRecord(value string) *record.Config {
	return &record.Config{ResourceType: config.OfServer, Name: "min.insync.replicas", Value: &value}
}

func (l *settingsLeader) append(r record.Record) {
	l.appended = append(l.appended, record.Entry{Value: snapshot.Encode(r)})
}

// once returns a hook that acts on the first request of a kind.
func once(key kmsg.Key, act func() (responds bool)) func(kmsg.Request) bool {
	done := false
	return func(q kmsg.Request) bool {
		if done || q.Key() != key.Int16() {
			return true
		}
		done = true
		return act()
	}
}

func drop() (responds bool) { return false }

func (l *settingsLeader) respond(q kmsg.Request) kmsg.Response {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.before != nil && !l.before(q) {
		return nil
	}
	r := l.serve(q)
	if l.after != nil && !l.after(q) {
		return nil
	}
	return r
}

func (l *settingsLeader) serve(q kmsg.Request) kmsg.Response {
	var code int16
	if slices.Contains(l.denied, kmsg.Key(q.Key())) {
		code = kerr.ClusterAuthorizationFailed.Code
	}
	switch q := q.(type) {
	case *kmsg.ApiVersionsRequest:
		r := l.fakeLeader.respond(q).(*kmsg.ApiVersionsResponse)
		r.ApiKeys = append(r.ApiKeys,
			kmsg.ApiVersionsResponseApiKey{ApiKey: kmsg.DescribeConfigs.Int16(), MaxVersion: 4},
			kmsg.ApiVersionsResponseApiKey{ApiKey: kmsg.IncrementalAlterConfigs.Int16(), MaxVersion: 1})
		return r
	case *kmsg.DescribeConfigsRequest:
		result := kmsg.DescribeConfigsResponseResource{ErrorCode: code}
		for _, key := range q.Resources[0].ConfigNames {
			result.Configs = append(result.Configs, kmsg.DescribeConfigsResponseResourceConfig{Name: key, Value: l.file[key]})
		}
		return &kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{result}}
	case *kmsg.IncrementalAlterConfigsRequest:
		if code == 0 {
			l.alter(*q.Resources[0].Configs[0].Value, q.ValidateOnly)
		}
		return &kmsg.IncrementalAlterConfigsResponse{
			Resources: []kmsg.IncrementalAlterConfigsResponseResource{{ErrorCode: code}},
		}
	case *kmsg.FetchRequest:
		if offset := int(q.Topics[0].Partitions[0].FetchOffset); offset >= 100 {
			log := append([]record.Entry{l.last}, l.appended...)
			r := &raft.FetchResponse{LeaderView: l.LeaderView, HighWatermark: raft.Offset(100 + len(log))}
			return raftrpc.EncodeResponse(q, r, batchesAt(offset, log[offset-100:]...), nil)
		}
	}
	return l.fakeLeader.respond(q)
}

func (l *settingsLeader) alter(value string, validateOnly bool) {
	if validateOnly {
		l.validated = append(l.validated, value)
		return
	}
	l.stored = append(l.stored, value)
	l.append(minInSyncRecord(value))
}

// expectStored checks the values that the leader has stored and validated, each joined with commas.
func (l *settingsLeader) expectStored(t *testing.T, stored, validated string) {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	if strings.Join(l.stored, ",") != stored || strings.Join(l.validated, ",") != validated {
		t.Errorf("stored %q and validated %q, want %q and %q", l.stored, l.validated, stored, validated)
	}
}

// waysToJoin run --auto and --cluster-id-from-quorum. They return textOf the run, with a line for a note on the new
// cluster. A node that may join has the outcome "passes".
var waysToJoin = map[string]func(*machine) string{
	"auto": func(m *machine) string {
		r, err := Run(m.t.Context(), m.online())
		if r.Outcome == Joined || r.Outcome == Nothing {
			r.Outcome = "passes"
		}
		notes := r.Notes
		if err != nil {
			notes = r.Warnings
		}
		return textOf(r, err) + notesOnCluster(notes)
	},
	"from quorum": func(m *machine) string {
		o := m.online()
		o.Format.IgnoreFormatted = true
		var notes []string
		q := Quorum{Config: o.Config, Random: o.Format.Random, DryRun: o.DryRun, Timeout: o.Timeout, Waits: o.Waits}
		q.Dial = o.Dial
		q.Note = func(text string) { notes = append(notes, text) }
		completed, err := q.Complete(m.t.Context(), o.Format)
		return textOf(Result{Outcome: "passes", Warnings: completed.Warnings}, err) + notesOnCluster(notes)
	},
}

func notesOnCluster(notes []string) (text string) {
	for _, note := range notes {
		if strings.HasPrefix(note, "The cluster is new") {
			text += "\nnote: " + note
		}
	}
	return text
}
