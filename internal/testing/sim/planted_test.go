package sim

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/testing/tier"
)

// firstSeeds has the seed at which the search for a rare bug begins: one that has caught it. If a change of the
// simulation outdates it, the search only takes longer.
var firstSeeds = map[string]uint64{
	"votes requested with an unsynced log":              99,
	"an unformatted voter asks only some of the others": 364,
}

// Each bug is caught within the given number of seeds of a scenario, by a violation that names it.
func TestPlantedBugs(t *testing.T) {
	tier.Long(t)
	tests := []struct {
		bug      string
		scenario string
		seeds    uint64
		caught   string // one of these, separated by |
		plant    func() tamper
	}{
		{"vote not persisted", "election", 100, "votes in epoch|leads epoch", voteNotPersisted},
		{"high watermark from the leader alone", "calm", 5, "voters have it on disk", leaderAlone},
		{"acknowledgement before fsync", "calm", 5, "voters have it on disk", earlySynced},
		{"votes requested with an unsynced log", "election", 300, "leader completeness|has another batch",
			unsyncedCandidate},
		{"no log check in votes", "crash", 100, "leader completeness", noLogCheck},
		{"commit of an older epoch by count", "crash", 50, "by count", commitByCount},
		{"truncation below the high watermark", "partition", 100, "below its high watermark", truncateTooMuch},
		{"two voter changes at once", "members", 30, "voters at once", twoChanges},
		{"two voter changes in progress", "members", 100, "is not committed|voters at once", changesOnTheirWay},
		{"a stale quorum-state accepted", "crash", 50, "goes back|votes in epoch|leads epoch", staleQuorumState},
		{"a snapshot newer than the high watermark", "snapshot", 30, "has a snapshot up to", earlySnapshot},
		{"a bootstrapping candidate without an id that sends null", "bootstrap", 30, "has a cluster id, and votes for",
			nullClusterID},
		{"a cluster bootstrapped without asking", "bootstrap", 100, "stopped permanently|cannot read its log|not healthy",
			func() tamper { return tamper{skipBootstrapCheck: true} }},
		{"an unformatted voter asks only some of the others", "mixed", 1000, "leader completeness|lost disk", asksSome},
		{"an unformatted voter may vote in the epoch of a response", "lost", 200, "lost disk", votesInReportedEpoch},
		{"a first election by a majority", "unformatted", 100, "as if it had lost its disk", firstByMajority},
		{"an unformatted leader doesn't see that a voter was formatted", "mixed", 100, "perhaps with users", takesAll},
		{"an acknowledged topic is not in the log", "split", 5, "acknowledges CreateTopics", phantomTopic},
		{"an acknowledged reassignment is not in the log", "brokers", 5, "acknowledges AlterPartitionAssignments",
			phantomReassignment},
		{"an acknowledged election is not in the log", "brokers", 30, "acknowledges ElectLeaders", phantomElection},
		{"an acknowledged directory is not in the log", "brokers", 5, "acknowledges AssignReplicasToDirs", phantomDirectory},
		{"an acknowledged ISR is not in the log", "brokers", 5, "acknowledges AlterPartition,", phantomISR},
		{"an acknowledged level is not in the log", "levels", 5, "acknowledges UpdateFeatures", phantomUpgrade},
		{"an acknowledged kraft.version is not in the log", "upgrade", 30, "acknowledges UpdateFeatures", phantomUpgrade},
		{"a partition epoch is used again", "brokers", 30, "partition epoch does not advance", resetPartition(1<<20, 0)},
		{"a leader epoch is used again", "brokers", 30, "leader epoch does not advance", resetPartition(0, 1<<20)},
		{"a broker is fenced again without asking", "split", 10, "after a silence of only", repeatedFencing},
		{"the log differs from the leader's image", "calm", 5, "another image", otherRecord},
		{"a leader from outside the ISR", "brokers", 30, "neither in sync nor eligible", staleLeader},
		{"an unclean election that was not allowed", "brokers", 30, "neither in sync nor eligible", alwaysUnclean},
		{"an outdated last known leader", "brokers", 30, "not from the last ISR", staleLastKnownLeader},
		{"a new address is not probed", "forgers", 30, "the address of", unprobedAddress},
		{"a broker epoch is used again", "brokers", 5, "goes back", reusedBrokerEpoch},
		{"producer ids are used again", "split", 5, "twice", reusedProducerIDs},
		{"sessions expire between heartbeats", "brokers", 5, "after a silence of only", sessionTimeout(300)},
		{"the next leader does not finish a split decision", "split", 100, "has no leader", sessionTimeout(1 << 30)},
		{"ready while the leader is ahead", "crash", 20, "is ready at offset", earlyReadiness},
		{"the log is cut at each new snapshot", "snapshot", 10, "cuts its log", earlyCut},
		{"a downgrade only moves the log start", "levels", 10, "has a ClusterIdRecord", keptSegment},
	}
	for _, tt := range tests {
		t.Run(tt.bug, func(t *testing.T) {
			t.Parallel()
			i := slices.IndexFunc(scenarios, func(s *scenario) bool { return s.name == tt.scenario })
			for n := range tt.seeds {
				seed := (firstSeeds[tt.bug] + n) % tt.seeds
				r := run(scenarios[i], seed, tt.plant(), nil)
				if r.violation == "" {
					continue
				}
				line, _, _ := strings.Cut(r.violation, "\n")
				if !slices.ContainsFunc(strings.Split(tt.caught, "|"), func(s string) bool { return strings.Contains(line, s) }) {
					t.Fatalf("seed %d is caught by: %s", seed, r.violation)
				}
				t.Logf("caught with seed %d: %s", seed, line)
				return
			}
			t.Errorf("not caught with %d seeds", tt.seeds)
		})
	}
}

