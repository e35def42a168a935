package monitor

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"log/slog"
	"math"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"kstorage/features"
	"kstorage/internal/kraft/controller"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
)

var update = flag.Bool("update", false, "rewrite the expected texts")

var now = time.Date(2026, 11, 30, 12, 0, 0, 0, time.UTC)

// leading returns the state of a leader that is also a broker.
func leading() *State {
	directory := func(n byte) uuid.UUID { return uuid.UUID{0: 1, 15: n} }
	rack := "r1"
	voter := func(id raft.NodeID) raft.Voter {
		return raft.Voter{
			Key:       raft.ReplicaKey{NodeID: id, DirectoryID: directory(byte(id))},
			Endpoints: []raft.Endpoint{{Listener: "CONTROLLER", Host: "host", Port: 9090 + uint16(id)}},
		}
	}
	voters := []raft.Voter{voter(1), voter(2), voter(3)}
	s := &State{
		Now: now, Started: now.Add(-26 * time.Hour), Version: "v1", NodeID: 1, Roles: "broker,controller",
		ClusterID: "Wq9rPWnzQ4uv0sRyMKXc1w", ClusterIDFrom: "given when the node was formatted, stored in d1/meta.properties",
		Quorum: &Quorum{
			Status: raft.Status{
				Role: raft.Leader, Epoch: 7, LeaderID: 1, Voted: raft.ReplicaKey{NodeID: raft.None},
				HighWatermark: 100, LogStart: 10, LogEnd: 103, LastEpoch: 7,
				KRaftVersion: 1, Voters: voters, VotersOffset: 101, IsVoter: true,
				Snapshots: []raft.SnapshotID{{EndOffset: 10, Epoch: 2}},
			},
			LeaderAddress: "host:9091", LeaderSince: now.Add(-time.Hour),
			Replicas: []Replica{
				{Key: voters[0].Key, Voter: true, LogEnd: 103, LastFetch: now, LastCaughtUp: now},
				{Key: voters[1].Key, Voter: true, LogEnd: 100,
					LastFetch: now.Add(-2 * time.Second), LastCaughtUp: now.Add(-time.Minute)},
				{Key: voters[2].Key, Voter: true, LogEnd: raft.Unknown},
				{Key: raft.ReplicaKey{NodeID: 9}, LogEnd: 90, LastFetch: now},
			},
			Rates: Rates{Election: Latency{math.NaN(), math.NaN()}, Commit: Latency{1.25, 3}, Append: 2.5},
		},
		Metadata: &Metadata{
			Offset: 99, Timestamp: now.UnixMilli() - 450, Version: features.KIP1262,
			Levels: []features.Level{
				{Name: "group.version", Level: 1},
				{Name: features.MetadataVersionName, Level: int16(features.KIP1262)},
			},
			Brokers: []*metadata.Broker{
				{ID: 1, Rack: &rack, Endpoints: []metadata.Endpoint{{Name: "PLAINTEXT", Host: "host", Port: 9092}}},
				{ID: 8, Fenced: true}, {ID: 9, InControlledShutdown: true},
			},
			Topics: 2, Partitions: 30, Offline: 1, Unbalanced: 3,
			Loads: 1, Snapshot: Snapshot{SizeBytes: 4096, Written: now.Add(-time.Second)},
		},
		Controller: &Controller{Active: true, Claims: 3},
		Broker:     &Broker{State: "RUNNING", StateCode: 3},
		Events: []Event{
			{now, slog.LevelWarn, "Waiting", "for=nothing"},
			{now.Add(-time.Hour), slog.LevelInfo, "Leader", "node=1 epoch=7"},
		},
		Process: Process{CPUSeconds: 1.5, ResidentBytes: 1 << 20, VirtualBytes: -1, OpenFiles: 12, MaxFiles: 1024,
			GoVersion: "go1", Goroutines: 9, HeapBytes: 1000, RuntimeBytes: 2000, Collections: 4},
	}
	s.Controller.Counts = controller.Counts{Elections: 20, UncleanElections: 2, ExpiredSessions: 1}
	s.Operations, s.Certificates = &Operations{}, map[string]time.Time{"listener CONTROLLER": now.AddDate(1, 0, 0)}
	for _, failure := range []string{"", "", "NOT_CONTROLLER"} {
		s.Operations.CountRequest("CreateTopics", failure, false)
	}
	for _, reason := range []string{"EOF", "request too long"} {
		s.Operations.CountRequest("CreateTopics", reason, true)
	}
	for _, d := range []time.Duration{time.Millisecond, 3 * time.Millisecond, time.Minute} {
		s.Operations.Fsync.Observe(d)
	}
	return s
}

