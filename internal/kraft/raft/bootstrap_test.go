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
	future := &ApiVersionsResponse{MinMetadataVersion: 34, MaxMetadataVersion: 40}
	failed := &ApiVersionsResponse{Code: InvalidRequest}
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
		"one has dropped the level":               {false, peer{ours, &c}, peer{future, &c}, refused},
		"one responds with an error":              {false, peer{ours, &c}, peer{failed, &c}, granted},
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

// bootstrapping is a leader of three voters that has asked whether it may bootstrap the cluster at level 33.
type bootstrapping struct {
	*lone
	leader *leader
}

func newBootstrapping(t *testing.T) bootstrapping {
	l := roles["leader"](t)
	l.ask(&BootstrapRequest{Epoch: 3, Level: 33})
	return bootstrapping{l, l.core.role.(*leader)}
}

func (b bootstrapping) knowsUpTo(id NodeID, level int16) {
	b.leader.recordVersions(b.core, id, &ApiVersionsResponse{MaxMetadataVersion: level})
	b.step(Tick{})
}

func (b bootstrapping) fetchesAll(id NodeID) {
	b.ask(&FetchRequest{ClusterID: new("C"), Replica: ReplicaKey{id, dirID(id, 1)}, Epoch: 3,
		FetchOffset: b.core.log.end, LastFetchedEpoch: 3})
}

func (b bootstrapping) waits() bool { return b.leader.bootstrap != nil }

func (b bootstrapping) isGranted() bool { return !b.waits() && b.core.Role() == Leader }

func TestStaleAndRepeatedBootstrapRequestsAreRefused(t *testing.T) {
	for epoch, l := range map[Epoch]*lone{2: roles["leader"](t), 3: newBootstrapping(t).lone} {
		r, _ := l.ask(&BootstrapRequest{Epoch: epoch, Level: 33}).(*BootstrapResponse)
		if r == nil || r.Code != NotLeaderOrFollower {
			t.Errorf("epoch %d: got %+v", epoch, r)
		}
	}
}

func TestBootstrapWaitsBrieflyForASilentVoter(t *testing.T) {
	for _, isDown := range []bool{false, true} {
		b := newBootstrapping(t)
		if isDown {
			b.leader.recordVersions(b.core, 3, nil)
		}
		b.knowsUpTo(9, 30) // only a voter has a veto
		b.knowsUpTo(2, 33)
		b.fetchesAll(2)
		if b.isGranted() != isDown {
			t.Errorf("down %v: granted at once: %v", isDown, b.isGranted())
		}
		b.after(firstResponseMillis)
		if !b.isGranted() {
			t.Errorf("down %v: it is not granted after the wait", isDown)
		}
	}
}

func TestBootstrapWaitsForASilentVoterBesideOneThatIsDown(t *testing.T) {
	l := newLone(t, func(cfg *Config, r *Recovered) {
		for _, id := range []NodeID{4, 5} {
			voter := Voter{Key: ReplicaKey{NodeID: id}, Endpoints: []Endpoint{testEndpoint(id)}}
			cfg.StaticVoters = append(cfg.StaticVoters, voter)
		}
		r.QuorumState.Voted = ReplicaKey{NodeID: 1}
	})
	l.step(Tick{})
	for _, id := range []NodeID{2, 3} {
		l.step(Responded{l.sentVote(id), &VoteResponse{LeaderView: view(3, None), VoteGranted: true}})
	}
	l.ask(&BootstrapRequest{Epoch: 3, Level: 33})
	b := bootstrapping{l, l.core.role.(*leader)}
	b.leader.recordVersions(b.core, 5, nil)
	for _, id := range []NodeID{2, 3} {
		b.knowsUpTo(id, 33)
		b.fetchesAll(id)
	}
	if !b.waits() {
		t.Error("the leader does not wait for node 4")
	}
}

