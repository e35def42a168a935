package sim

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"syscall"

	"kstorage/features"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/server/replica"
	"kstorage/internal/storage/raftlog"
	"kstorage/internal/testing/crashdisk"
)

// process is a running node: the host of a replica.Consensus, and through metadataHost of a replica.Metadata.
type process struct {
	machine   *machine
	w         *world
	directory *directory // of the machine, when the process started
	log       *raftlog.Log
	consensus *replica.Consensus
	metadata  metadataHost
	broker    *broker      // nil unless the machine is a Kafka broker
	inbox     []raft.Input // inputs that planted bugs add during a step
	syncing   bool         // an fsync of the log is in progress
	dead      bool         // the process has crashed or stopped; final
	pausedTo  micros       // nothing happens in the process before this time
	blockedTo micros       // it waits for a barrier until this time, which is at most pausedTo
	alarm     alarm        // for the consensus side's deadline
	jumped    micros       // how far its clock has jumped ahead

	calls         []*call                  // the calls that it sent; ended ones are removed lazily
	serving       map[raft.RequestID]*call // the received requests without a reply
	served        raft.RequestID           // the id of the last received request
	highWatermark raft.Offset              // the last one reported; never decreases
	voters        []raft.Voter             // as of the current effect: a step may commit, and then append a new set
	readyFrom     raft.Offset              // the lowest high watermark that it was sent, or can have as leader; 0: none
	status        raft.Status              // after the last step
}

func (p *process) String() string { return fmt.Sprintf("node %d", p.machine.id) }

// run calls do, now or when the process is no longer paused. It does nothing if the process has ended.
func (p *process) run(do func()) {
	if p.dead {
		return
	}
	if p.w.now < p.pausedTo {
		p.w.at(p.pausedTo, func() { p.run(do) })
		return
	}
	if p.machine.disk.Crashed() { // the node has tolerated the error, but the machine is gone
		p.stopped(crashdisk.ErrCrashed)
		return
	}
	do()
}

func (p *process) after(d micros, do func()) { p.w.after(d, func() { p.run(do) }) }

// every repeats do as long as the process lives.
func (p *process) every(interval micros, do func()) {
	p.after(interval, func() {
		do()
		p.every(interval, do)
	})
}

func (p *process) Now() raft.Millis {
	return raft.Millis((max(p.w.now, p.blockedTo) + p.machine.clock) / millisecond)
}

func (p *process) WallMillis() int64 { return p.machine.wallMillis() }

// alarm is a timer of a process.
type alarm struct {
	at  micros // in world time
	set bool   // the timer is pending
}

// wake calls ring at a time of the process's clock. An alarm that is set for earlier stays.
func (p *process) wake(a *alarm, at raft.Millis, ring func()) {
	if at == replica.Never {
		return
	}
	next := alarm{max(micros(at)*millisecond-p.machine.clock, p.w.now), true}
	if a.set && a.at <= next.at {
		return
	}
	*a = next
	p.after(next.at-p.w.now, func() {
		if *a == next {
			a.set = false
			ring()
		}
	})
}

// moveClock lets the monotonic clock jump ahead, or stand still during a pause.
func (p *process) moveClock(by micros) {
	p.machine.clock += by
	p.jumped += max(by, 0)
	p.wake(&p.alarm, p.consensus.Deadline(), p.tick)
	p.metadata.schedule()
}

func (p *process) tick() { p.endTurn(p.consensus.Tick()) }

func (p *process) input(in raft.Input) {
	if !p.dead {
		p.endTurn(p.consensus.Step(in))
	}
}

// endTurn follows each call of the consensus side.
func (p *process) endTurn(err error) {
	if err != nil {
		p.stopped(err)
		return
	}
	p.status = p.consensus.Core.Status()
	p.w.check.stepped(p, p.status)
	if len(p.inbox) > 0 {
		in := p.inbox[0]
		p.inbox = p.inbox[1:]
		p.input(in)
		return
	}
	p.consensus.Flush()
	p.wake(&p.alarm, p.consensus.Deadline(), p.tick)
}

// StartSync syncs the log in the background. It simulates the duration of an fsync. The log's
// Sync is one call, so the bytes reach the disk either at the start or at the end of that time: appends in between may
// be covered or not.
func (p *process) StartSync() {
	duration := max(p.syncTime(), p.machine.hangs)
	p.machine.hangs = 0
	p.syncing = true
	// On a slow disk, an early Sync after a late one would cover nothing, and look like an fsync of twice the time.
	early := p.w.intN(2) == 0 && p.machine.slow.fsync == 0
	var result raft.Synced
	var err error
	sync := func() {
		result, err = p.log.Sync()
		if err == nil && result.EndOffset > 0 {
			p.directory.durable = max(p.directory.durable, result.EndOffset)
		}
	}
	if early {
		sync()
	}
	p.after(duration, func() {
		if !early {
			sync()
		}
		p.syncing = false
		p.endTurn(p.consensus.Synced(result, err))
	})
}