func golden(t *testing.T, name string, have []byte) {
	t.Helper()
	file := filepath.Join("testdata", name)
	if *update {
		if err := os.WriteFile(file, have, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil || !bytes.Equal(have, want) {
		t.Errorf("%s differs from the current text (%v; -update rewrites it):\n%s", file, err, have)
	}
}

func TestMetrics(t *testing.T) {
	golden(t, "leader.prom", metrics(leading()))

	follower := leading()
	follower.Quorum.Role, follower.Quorum.LeaderID, follower.Quorum.Replicas = raft.Follower, 2, nil
	follower.Quorum.Voted.NodeID = 2
	follower.Controller.Active, follower.Broker, follower.Waits = false, nil, "something"
	follower.Operations = nil
	golden(t, "follower.prom", metrics(follower))

	golden(t, "recovery.prom", metrics(&State{Now: now, Started: now, NodeID: 3, Waits: "its log"}))
}

// TestMetricsFormat: Prometheus accepts each line, each metric has one family, and no line is repeated.
func TestMetricsFormat(t *testing.T) {
	s := leading()
	s.Version = "a\\b\"c\nd\xff"
	checkFormat(t, metrics(s))
}

var (
	sampleLine = regexp.MustCompile(`^([a-zA-Z_][a-zA-Z0-9_]*)` +
		`(\{([a-zA-Z_][a-zA-Z0-9_]*="([^"\\\n]|\\["\\n])*",?)*\})? (NaN|[+-]?[0-9.e+-]+|[+-]Inf)$`)
	histogramSuffix = regexp.MustCompile(`_(bucket|sum|count)$`)
	labelPart       = regexp.MustCompile(`([a-zA-Z_][a-zA-Z0-9_]*)="(?:[^"\\]|\\.)*"`)
)

func checkFormat(t testing.TB, text []byte) {
	t.Helper()
	family, seen := "", map[string]bool{}
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSuffix(line, "\n")
		if name, ok := strings.CutPrefix(line, "# TYPE "); ok {
			family, _, _ = strings.Cut(name, " ")
			if seen[family] {
				t.Errorf("%s has two families", family)
			}
			seen[family] = true
			continue
		}
		if strings.HasPrefix(line, "# HELP ") {
			continue
		}
		m := sampleLine.FindStringSubmatch(line)
		if m == nil || (m[1] != family && histogramSuffix.ReplaceAllString(m[1], "") != family) {
			t.Errorf("in the family %s: %q", family, line)
			continue
		}
		id, _, _ := strings.Cut(line, "} ")
		if seen[id] {
			t.Errorf("twice: %q", id)
		}
		seen[id] = true
		labels := map[string]bool{}
		for _, l := range labelPart.FindAllStringSubmatch(m[2], -1) {
			if labels[l[1]] || strings.HasPrefix(l[1], "__") {
				t.Errorf("label %s: %q", l[1], line)
			}
			labels[l[1]] = true
		}
	}
}

const hostile = `<script>alert("x")</script>'&`

func TestPageEscapes(t *testing.T) {
	s := leading()
	s.Version, s.ClusterID, s.ClusterIDFrom, s.Waits, s.Roles = hostile, hostile, hostile, hostile, hostile
	s.Quorum.LeaderAddress = hostile
	s.Quorum.Voters[0].Endpoints[0].Host = hostile
	s.Metadata.Levels[0].Name = hostile
	rack := hostile + "\xff"
	s.Metadata.Brokers[0].Rack = &rack
	s.Metadata.Brokers[0].Endpoints[0] = metadata.Endpoint{Name: hostile, Host: hostile}
	s.Broker.State = hostile
	s.Events = []Event{{now, slog.LevelInfo, hostile, hostile}}
	_, _, html := page(s, httptest.NewRequest("GET", "/", nil))
	if bytes.Contains(html, []byte("<script")) || bytes.Contains(html, []byte("\xff")) {
		t.Errorf("not escaped:\n%s", html)
	}
	if n := bytes.Count(html, []byte(`&lt;script&gt;alert(&#34;x&#34;)&lt;/script&gt;&#39;&amp;`)); n < 11 {
		t.Errorf("%d escaped texts", n)
	}
}

func TestPage(t *testing.T) {
	_, _, html := page(leading(), httptest.NewRequest("GET", "/?reload=off", nil))
	golden(t, "leader.html", html)
	for _, want := range []string{`<html lang="en">`, `<title>Node 1: 2 of 3 voters up`} {
		if !bytes.Contains(html, []byte(want)) {
			t.Errorf("no %s", want)
		}
	}
	if bytes.Contains(html, []byte("refresh")) {
		t.Error("it reloads")
	}
	s := leading()
	for i := range 3 * maxRows {
		s.Metadata.Brokers = append(s.Metadata.Brokers, &metadata.Broker{
			ID: int32(100 + i), Endpoints: []metadata.Endpoint{{Host: strings.Repeat("x", 10_000)}},
		})
	}
	s.Fault = "it is stuck"
	_, _, html = page(s, httptest.NewRequest("GET", "/", nil))
	for _, want := range []string{
		`<meta http-equiv="refresh" content="5">`, `and 403 more`, `<title>Node 1: fault</title>`, `it is stuck`,
	} {
		if !bytes.Contains(html, []byte(want)) {
			t.Errorf("no %s", want)
		}
	}
	if len(html) > 200<<10 {
		t.Errorf("the page has %d bytes", len(html))
	}
}

// TestPageSays checks texts that are not in leader.html.
func TestPageSays(t *testing.T) {
	for want, change := range map[string]func(*State){
		"not known yet": func(s *State) { s.ClusterID = "" },
		"standby":       func(s *State) { s.Controller.Active = false },
		"not a voter":   func(s *State) { s.Quorum.IsVoter = false },
		"has not voted in this epoch": func(s *State) {
			s.Quorum.Role, s.Quorum.Voted.NodeID = raft.Follower, raft.None
		},
		"voted for node 3": func(s *State) {
			s.Quorum.Role, s.Quorum.Voted.NodeID = raft.Follower, 3
		},
		"from the configuration (kraft.version 0)": func(s *State) { s.Quorum.KRaftVersion = 0 },
		"set when the node was formatted":          func(s *State) { s.Quorum.VotersOffset = -1 },
		"set at offset 9":                          func(s *State) { s.Quorum.VotersOffset = 9 },
		"nothing yet":                              func(s *State) { s.Metadata.Offset = raft.Unknown },
		"<dd>none yet":                             func(s *State) { s.Metadata.Version = 0 },
		"Latest snapshot</dt><dd>none yet":         func(s *State) { s.Quorum.Snapshots = nil },
		`<span class="level bad">error</span>`:     func(s *State) { s.Events[0].Level = slog.LevelError },
		`<p class="note">none</p>`:                 func(s *State) { s.Events = nil },
	} {
		s := leading()
		_, _, before := page(s, httptest.NewRequest("GET", "/", nil))
		change(s)
		_, _, after := page(s, httptest.NewRequest("GET", "/", nil))
		if bytes.Contains(before, []byte(want)) || !bytes.Contains(after, []byte(want)) {
			t.Errorf("%q does not appear through the change", want)
		}
	}
}

func TestServer(t *testing.T) {
	state := &State{}
	server := NewServer(func(context.Context, bool) *State { return state }, nil, slog.New(slog.DiscardHandler))
	waiting, fault := &State{Waits: "a leader"}, &State{Waits: "a leader", Fault: "stuck"}
	for _, c := range []struct {
		method, path string
		state        *State
		code         int
		body         string
	}{
		{"GET", "/healthz", &State{}, 200, "ok\n"},
		{"GET", "/healthz", waiting, 200, "ok\n"},
		{"GET", "/healthz", fault, 503, "stuck\n"},
		{"GET", "/readyz", &State{}, 200, "ready\n"},
		{"GET", "/readyz", waiting, 503, "waiting for a leader\n"},
		{"GET", "/readyz", fault, 503, "stuck\n"},
		{"GET", "/metrics", fault, 200, "\nkstorage_ready 0\n"},
		{"GET", "/", waiting, 200, "Waiting for a leader"},
		{"HEAD", "/", waiting, 200, ""},
		{"GET", "/other", waiting, 404, ""},
		{"POST", "/metrics", waiting, 405, ""},
	} {
		t.Run(fmt.Sprint(c.method, c.path, c.state.Waits, c.state.Fault), func(t *testing.T) {
			state = c.state
			w := httptest.NewRecorder()
			server.http.Handler.ServeHTTP(w, httptest.NewRequest(c.method, c.path, nil))
			if w.Code != c.code || !strings.Contains(w.Body.String(), c.body) {
				t.Errorf("%d %s", w.Code, w.Body)
			}
			if c.code != 404 && c.code != 405 && w.Header().Get("X-Content-Type-Options") != "nosniff" {
				t.Error("headers", w.Header())
			}
		})
	}
}

func BenchmarkScrape(b *testing.B) {
	for _, c := range []struct {
		name    string
		brokers int
	}{{"small", 3}, {"1000 brokers", 1000}} {
		s := leading()
		for i := range c.brokers {
			s.Metadata.Brokers = append(s.Metadata.Brokers, &metadata.Broker{ID: int32(100 + i)})
			s.Quorum.Replicas = append(s.Quorum.Replicas, Replica{Key: raft.ReplicaKey{NodeID: raft.NodeID(100 + i)}})
		}
		for path, render := range map[string]renderFunc{"metrics": metricsText, "page": page} {
			b.Run(c.name+"/"+path, func(b *testing.B) {
				r := httptest.NewRequest("GET", "/", nil)
				b.ReportAllocs()
				for b.Loop() {
					_, _, body := render(s, r)
					b.SetBytes(int64(len(body)))
				}
			})
		}
	}
}