func TestVotersWithAVetoFetchTheLogFirst(t *testing.T) {
	b := newBootstrapping(t)
	b.knowsUpTo(2, 30)
	b.knowsUpTo(3, 30)
	b.fetchesAll(3)
	if !b.waits() {
		t.Error("the leader does not wait for node 2")
	}
	b.fetchesAll(2)
	if !b.core.paused() {
		t.Error("the request is not refused")
	}
}

// Node 2 fetches, so that the leader keeps its quorum, but never reports its levels.
func TestBootstrapIsRefusedAfterItsTimeout(t *testing.T) {
	for name, change := range map[string]func(bootstrapping){
		"too few responses": func(bootstrapping) {},
		"an unformatted leader, and a veto of a voter that never fetches": func(b bootstrapping) {
			b.core.cfg.Unformatted = true
			b.knowsUpTo(3, 30)
		},
	} {
		b := newBootstrapping(t)
		change(b)
		timeout := b.now + b.core.checkQuorumMillis()
		b.after(firstResponseMillis)
		b.fetchesAll(2)
		if !b.waits() || b.leader.bootstrap.deadline(b.core) != timeout {
			t.Errorf("%s: the leader does not wait until the timeout", name)
		}
		b.after(timeout - b.now)
		if !b.core.paused() {
			t.Errorf("%s: the request is not refused", name)
		}
	}
}

func TestEndOfThePause(t *testing.T) {
	absent := func(bootstrapping) {}
	fetched := func(b bootstrapping) { b.fetchesAll(3) }
	responded := func(b bootstrapping) { b.knowsUpTo(3, 33) }
	for name, c := range map[string]struct {
		three     func(bootstrapping)
		candidate member
		ends      bool
	}{
		"a voter that was absent":    {absent, member{3, ""}, true},
		"a voter that had fetched":   {fetched, member{3, "C"}, false},
		"a voter that had responded": {responded, member{3, ""}, false},
		"a voter with a new id":      {responded, member{3, "C"}, true},
		"no voter":                   {absent, member{9, "C"}, false},
	} {
		b := newBootstrapping(t)
		c.three(b)
		b.knowsUpTo(2, 30)
		b.fetchesAll(2)
		b.ask(&VoteRequest{PreVote: true, ClusterID: &c.candidate.clusterID, Voter: noReplica,
			Replica: ReplicaKey{NodeID: c.candidate.id}, ReplicaEpoch: 3})
		if b.core.paused() == c.ends {
			t.Errorf("%s: paused: %v", name, b.core.paused())
		}
		b.core.log.bootstrapState.Add(dataBatch(t, b.core.log.end, "version").Bytes)
		if b.core.paused() {
			t.Errorf("%s: the pause outlasts the bootstrap by another leader", name)
		}
	}
}

func TestVoterWithAnotherIDCannotFollow(t *testing.T) {
	if request := (&BootstrapRequest{CarriesID: true}); request.acceptsClusterID("", "other") {
		t.Error("a leader without an id counts a voter that has one")
	}
}

func TestRemovedLeaderDoesNotCountItself(t *testing.T) {
	l := newLone(t, func(cfg *Config, r *Recovered) {
		dynamic(3)(cfg, r)
		r.QuorumState.Voted = testVoter(1).Key
	})
	l.step(Tick{})
	l.step(Responded{l.sentVote(2), &VoteResponse{LeaderView: view(3, None), VoteGranted: true}})
	l.syncAll()
	b := bootstrapping{l, l.core.role.(*leader)}
	b.fetchesAll(2)
	b.fetchesAll(3)
	b.ask(&RemoveVoterRequest{Voter: testVoter(1).Key})
	b.fetchesAll(2) // the removal waits until the remaining voters have fetched again
	b.fetchesAll(3)
	b.ask(&BootstrapRequest{Epoch: 3, Level: 33})
	b.leader.recordVersions(b.core, 3, nil)
	b.knowsUpTo(2, 33)
	if b.core.isVoter() || !b.waits() {
		t.Errorf("voter: %v, waits for node 3: %v", b.core.isVoter(), b.waits())
	}
}