// StartInstall installs a snapshot in the same way.
func (p *process) StartInstall(id raft.SnapshotID) {
	early := p.w.intN(2) == 0
	var s raft.Snapshot
	var err error
	install := func() {
		s, err = p.log.InstallSnapshot(id)
		if err != nil {
			p.w.counts.rejected++
			return
		}
		p.w.check.snapshot(p, id)
	}
	if early {
		install()
	}
	p.after(p.syncTime(), func() {
		if !early {
			install()
		}
		p.endTurn(p.consensus.Installed(id, s, err))
	})
}

func (p *process) Send(s raft.Send) {
	p.w.check.sends(p, s.Request)
	switch s.Request.(type) {
	case *raft.AddVoterRequest, *raft.RemoveVoterRequest:
		p.w.lastChange = p.w.now
	}
	if vote, ok := s.Request.(*raft.VoteRequest); ok && vote.PreVote {
		// Only under kraft.version 0: releases before 4.0 cannot be in a dynamic quorum, and whatever a removed node did
		// there without pre-votes, the quorum could be left without a leader (voteFailed in package raft).
		if m := p.w.listenerAt(s.To.Endpoint); m != nil && m.old && p.consensus.Core.Status().KRaftVersion == 0 {
			p.after(0, func() { p.input(raft.SendFailed{ID: s.ID, Reason: raft.Unsupported}) })
			return
		}
	}
	c := &call{
		id:      s.ID,
		from:    p,
		request: s.Request,
		timeout: micros(s.TimeoutMillis) * millisecond,
		done:    func(a outcome) { p.input(decode(s.ID, a)) },
	}
	p.unblocked(func() { p.w.network.send(c, s.To.Endpoint) })
}

// serve handles a request from the network.
func (p *process) serve(c *call) {
	if c.controllerRequest != nil {
		p.metadata.serve(c)
		return
	}
	if _, ok := c.request.(*raft.ApiVersionsRequest); ok {
		// "Starting" in docs/design.md: a node without a cluster id must not become a voter.
		known := p.machine.clusterID != "" || p.status.IsVoter
		versions := &raft.ApiVersionsResponse{
			HasKRaftVersion: known, MaxKRaftVersion: 1,
			MinMetadataVersion: 7, MaxMetadataVersion: int16(features.LatestKafka),
		}
		if !p.machine.kafka {
			versions.MaxClusterIDLevel = int16(features.LatestKafka.WithClusterID())
		}
		p.w.network.respond(c, outcome{response: versions})
		return
	}
	p.receive(c)
}

func (p *process) receive(c *call) {
	p.served++
	p.serving[p.served] = c
	c.receivedAt = p.w.now
	p.input(raft.Received{ID: p.served, Request: c.request})
}

func (p *process) Reply(id raft.RequestID, r replica.Response) {
	payload, err := r.Payload.ReadAll()
	if err != nil {
		p.w.fail("%s cannot read its response to request %d: %v", p, id, err)
	}
	a := outcome{response: r.Message, records: payload}
	if chunk, ok := r.Message.(*raft.FetchSnapshotResponse); ok {
		filled := *chunk
		filled.Bytes = payload
		a = outcome{response: &filled}
	}
	c := p.serving[id]
	if c == nil {
		p.w.fail("%s replies to request %d a second time", p, id)
	}
	delete(p.serving, id)
	p.w.check.replies(p, c, a.response)
	if c.server == nil { // from the upper layer
		c.done(a)
		return
	}
	if r, ok := a.response.(*raft.FetchSnapshotResponse); ok && p.machine.old && r.Partition != raft.NoError {
		// Kafka 4.4.0 does this.
		a.response = &raft.FetchSnapshotResponse{Code: raft.UnknownServerError,
			LeaderView: raft.LeaderView{LeaderID: raft.None}}
	}
	if p.votesLate(a.response) {
		p.w.after(second+p.w.micros(second), func() { p.w.network.respond(c, a) })
		p.after(0, func() { p.w.loseDisk(p.machine) })
		return
	}
	if c.from != nil && c.from.machine.kafka {
		a = p.forKafka(a, r.Payload.HasClusterID, payload)
	}
	p.unblocked(func() { p.w.network.respond(c, a) })
}