// The vote is sent, but not written to the disk.
func voteNotPersisted() tamper {
	return tamper{effect: func(_ *process, e raft.Effect) raft.Effect {
		if w, ok := e.(raft.WriteQuorumState); ok {
			w.State.Voted = raft.NoQuorumState().Voted
			return w
		}
		return e
	}}
}

// The leader treats each Fetch as one from its log's end.
func leaderAlone() tamper {
	return tamper{input: func(p *process, in raft.Input) raft.Input {
		r, ok := in.(raft.Received)
		if !ok || p.status.Role != raft.Leader {
			return in
		}
		if f, ok := r.Request.(*raft.FetchRequest); ok && f.Epoch == p.status.Epoch {
			fake := *f
			fake.FetchOffset, fake.LastFetchedEpoch = p.status.LogEnd, p.status.LastEpoch
			r.Request = &fake
		}
		return r
	}}
}

// The core hears of an fsync as soon as something is appended.
func earlySynced() tamper {
	return tamper{effect: func(p *process, e raft.Effect) raft.Effect {
		if a, ok := e.(raft.AppendLog); ok {
			p.inbox = append(p.inbox, raft.Synced{EndOffset: a.EndOffset, Generation: a.Generation})
		}
		return e
	}}
}

// repeatVote lets a voter repeat its vote without another look at the log.
func repeatVote(p *process, in raft.Input) raft.Input {
	r, _ := in.(raft.Received)
	if v, ok := r.Request.(*raft.VoteRequest); ok && !v.PreVote && v.ReplicaEpoch == p.status.Epoch &&
		v.Replica.NodeID == p.status.Voted.NodeID {
		fake := *v
		fake.LastEpoch, fake.LastOffset = v.ReplicaEpoch-1, 1<<40
		r.Request = &fake
		return r
	}
	return in
}

// A follower starts an election with records that are not on its disk yet. It doesn't acknowledge them. The voters
// repeat their votes, as Kafka's do, even if the candidate now has another log.
func unsyncedCandidate() tamper {
	return tamper{input: repeatVote, effect: func(p *process, e raft.Effect) raft.Effect {
		switch e := e.(type) {
		case raft.AppendLog:
			if p.consensus.Core.Status().Role != raft.Leader {
				p.inbox = append(p.inbox, raft.Synced{EndOffset: e.EndOffset, Generation: e.Generation})
			}
		case raft.Send:
			if _, ok := e.Request.(*raft.FetchRequest); ok && (p.syncing || p.directory.durable < p.directory.end()) {
				p.inbox = append(p.inbox, raft.SendFailed{ID: e.ID, Reason: raft.TimedOut})
				return raft.Notice{Text: "Fetch held back"}
			}
		}
		return e
	}}
}

// Every candidate claims a log that is newer than all others.
func noLogCheck() tamper {
	return tamper{input: func(_ *process, in raft.Input) raft.Input {
		if r, ok := in.(raft.Received); ok {
			if v, ok := r.Request.(*raft.VoteRequest); ok {
				fake := *v
				fake.LastOffset = 1 << 40
				if fake.LastEpoch = fake.ReplicaEpoch; !fake.PreVote {
					fake.LastEpoch--
				}
				r.Request = &fake
				return r
			}
		}
		return in
	}}
}

