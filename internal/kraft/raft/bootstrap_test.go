package raft

import (
	"strings"
	"testing"

	"kstorage/internal/kraft/record"
)

// dataBatch encodes records: "version 33" is a metadata.version, the rest are steps of a transaction.
func dataBatch(t *testing.T, at Offset, records ...string) Batch {
	t.Helper()
	var entries []record.Entry
	for _, text := range records {
		var r record.Record = &record.NoOp{}
		switch text {
		case "begin":
			r = &record.BeginTransaction{}
		case "end":
			r = &record.EndTransaction{}
		case "abort":
			r = &record.AbortTransaction{}
		case "version", "feature":
			name := map[string]string{"version": "metadata.version", "feature": "group.version"}[text]
			r = &record.FeatureLevel{Name: name, FeatureLevel: 33}
		}
		value, err := r.AppendValue(nil)
		if err != nil {
			t.Fatal(err)
		}
		entries = append(entries, record.Entry{Value: value})
	}
	h := record.BatchHeader{BaseOffset: int64(at), LeaderEpoch: 3}
	return Batch{BaseOffset: at, LastOffset: at + Offset(len(records)) - 1, Epoch: 3,
		Bytes: record.AppendBatch(nil, h, entries...)}
}

// A batch ends at each semicolon.
func TestBeginning(t *testing.T) {
	for log, want := range map[string]bool{
		"":                                    false,
		"noop feature":                        false,
		"version":                             true,
		"begin version end":                   true,
		"begin version; noop; end":            true,
		"begin version":                       false,
		"begin version; abort":                false,
		"begin version; abort; begin end":     false,
		"begin version; abort; begin version": false,
		"begin version; abort; begin; version noop; end": true,
		"version; begin; abort":                          true,
	} {
		var b BootstrapState
		at := Offset(0)
		for text := range strings.SplitSeq(log, ";") {
			if records := strings.Fields(text); len(records) > 0 {
				batch := dataBatch(t, at, records...)
				b.Add(batch.Bytes)
				at = batch.LastOffset + 1
			}
		}
		if b.Bootstrapped() != want {
			t.Errorf("%q: %t", log, b.Bootstrapped())
		}
		b.truncate(0)
		if b.Bootstrapped() {
			t.Errorf("%q: bootstrapped after it was truncated", log)
		}
	}
}

// TestCandidateWithoutClusterID: the id in a pre-vote shows whether the node would bootstrap the cluster.
func TestCandidateWithoutClusterID(t *testing.T) {
	var bootstrapped BootstrapState
	bootstrapped.Add(dataBatch(t, 0, "version").Bytes)
	for name, test := range map[string]struct {
		change func(*Config, *Recovered)
		want   string
	}{
		"with an id": {func(*Config, *Recovered) {}, "C"},
		"without":    {func(cfg *Config, _ *Recovered) { cfg.ClusterID = "" }, ""},
		"without, bootstrapped": {func(cfg *Config, r *Recovered) {
			cfg.ClusterID, r.BootstrapState = "", bootstrapped
		}, "null"},
		"without, has a snapshot": {func(cfg *Config, r *Recovered) { cfg.ClusterID = ""; snapshotAt5(cfg, r) }, "null"},
	} {
		l := newLone(t, test.change)
		l.step(Tick{})
		l.after(1005)
		got := "null"
		if id := l.sent(2).Request.(*VoteRequest).ClusterID; id != nil {
			got = *id
		}
		if got != test.want {
			t.Errorf("%s: sent %q, want %q", name, got, test.want)
		}
	}
}

// A node with a snapshot does not search its appends for a metadata.version, which may never come again.
func TestSnapshotEndsSearchForVersion(t *testing.T) {
	for _, hasSnapshot := range []bool{false, true} {
		l := newLone(t, func(cfg *Config, r *Recovered) {
			cfg.StaticVoters = cfg.StaticVoters[:1]
			if hasSnapshot {
				snapshotAt5(cfg, r)
			}
		})
		l.step(Tick{})
		b := dataBatch(t, l.core.log.end, "version")
		b.Epoch = l.core.state.epoch
		if code := l.ask(&AppendRequest{b}).(*AppendResponse).Code; code != NoError {
			t.Fatal(code)
		}
		if searched := l.core.log.bootstrapState.Bootstrapped(); searched == hasSnapshot || l.core.bootstraps() {
			t.Errorf("snapshot %v: searched %v, bootstraps %v", hasSnapshot, searched, l.core.bootstraps())
		}
	}
}

