// Package raft implements KRaft, Kafka's variant of the Raft consensus protocol (KIP-595, KIP-630, KIP-853, KIP-996),
// as a pure state machine: it has no clock, files, sockets, goroutines or locks, and its only randomness comes from its
// configuration.
//
//	             inputs                                     effects
//	time         Tick                                       Deadline()
//	disk         Synced, Persisted, ...                     WriteQuorumState, AppendLog, TruncateLog, ...
//	network      Received, Responded, SendFailed            Send, Reply
//	upper layer  AppendRequest, SnapshotCreated, Resign     LeaderChanged, Committed, LoadSnapshot
//
// Followers fetch from the leader, and the offset of a Fetch acknowledges everything before it. KRaft differs from
// textbook Raft in these ways: observers fetch but have no vote; a pre-vote precedes each election; a leader resigns if
// a majority doesn't fetch from it. Under kraft.version 1 the voter sets are in the log, with the directory id of each
// voter, so that a node with a wiped disk is not a voter. Under kraft.version 0 the configuration lists the voters by
// id.
//
// Safety rests on a few rules. The comments in the files named here prove them:
//   - A vote is on disk before the response is sent (vote.go), and an epoch never decreases (transition.go).
//   - A node asks for votes only if its whole log is on disk (core.go).
//   - A follower fetches again only when everything it has is durable (follower.go). The leader counts itself only up
//     to its own fsync (leader.go).
//   - Only an entry of the leader's own epoch is committed by counting (majority.go).
//   - Voters change one at a time, and only after the leader has committed a record in its epoch (membership.go).
//   - Nothing below the high watermark is ever truncated (follower.go, snapshot.go).
//   - A node that detects another history under its cluster id does not replicate with it (lineage.go, divergent.go).
//   - A voter that may have lost its disk has no vote until all others have an empty log too (unformatted.go).
//
// Any client can send a request with the id of any node. So a request alone changes no leader, and raises the epoch by
// at most one (quorumepoch.go, vote.go). Responses are trusted: they come from addresses of the configuration and of
// the voter set, unless the node stays without a leader.
//
// Each file has one role or concern. All role changes are in transition.go. The roles with their timers are in
// unattached.go, election.go (Prospective, Candidate), follower.go, leader.go and resigned.go. The other files handle
// requests.
//
// The package leaves out the encoding of data batches and snapshots, the framing and versions of the wire protocol,
// reconnecting, and metadata records. The one thing that it reads in them is whether the log has a metadata.version
// (bootstrap_state.go), on which the bootstrap of a cluster depends (bootstrap.go).
package raft

import (
	"fmt"
	"slices"
)

// Core is the consensus state of one node. It is not safe for concurrent use.
type Core struct {
	cfg Config // constant, except that ClusterIDLearned sets the cluster id
	now Millis // the time of the current Step; never decreases

	state    quorumState    // the epoch, its leader and this node's vote in it
	role     role           // never nil; only enter changes it, except that start sets unformatted
	log      logState       // the bounds and epochs of the log, as they are after all effects so far
	history  voterHistory   // the voter sets and kraft.versions in that log
	requests requestManager // the current role's requests in flight, and its backoffs

	// hw is the high watermark as last reported in Committed. It is not persisted, so it is Unknown after each start. It
	// never decreases and never exceeds log.end. On a follower it can exceed log.synced, and on a leader too if the
	// followers are a majority.
	hw Offset
	// behind is set if the leader was last known to have committed more than hw. It is reported with hw.
	behind bool
	// installing is the snapshot of the InstallSnapshot in progress, or zero. While it is set, the node neither fetches
	// nor campaigns, because the log is about to be replaced.
	installing SnapshotID

	recovered        *Recovered    // the state on disk; nil after the first Step
	written          *QuorumState  // this process's last WriteQuorumState; nil before the first
	announced        LeaderChanged // the last one emitted, so that only changes are reported
	announcedVoters  VotersChanged // likewise
	shutdownDeadline Millis        // never until a Shutdown; once it is set, the node starts no election
	pause            pause         // the backoff after this node could not bootstrap the cluster
	disk             ownDisk       // how long an fsync takes (slowdisk.go)
	readResignAt     Millis        // a hanging read causes no resignation before this time
	slowElection     slowElection  // the last election that this node's disk has made slow
	timedOut         *candidate    // the last candidacy that timed out; nil once it has been resumed
	// probeTarget is a node that may lead or know a higher epoch, according to an unverified request. probeLeader sends it
	// a Fetch and resets it to None.
	probeTarget NodeID
	// leaderlessSince is when this node began to look for a leader. It is never while the node leads, has a live leader,
	// or waits for its disk. It is in the future after a voter has named a leader (noteLeaderExists).
	leaderlessSince Millis
	lineageKnown    []NodeID       // the bootstrap servers that requestLineage need not ask again
	done            bool           // set by Fatal and ShutdownDone, and final: no effect follows
	fatal           string         // the reason of the Fatal; "" if there was none
	recentNotices   []recentNotice // the notices of the last noticeRepeatMillis
	effects         []Effect       // the effects of the current Step, in order
}