// A leader commits what a majority of all voters, itself included, has fetched, whatever its epoch.
func commitByCount() tamper {
	type place struct {
		epoch raft.Epoch
		ends  map[raft.NodeID]raft.Offset
	}
	leaders := map[*process]*place{}
	return tamper{input: func(p *process, in raft.Input) raft.Input {
		r, ok := in.(raft.Received)
		f, isFetch := r.Request.(*raft.FetchRequest)
		s := p.status
		if !ok || !isFetch || s.Role != raft.Leader || f.Epoch != s.Epoch || s.HighWatermark == raft.Unknown {
			return in
		}
		l := leaders[p]
		if l == nil || l.epoch != s.Epoch {
			l = &place{s.Epoch, map[raft.NodeID]raft.Offset{}}
			leaders[p] = l
		}
		if _, ok := p.directory.chainAt(f.FetchOffset); ok && f.FetchOffset <= s.LogEnd {
			l.ends[f.Replica.NodeID] = f.FetchOffset
		}
		var ends []raft.Offset
		for _, v := range s.Voters {
			end := l.ends[v.Key.NodeID]
			if v.Key.NodeID == p.machine.id {
				end = s.SyncedEnd
			}
			ends = append(ends, end)
		}
		slices.Sort(ends)
		if end := ends[(len(ends)-1)/2]; end > p.highWatermark && end > p.w.check.committedEnd() {
			p.Notify(raft.Committed{HighWatermark: end}) // as if it came from the core
		}
		return in
	}}
}

// A follower removes at least one batch more than it should.
func truncateTooMuch() tamper {
	return tamper{effect: func(p *process, e raft.Effect) raft.Effect {
		if t, ok := e.(raft.TruncateLog); ok {
			for i := len(p.directory.batches) - 1; i >= 0; i-- {
				if b := p.directory.batches[i]; b.end() <= p.highWatermark && b.base < t.EndOffset {
					t.EndOffset = b.base
					return t
				}
			}
		}
		return e
	}}
}

// When a leader removes a voter, it removes another one too.
func twoChanges() tamper {
	return tamper{effect: func(p *process, e raft.Effect) raft.Effect {
		a, ok := e.(raft.AppendLog)
		if !ok || p.consensus.Core.Status().Role != raft.Leader {
			return e
		}
		before, _ := p.directory.voterSet()
		for i, b := range a.Batches {
			if len(b.Control) != 1 {
				continue
			}
			if v, ok := b.Control[0].(raft.Voters); ok && len(v.Voters) > 1 && changed(before, v.Voters) == 1 {
				a.Batches = slices.Clone(a.Batches)
				a.Batches[i].Control = []raft.ControlRecord{raft.Voters{Voters: v.Voters[1:]}}
			}
		}
		return a
	}}
}

// A leader starts another voter change while one is in progress.
func changesOnTheirWay() tamper {
	return tamper{effect: func(p *process, e raft.Effect) raft.Effect {
		a, ok := e.(raft.AppendLog)
		if !ok || p.consensus.Core.Status().Role != raft.Leader {
			return e
		}
		for _, b := range a.Batches {
			for _, r := range b.Control {
				if v, ok := r.(raft.Voters); ok && len(b.Control) == 1 && len(v.Voters) > 2 {
					next := raft.Batch{BaseOffset: a.EndOffset, LastOffset: a.EndOffset, Epoch: b.Epoch}
					next.Control = []raft.ControlRecord{raft.Voters{Voters: v.Voters[1:]}}
					a.Batches = append(slices.Clone(a.Batches), next)
					a.EndOffset++
					return a
				}
			}
		}
		return a
	}}
}

// A node starts with the quorum-state of its first start that had an epoch.
func staleQuorumState() tamper {
	first := map[*machine]raft.QuorumState{}
	return tamper{recovered: func(m *machine, r *raft.Recovered) {
		if s, ok := first[m]; ok {
			r.QuorumState = s
		} else if r.QuorumState.Epoch > 0 {
			first[m] = r.QuorumState
		}
	}}
}