func snapshotAt5(_ *Config, r *Recovered) {
	r.Snapshots = []Snapshot{{ID: SnapshotID{5, 1}, SizeBytes: 100}}
}

// TestBootstrap: node 1 leads and asks whether it may bootstrap the cluster. Nodes 2 and 3 respond.
func TestBootstrap(t *testing.T) {
	c, other := "C", "other"
	kafka := &ApiVersionsResponse{MinMetadataVersion: 7, MaxMetadataVersion: 33}
	ours := &ApiVersionsResponse{MinMetadataVersion: 7, MaxMetadataVersion: 33, MaxClusterIDLevel: 1262}
	old := &ApiVersionsResponse{MinMetadataVersion: 7, MaxMetadataVersion: 30}
	type peer struct {
		versions *ApiVersionsResponse // nil: refuses connections
		id       *string              // of its Fetch
	}
	const granted, refused, waits = "granted", "refused", "waits"
	for name, test := range map[string]struct {
		carriesID bool
		two       peer
		three     peer
		want      string
	}{
		"all alike":                               {false, peer{kafka, &c}, peer{kafka, &c}, granted},
		"one is down":                             {false, peer{ours, &c}, peer{}, granted},
		"two are down":                            {false, peer{}, peer{}, waits},
		"one without an id":                       {false, peer{ours, &c}, peer{ours, nil}, granted},
		"two without an id":                       {false, peer{ours, nil}, peer{ours, nil}, refused},
		"two without an id, which they get":       {true, peer{ours, nil}, peer{ours, nil}, granted},
		"one without an id, one down":             {false, peer{ours, nil}, peer{}, waits},
		"two with another id, which cannot fetch": {true, peer{ours, &other}, peer{ours, &other}, waits},
		"one does not know the cluster id":        {true, peer{ours, &c}, peer{kafka, &c}, refused},
		"one does not know the level":             {false, peer{ours, &c}, peer{old, &c}, refused},
	} {
		l := roles["leader"](t)
		l.nextID = 100
		got := waits
		var sent []Send
		observe := func() {
			for _, e := range l.effects {
				if s, ok := e.(Send); ok {
					sent = append(sent, s)
				}
				if r, ok := e.(Reply); ok && r.ID == 101 {
					got = map[Code]string{NoError: granted, NotLeaderOrFollower: refused}[r.Response.(*BootstrapResponse).Code]
				}
			}
		}
		observe()
		l.ask(&BootstrapRequest{Epoch: 3, Level: 33, CarriesID: test.carriesID})
		observe()
		for began := l.now; l.now < began+1000 && got == waits; observe() {
			if len(sent) == 0 {
				l.after(20)
				continue
			}
			s := sent[0]
			sent = sent[1:]
			p := map[NodeID]peer{2: test.two, 3: test.three}[s.To.NodeID]
			if _, probe := s.Request.(*ApiVersionsRequest); !probe || p.versions == nil {
				l.step(SendFailed{s.ID, Refused})
				continue
			}
			l.step(Responded{s.ID, p.versions})
			observe()
			if got == waits {
				l.ask(&FetchRequest{ClusterID: p.id, Replica: ReplicaKey{s.To.NodeID, dirID(s.To.NodeID, 1)}, Epoch: 3,
					FetchOffset: l.core.Status().LogEnd, LastFetchedEpoch: 3, MaxBytes: 100, MaxWaitMillis: 500})
			}
		}
		if leads := l.core.Role() == Leader; got != test.want || leads != (test.want != refused) {
			t.Errorf("%s: %s, leads: %t", name, got, leads)
		}
		if got == refused && !l.core.paused() {
			t.Errorf("%s: the node may stand again at once", name)
		}
	}
}

func TestVoterMustKnowTheVeryLevelThatCarriesTheID(t *testing.T) {
	request := &BootstrapRequest{Level: 1263, CarriesID: true}
	for known, want := range map[int16]bool{0: false, 1262: false, 1263: true, 1264: true} {
		if got := request.levelSupportedBy(&ApiVersionsResponse{MaxClusterIDLevel: known}); got != want {
			t.Errorf("a voter that knows up to %d: %v", known, got)
		}
	}
}