// recentNotice is a notice that is not repeated for noticeRepeatMillis. When there are maxRecentNotices of them, the
// core emits only notices about responses: any client can cause the others, with forged ids and epochs.
type recentNotice struct {
	notice Notice
	until  Millis
}

const noticeRepeatMillis Millis = 10_000
const maxRecentNotices = 16

// never is the time of a timer that isn't running.
const never Millis = 1<<63 - 1

// New returns the core of a node, given what recovery found on its disk. If cfg or r is invalid, the first Step returns
// a Fatal.
func New(cfg Config, r Recovered) *Core {
	return &Core{
		cfg:              cfg,
		state:            quorumState{leaderID: None, voted: noReplica},
		role:             &unattached{electionAt: never},
		hw:               Unknown,
		disk:             ownDisk{syncSince: never},
		probeTarget:      None,
		recovered:        &r,
		announced:        LeaderChanged{LeaderID: None, StartOffset: Unknown},
		shutdownDeadline: never,

		leaderlessSince: never,
	}
}

// Step applies one input at time now (milliseconds, monotonic) and returns its effects. The driver carries them out in
// order. The slice is valid until the next Step. Equal configuration, recovery, randomness and inputs give equal
// effects.
func (c *Core) Step(now Millis, in Input) []Effect {
	clear(c.effects) // releases what they refer to
	c.effects = c.effects[:0]
	c.now = max(c.now, now)
	if c.done {
		return nil
	}
	if r := c.recovered; r != nil {
		c.recovered = nil
		c.start(*r)
	}
	if !c.done {
		c.handle(in)
	}
	c.poll()
	return c.effects
}

// poll lets the role act until there is nothing left to do at this time. It terminates: each new role has a timer that
// ends later than now, or another reason to stay.
func (c *Core) poll() {
	for _, o := range c.requests.expire(c.now) {
		c.sendFailed(o, TimedOut)
	}
	for !c.done {
		before := c.role
		c.role.poll(c)
		if c.role == before {
			break
		}
	}
	c.probeLeader()
	c.noteLeaderless()
	c.pollShutdown()
}

// Deadline returns when to call Step with a Tick if no input comes earlier. It is later than the time of the last Step,
// of which there must be one.
func (c *Core) Deadline() (at Millis, ok bool) {
	if c.done {
		return 0, false
	}
	at = min(c.role.deadline(c), c.requests.deadline(), c.shutdownDeadline)
	if c.paused() {
		at = min(at, c.pause.until)
	}
	return at, at != never
}

func (c *Core) handle(in Input) {
	switch in := in.(type) {
	case Tick:
	case Synced:
		c.handleSynced(in)
	case Persisted:
		c.handlePersisted(in)
	case Received:
		c.handleRequest(in)
	case Responded:
		c.handleResponse(in)
	case SendFailed:
		c.handleSendFailed(in)
	case Resign:
		if l, ok := c.role.(*leader); ok && in.Epoch == c.state.epoch {
			c.toResigned(l)
		}
	case ReadHangs:
		c.handleReadHangs()
	case Shutdown:
		c.handleShutdown()
	case ClusterIDLearned:
		c.cfg.ClusterID = in.ClusterID
	case SnapshotCreated:
		c.handleSnapshotCreated(in.Snapshot)
	case SnapshotInstalled:
		c.handleSnapshotInstalled(in.Snapshot)
	case SnapshotRejected:
		c.handleSnapshotRejected(in.ID)
	case Purge:
		c.handlePurge()
	case Clean:
		c.handleClean(in)
	}
}

// handleRequest replies to a request exactly once, now or later.
func (c *Core) handleRequest(in Received) {
	if u, ok := c.role.(*unformatted); ok && u.handleRequest(c, in) {
		return
	}
	switch r := in.Request.(type) {
	case *VoteRequest:
		c.handleVote(in, r)
	case *BeginQuorumEpochRequest:
		c.handleBeginQuorumEpoch(in, r)
	case *EndQuorumEpochRequest:
		c.handleEndQuorumEpoch(in, r)
	case *FetchRequest:
		c.handleFetch(in, r)
	case *FetchSnapshotRequest:
		c.handleFetchSnapshot(in, r)
	case *AddVoterRequest:
		c.handleAddVoter(in, r)
	case *RemoveVoterRequest:
		c.handleRemoveVoter(in, r)
	case *UpdateVoterRequest:
		c.handleUpdateVoter(in, r)
	case *DescribeQuorumRequest:
		c.handleDescribeQuorum(in)
	case *AppendRequest:
		c.handleAppend(in, r)
	case *UpgradeRequest:
		c.handleUpgrade(in, r)
	case *BootstrapRequest:
		c.handleBootstrap(in, r)
	}
}