// A candidate without a cluster id never says that it would bootstrap the cluster.
func nullClusterID() tamper {
	return tamper{effect: func(_ *process, e raft.Effect) raft.Effect {
		if s, ok := e.(raft.Send); ok {
			if v, ok := s.Request.(*raft.VoteRequest); ok && v.ClusterID != nil && *v.ClusterID == "" {
				fake := *v
				fake.ClusterID = nil
				s.Request = &fake
				return s
			}
		}
		return e
	}}
}

// A node makes snapshots of its whole log.
func earlySnapshot() tamper {
	return tamper{input: func(p *process, in raft.Input) raft.Input {
		if s, ok := in.(raft.SnapshotCreated); ok && p.status.LogEnd > p.w.check.committedEnd() {
			s.Snapshot.ID = raft.SnapshotID{EndOffset: p.status.LogEnd, Epoch: p.status.LastEpoch}
			return s
		}
		return in
	}}
}

// asking returns the question of an unformatted voter, or nil. Other pre-votes come from a Prospective.
func asking(p *process, e raft.Effect) *raft.VoteRequest {
	s, _ := e.(raft.Send)
	if r, ok := s.Request.(*raft.VoteRequest); ok && r.PreVote && p.consensus.Core.Status().Role == raft.Unattached {
		return r
	}
	return nil
}

// grant responds to a request for a vote in place of the voter.
func grant(p *process, s raft.Send) raft.Effect {
	view := raft.LeaderView{LeaderID: raft.None, Epoch: s.Request.(*raft.VoteRequest).ReplicaEpoch}
	p.inbox = append(p.inbox,
		raft.Responded{ID: s.ID, Response: &raft.VoteResponse{LeaderView: view, VoteGranted: true}})
	return raft.Notice{Text: "granted"}
}

// spared reports whether a majority is complete without the given voter.
func spared(p *process, to raft.NodeID) bool {
	before := 1
	for _, v := range p.w.initialVoters {
		if v.Key.NodeID < to && v.Key.NodeID != p.machine.id {
			before++
		}
	}
	return before > len(p.w.initialVoters)/2
}

// An unformatted voter asks a majority.
func asksSome() tamper {
	return tamper{effect: func(p *process, e raft.Effect) raft.Effect {
		if r := asking(p, e); r != nil && spared(p, r.Voter.NodeID) {
			return grant(p, e.(raft.Send))
		}
		return e
	}}
}

// An unformatted voter starts in the highest epoch of the responses, not after it.
func votesInReportedEpoch() tamper {
	return tamper{
		effect: func(p *process, e raft.Effect) raft.Effect {
			if r := asking(p, e); r != nil {
				s, ahead := e.(raft.Send), *r
				ahead.ReplicaEpoch++
				s.Request = &ahead
				return s
			}
			return e
		},
		input: func(p *process, in raft.Input) raft.Input {
			a, _ := in.(raft.Responded)
			if r, ok := a.Response.(*raft.VoteResponse); ok && p.status.Role == raft.Unattached && r.Epoch > 0 {
				behind := *r
				behind.Epoch--
				a.Response = &behind
				return a
			}
			return in
		},
	}
}

// An unformatted candidate needs a majority for an empty log.
func firstByMajority() tamper {
	return tamper{effect: func(p *process, e raft.Effect) raft.Effect {
		s, _ := e.(raft.Send)
		r, ok := s.Request.(*raft.VoteRequest)
		if ok && r.LastEpoch == 0 && asking(p, e) == nil && spared(p, r.Voter.NodeID) {
			return grant(p, s)
		}
		return e
	}}
}

// An unformatted leader takes all voters for unformatted ones.
func takesAll() tamper {
	var mark uuid.UUID // with which unformatted voters fetch
	return tamper{input: func(p *process, in raft.Input) raft.Input {
		r, _ := in.(raft.Received)
		f, ok := r.Request.(*raft.FetchRequest)
		if !ok {
			return in
		}
		if !p.w.machines[f.Replica.NodeID-1].formatted {
			mark = f.Replica.DirectoryID
			return in
		}
		fake := *f
		fake.Replica.DirectoryID = mark
		r.Request = &fake
		return r
	}}
}

// Any node accepts the probe of a voter's new address.
func unprobedAddress() tamper {
	return tamper{effect: func(_ *process, e raft.Effect) raft.Effect {
		s, _ := e.(raft.Reply)
		if r, ok := s.Response.(*raft.BeginQuorumEpochResponse); ok && r.Partition == raft.InvalidVoterKey {
			r.Partition = raft.NoError
		}
		return e
	}}
}