// forKafka withholds the records that a Kafka node could not read: see "Cluster ids" in docs/design.md.
func (p *process) forKafka(a outcome, hasClusterID bool, payload []byte) outcome {
	if !hasClusterID && hasClusterIDRecord(payload) {
		p.w.fail("%s overlooks a ClusterIdRecord in a response", p)
	}
	if !hasClusterID {
		return a
	}
	noLeader := raft.LeaderView{LeaderID: raft.None}
	if _, ok := a.response.(*raft.FetchSnapshotResponse); ok {
		return outcome{response: &raft.FetchSnapshotResponse{Code: raft.UnsupportedVersion, LeaderView: noLeader}}
	}
	return outcome{response: &raft.FetchResponse{Code: raft.UnsupportedVersion, LeaderView: noLeader}}
}

func (p *process) Notify(e raft.Effect) {
	switch e := e.(type) {
	case raft.LeaderChanged:
		p.w.check.leads(p, e.Epoch, e.LeaderID)
	case raft.Committed:
		s := p.consensus.Core.Status()
		leads := s.Role == raft.Leader || p.status.Role == raft.Leader
		p.w.check.highWatermark(p, e.HighWatermark, leads, s.Epoch, p.voters)
	case raft.VotersChanged:
		p.voters = e.Voters
	}
	p.metadata.Post(func() error { return p.metadata.Apply(e) })
}

func (p *process) stopped(err error) {
	p.w.logf("%s stops: %v", p, err)
	refusal, _ := errors.AsType[*problem.Problem](err)
	fatal, _ := errors.AsType[*replica.FatalError](err)
	switch {
	case refusal != nil && refusal.Where == p.machine.PropertiesFile() && p.w.scenario.mixed:
		p.machine.excluded = true
		p.machine.crash(false)
		p.w.counts.excluded++
		p.w.checkExcluded()
	case errors.Is(err, replica.ErrShutdown):
		if err := p.log.Close(); err != nil {
			p.stopped(err)
			return
		}
		p.machine.crash(false)
		p.w.after(p.w.micros(2*second), p.machine.start)
	case errors.Is(err, crashdisk.ErrCrashed):
		p.machine.crash(p.w.intN(4) > 0)
		p.w.after(p.w.micros(5*second), p.machine.start)
	case errors.Is(err, syscall.EIO):
		p.w.counts.diskErrors++
		p.machine.crash(p.w.intN(2) == 0)
		p.w.after(p.w.micros(5*second), p.machine.start)
	case fatal != nil && fatal.Unformatted:
		if !p.machine.lost && p.w.scenario.unformatted == 1 {
			p.w.fail("%s stops as if it had lost its disk", p)
		}
		p.w.counts.refused++
		p.machine.crash(false)
		p.machine.refused = true
		p.w.after(second+p.w.micros(5*second), p.machine.start)
	default:
		p.w.fail("%s stops: %v", p, err)
	}
}

// OnInput sees an input before the core does, and may replace it.
func (p *process) OnInput(in raft.Input) raft.Input {
	if t := p.w.tamper.input; t != nil {
		in = t(p, in)
	}
	p.w.trace.number(uint64(p.machine.id))
	p.w.trace.add(in)
	p.w.counts.steps++
	if p.w.verbose {
		p.w.logf("%s <- %s", p, show(in))
	}
	switch in := in.(type) {
	case raft.SnapshotCreated:
		p.w.counts.snapshots++
		p.w.check.snapshot(p, in.Snapshot.ID)
	case raft.Responded:
		if r, ok := in.Response.(*raft.FetchResponse); ok && r.HighWatermark > 0 {
			p.lowerReadyFrom(r.HighWatermark)
		}
	}
	return in
}

func (p *process) lowerReadyFrom(end raft.Offset) { p.readyFrom = min(end, cmp.Or(p.readyFrom, end)) }

// OnEffect sees an effect before it is carried out, and may replace it.
func (p *process) OnEffect(e raft.Effect) raft.Effect {
	if t := p.w.tamper.effect; t != nil {
		e = t(p, e)
	}
	p.w.trace.add(e)
	if p.w.verbose {
		p.w.logf("%s    %s", p, show(e))
	}
	switch e := e.(type) {
	case raft.AppendLog:
		e.Batches = slices.Clone(e.Batches)
		for i, b := range e.Batches {
			data, err := b.Encode(p.WallMillis())
			if err != nil {
				p.w.fail("%s appends a record that cannot be encoded: %v", p, err)
			}
			e.Batches[i].Bytes = data
		}
		p.w.check.appended(p, e.Batches, p.consensus.Core.Status().Role == raft.Leader)
		if end := p.directory.end(); e.EndOffset != end {
			p.w.fail("%s reports the log end %d after an append, but its log ends at %d", p, e.EndOffset, end)
		}
		return e
	case raft.TruncateLog:
		p.w.check.truncated(p, e.EndOffset, p.highWatermark)
		p.directory.pendingBarrier = e
	case raft.ResetLog, raft.WriteQuorumState:
		p.directory.pendingBarrier = e
	case raft.WriteEpochStarts:
		p.w.check.epochStarts(p, e.Entries)
	}
	return e
}