// start restores the state from the disk. The rules are those of Kafka 4.4.0.
func (c *Core) start(r Recovered) {
	var err error
	c.log, err = newLogState(r)
	if err == nil {
		err = c.cfg.check()
	}
	if err != nil {
		c.fatalf("%v", err)
		return
	}
	for i := range c.log.snapshots {
		c.log.snapshots[i].since = c.now
	}
	c.history = r.history()
	c.history.static = c.cfg.StaticVoters
	if !c.supports(c.history.version()) {
		return
	}
	c.announceVoters()

	q := r.QuorumState
	if last := c.log.lastEpoch(); q.Epoch < last {
		// The file is missing or older than the log. It was deleted: a new epoch is written to it before the epoch's first
		// append. The vote in the log's epoch is lost too, but that is safe: a node that asks for a vote in that epoch has an
		// older last record than this one, and is refused because its log is not up to date.
		q = QuorumState{Epoch: last, LeaderID: None, Voted: noReplica}
	}
	if c.unformattedVoter(q) {
		// Without enter, which writes the quorum-state file of a voter.
		u := &unformatted{highestEpoch: q.Epoch, voterAt: never}
		c.role = u
		c.state.epoch = q.Epoch
		c.emit(AwaitingVoters{nodeIDs(u.missing(c))})
		return
	}
	s := quorumState{epoch: q.Epoch, leaderID: q.LeaderID, voted: q.Voted}
	switch {
	case q.LeaderID == c.cfg.NodeID:
		// It must not lead this epoch again: its unsynced appends are lost, but may be on followers.
		c.enter(&resigned{electionAt: c.electionTimeout(), unacked: c.otherVoters()}, s)
	case q.LeaderID != None && len(c.voterEndpoints(q.LeaderID)) > 0:
		s.endpoints = c.voterEndpoints(q.LeaderID)
		c.enter(c.newFollower(), s)
	case q.LeaderID == None && q.Voted.matches(c.ownKey()) && c.electable() && q.Epoch > c.log.lastEpoch():
		// If the log has a record of this epoch, the epoch already had a leader, and the file is an old copy.
		c.enter(c.newCandidate(s.epoch), s)
	default:
		c.enter(&unattached{electionAt: c.electionTimeout()}, s)
	}
	if c.onlyVoter() && c.role.kind() != Candidate {
		// There is no other voter to wait for.
		c.toProspective(nil)
	} else if c.opensFirstElection() {
		p := &prospective{electionAt: c.electionTimeout(), votes: c.newRound(), opening: true}
		p.votes.needed = len(p.votes.voters)
		c.transitionTo(p, c.state)
	}
}

func (c *Core) voters() []Voter {
	voters, _ := c.history.latest()
	return voters
}

func (c *Core) ownKey() ReplicaKey { return ReplicaKey{c.cfg.NodeID, c.cfg.DirectoryID} }

func (c *Core) isVoter() bool { return voterOf(c.voters(), c.ownKey()) != nil }

func (c *Core) onlyVoter() bool { return c.isVoter() && len(c.voters()) == 1 }

func (c *Core) otherVoters() []Voter { return withoutVoter(c.voters(), c.cfg.NodeID) }

// voterEndpoints returns the endpoints of a node according to the voter set.
func (c *Core) voterEndpoints(id NodeID) []Endpoint {
	if v := voterByID(c.voters(), id); v != nil {
		return v.Endpoints
	}
	return nil
}

// maxKRaftVersion is the highest kraft.version that this node supports. It supports all from 0 on.
const maxKRaftVersion = 1

// supports checks that this node supports a kraft.version found in the log or a snapshot, and stops the node if not.
func (c *Core) supports(version int16) bool {
	if c.ownVoter().supports(version) {
		return true
	}
	c.fatalf("the cluster runs at kraft.version %d, but this node supports only 0 to %d", version, maxKRaftVersion)
	return false
}

// ownVoter returns this node's entry for a voter set.
func (c *Core) ownVoter() Voter {
	return Voter{Key: c.ownKey(), Endpoints: c.cfg.Listeners, MaxKRaftVersion: maxKRaftVersion}
}

// electable reports whether this node can win an election: it is a voter, or it was one before the latest voter set,
// which may never be committed.
//
// Unlike Kafka, where a node that isn't in the latest set of its log never starts an election. 1. Of voters 1 and 2,
// the leader 1 appends its own removal, and resigns before node 2 has the record. 2. Node 2 needs the vote of node 1,
// which refuses: its own log is newer. 3. Only node 1 can be elected, by the vote of node 2. It leads until its removal
// is committed (Ongaro's thesis, 4.2.2).
func (c *Core) electable() bool {
	_, offset := c.history.latest()
	return c.isVoter() || (offset >= c.committed() && voterOf(c.history.previous(), c.ownKey()) != nil)
}

// canCampaign reports whether the node may ask for votes now. It may not while a snapshot is being installed, because
// that replaces the log for which it would get the votes. It may not with a log that isn't durable, because Kafka's
// voters repeat their votes without comparing the logs again: 1. Node 3 appends a record but doesn't sync it, and asks
// for votes. 2. Node 1 grants its vote. Node 3 crashes and loses the record, which nodes 1 and 2 have committed. 3. It
// restarts as the same candidate, gets the same vote again, and leads without a committed record.
func (c *Core) canCampaign() bool {
	return c.electable() && c.log.synced == c.log.end && c.installing == SnapshotID{} && c.shutdownDeadline == never &&
		!c.paused()
}

// electionTimeout returns the end of an election timeout that starts now, uniform in [t, 2t). t is at least 1 ms, so
// that no setting makes a role end the moment it starts.
func (c *Core) electionTimeout() Millis {
	return c.now + max(1, c.cfg.ElectionTimeoutMillis) + c.electionJitter()
}

// electionJitter returns the random part of an election timeout.
func (c *Core) electionJitter() Millis {
	return Millis(c.cfg.Random.Int64N(int64(max(1, c.cfg.ElectionTimeoutMillis))))
}

// leaderView returns the LeaderView for a response.
func (c *Core) leaderView(listener string) LeaderView {
	v := LeaderView{LeaderID: c.state.leaderID, Epoch: c.state.epoch}
	if listener == "" {
		listener = c.cfg.DefaultListener
	}
	endpoints := c.state.endpoints
	if v.LeaderID == c.cfg.NodeID {
		endpoints = c.cfg.Listeners
	}
	var ok bool
	v.Endpoint, ok = endpoint(endpoints, listener)
	if !ok {
		// A response brings the leader's address on one listener only.
		v.Endpoint, _ = endpoint(c.voterEndpoints(v.LeaderID), listener)
	}
	return v
}

func (c *Core) emit(e Effect) {
	if !c.done {
		c.effects = append(c.effects, e)
	}
}

func (c *Core) reply(in Received, r Response) { c.emit(Reply{in.ID, r}) }

func (c *Core) notice(format string, args ...any) {
	c.emitNotice(Notice{fmt.Sprintf(format, args...), None, NoError, NoCause})
}

// emitNotice emits a notice, unless it did so recently: a peer that repeats a request every 20 ms would fill the disk.
func (c *Core) emitNotice(n Notice) {
	c.recentNotices = slices.DeleteFunc(c.recentNotices, func(t recentNotice) bool { return t.until <= c.now })
	if slices.ContainsFunc(c.recentNotices, func(t recentNotice) bool { return t.notice == n }) {
		return
	}
	if len(c.recentNotices) >= maxRecentNotices && n.From == None {
		return
	}
	c.recentNotices = append(c.recentNotices, recentNotice{n, c.now + noticeRepeatMillis})
	c.emit(n)
}

// fatalf stops the node. No effect follows it.
func (c *Core) fatalf(format string, args ...any) {
	c.stop(Fatal{Reason: fmt.Sprintf(format, args...)})
}

func (c *Core) stop(f Fatal) {
	if !c.done {
		c.fatal = f.Reason
		c.emit(f)
		c.done = true
	}
}

// panicf panics because an invariant of this package is broken.
func (c *Core) panicf(format string, args ...any) {
	panic(fmt.Sprintf("raft: node %d, epoch %d, log from %d to %d (synced %d), high watermark %d: %s",
		c.cfg.NodeID, c.state.epoch, c.log.start, c.log.end, c.log.synced, c.hw, fmt.Sprintf(format, args...)))
}

// Role returns the node's role in the quorum.
func (c *Core) Role() Role { return c.role.kind() }

// Status returns the state of the node.
func (c *Core) Status() Status {
	voters, offset := c.history.latest()
	s := Status{
		Role:          c.role.kind(),
		Epoch:         c.state.epoch,
		LeaderID:      c.state.leaderID,
		Voted:         c.state.voted,
		HighWatermark: c.hw,
		LogStart:      c.log.start,
		LogEnd:        c.log.end,
		SyncedEnd:     c.log.synced,
		LastEpoch:     c.log.lastEpoch(),
		KRaftVersion:  c.history.version(),
		Voters:        slices.Clone(voters),
		VotersOffset:  offset,
		IsVoter:       c.isVoter(),
		Fatal:         c.fatal,
	}
	for _, snapshot := range c.log.snapshots {
		s.Snapshots = append(s.Snapshots, snapshot.ID)
	}
	return s
}