func (p *process) AfterEffect(e raft.Effect) {
	p.block(e)
	d := p.directory
	switch e := e.(type) {
	case raft.WriteQuorumState, raft.WriteEpochStarts, raft.TruncateLog, raft.ResetLog:
		p.maybeCrash()
	case raft.Reply:
		if r, ok := e.Response.(*raft.VoteResponse); ok && r.VoteGranted {
			p.maybeCrash()
			if d.quorum.Voted.NodeID != raft.None {
				p.maybeLoseDisk()
			}
		}
	case raft.Send:
		if r, ok := e.Request.(*raft.VoteRequest); ok && !r.PreVote && p.syncing {
			if p.w.faulty(4 * p.w.scenario.barrierFaults) {
				p.crashAfter(0, true) // the log for which it wants votes is not on its disk yet
			}
		} else if ok && !r.PreVote {
			p.maybeCrash()
			p.maybeLoseDisk()
		} else if r, ok := e.Request.(*raft.FetchRequest); ok && 0 < r.FetchOffset && r.FetchOffset < 4 {
			p.maybeLoseDisk()
		}
	}
	switch e := e.(type) {
	case raft.TruncateLog:
		p.w.counts.truncations++
		d.truncate(e.EndOffset)
	case raft.ResetLog:
		p.w.counts.resets++
		p.w.check.beginAt(d, e.ID)
	case raft.WriteQuorumState:
		d.quorum = e.State
	case raft.WriteEpochStarts:
		d.durable = d.end() // the log is synced before its epochs are written
		return
	case raft.DeletePrefix:
		p.w.counts.prefixes++
		p.w.check.retained(p, e.LogStart)
		return
	case raft.DeleteSnapshot:
		p.w.counts.snapshotsDeleted++
		return
	case raft.PurgePrefix:
		p.w.counts.purges++
		d.durable = d.end()
		return
	default:
		return
	}
	d.pendingBarrier = nil
}

// maybeCrash may crash the process at a critical point, soon after the step has been carried out.
func (p *process) maybeCrash() {
	if p.w.faulty(p.w.scenario.barrierFaults) {
		p.crashAfter(pick(p.w, []micros{0, 3 * p.w.network.delay}), p.w.chance(0.5))
	}
}

// maybeLoseDisk may destroy the disk while a vote, a request for votes or an acknowledgement is still in flight.
func (p *process) maybeLoseDisk() {
	if p.w.faulty(p.w.scenario.lostDisks) {
		p.after(0, func() { p.w.loseDisk(p.machine) })
	}
}

// votesLate reports whether the worst moment for a vote has come: two voters are candidates in this epoch. The disk may
// then be lost while the vote is in flight, and the other candidate asks the new one.
func (p *process) votesLate(response raft.Response) bool {
	r, ok := response.(*raft.VoteResponse)
	if !ok || !r.VoteGranted || p.consensus.Core.Status().Role == raft.Candidate {
		return false
	}
	candidates := 0
	for _, m := range p.w.machines {
		if m.process != nil && m.process.status.Role == raft.Candidate && m.process.status.Epoch == r.Epoch {
			candidates++
		}
	}
	return candidates > 1 && p.w.faulty(5*p.w.scenario.lostDisks)
}

// crashAfter crashes the process. It restarts while the others still react to the crash.
func (p *process) crashAfter(after micros, power bool) {
	p.after(after, func() {
		p.machine.crash(power)
		p.w.after(p.w.micros(pick(p.w, []micros{20 * millisecond, 300 * millisecond})), p.machine.start)
	})
}

// show formats an input or effect for people.
func show(v any) string {
	var message any
	switch e := v.(type) {
	case raft.Received:
		message = e.Request
	case raft.Responded:
		message = e.Response
	case raft.Send:
		message = e.Request
	case raft.Reply:
		message = e.Response
	}
	text := fmt.Sprintf("%T%+v", v, v)
	if message != nil {
		text += fmt.Sprintf(" %T%+v", message, message)
	}
	return manyBytes.ReplaceAllString(text, "Bytes:...")
}

var manyBytes = regexp.MustCompile(`Bytes:\[[0-9 ]+\]`)
