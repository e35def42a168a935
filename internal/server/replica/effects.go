package replica

import (
	"errors"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/storage/raftlog"
)

// cleanIntervalMillis is how often retention is applied, as in Kafka (KIP-630).
const cleanIntervalMillis raft.Millis = 60_000

// ErrShutdown reports that a graceful shutdown is complete.
var ErrShutdown = errors.New("shut down")

// FatalError says why the core has stopped the node.
type FatalError raft.Fatal

func (e *FatalError) Error() string { return e.Reason }

// Response is a response of the core with the bytes that it names: the records of a Fetch, or a chunk of a snapshot.
// The host reads them, so that Consensus never waits for that.
type Response struct {
	Message raft.Response
	Payload raftlog.Excerpt
}

// ConsensusHost provides the clock, network and background work of a Consensus. No method blocks or calls the Consensus
// back.
type ConsensusHost interface {
	Clock
	// Send sends a request. Its response or failure becomes an input.
	Send(raft.Send)
	// Reply completes a raft.Received.
	Reply(raft.RequestID, Response)
	// Notify queues an effect for Metadata.Apply. The order is kept.
	Notify(raft.Effect)
	// StartSync runs Log.Sync in the background, and passes its results to Synced.
	StartSync()
	// StartInstall runs Log.InstallSnapshot in the background, and passes its results to Installed.
	StartInstall(raft.SnapshotID)

	// OnInput and OnEffect observe each input and effect before it is handled, and return it. The simulation plants bugs
	// by returning another one.
	OnInput(raft.Input) raft.Input
	OnEffect(raft.Effect) raft.Effect
	// AfterEffect observes an effect that has been carried out.
	AfterEffect(raft.Effect)
}

// Consensus runs the consensus core on a log. The host passes all waiting inputs to Step, then calls Flush, and calls
// Tick at Deadline. The first input is a raft.Tick.
//
// Errors: ErrShutdown, *FatalError, *raftlog.CorruptError and those of the disk. No call may follow one.
type Consensus struct {
	Core *raft.Core // for reading; only Step may step it

	log      *raftlog.Log
	host     ConsensusHost
	appended bool        // there are appends that no Sync covers yet
	syncing  bool        // a Sync is running; at most one runs at a time
	cleanAt  raft.Millis // when retention is applied next; 0: at once

	// The core fetches nothing until it has the result of an InstallSnapshot. So a failure is reported after the pause.
	download backoff
	unstored raft.SnapshotID // the snapshot whose installation failed
	purge    backoff         // after a failed PurgePrefix
}

// NewConsensus returns the consensus side of a node, on an open log and what was recovered from it.
func NewConsensus(cfg raft.Config, log *raftlog.Log, recovered raft.Recovered, host ConsensusHost) *Consensus {
	return &Consensus{Core: raft.New(cfg, recovered), log: log, host: host, cleanAt: host.Now() + cleanIntervalMillis}
}

// Step applies an input and carries out its effects in order. So an effect after a barrier follows its fsync, and a
// response includes what was appended before it. The core then learns how long the barriers took.
func (c *Consensus) Step(in raft.Input) error {
	in = c.host.OnInput(in)
	if _, ok := in.(raft.SnapshotCreated); ok { // a flood of requests can make many snapshots in an interval
		c.cleanAt = 0
	}
	began := c.host.Now()
	fsyncs := 0
	for _, e := range c.Core.Step(began, in) {
		fsyncs += barrierFsyncs(e)
		e = c.host.OnEffect(e)
		if err := c.carryOut(e); err != nil {
			return err
		}
		c.host.AfterEffect(e)
	}
	if fsyncs == 0 {
		return nil
	}
	return c.Step(raft.Persisted{Fsyncs: fsyncs, Millis: c.host.Now() - began})
}

// barrierFsyncs returns how many fsyncs the log needs at least for the barriers that a change of the leader causes.
func barrierFsyncs(e raft.Effect) int {
	switch e.(type) {
	case raft.WriteQuorumState, raft.WriteEpochStarts, raft.ResetLog:
		return 2 // a file and its directory
	case raft.TruncateLog:
		return 1
	}
	return 0
}

// Flush starts a Sync if there is something to sync and none is running. All that is appended meanwhile shares the next
// one. The core keeps running, so followers fetch while the disk writes.
func (c *Consensus) Flush() {
	if c.appended && !c.syncing {
		c.appended = false
		c.syncing = true
		c.host.StartSync()
	}
}

// Synced takes the results of Log.Sync.
func (c *Consensus) Synced(s raft.Synced, err error) error {
	c.syncing = false
	if err != nil || s.EndOffset == 0 {
		return err
	}
	return c.Step(s)
}

// Installed takes the results of Log.InstallSnapshot.
func (c *Consensus) Installed(id raft.SnapshotID, s raft.Snapshot, err error) error {
	if _, corrupt := errors.AsType[*raftlog.CorruptError](err); corrupt {
		return c.Step(raft.SnapshotRejected{ID: id})
	} else if err != nil {
		c.unstored = id
		c.download.fail(c.host.Now())
		return c.tolerate(raft.InstallSnapshot{ID: id}, err)
	}
	c.download = backoff{}
	return c.Step(raft.SnapshotInstalled{Snapshot: s})
}

// tolerate reports the error of an effect to the metadata side, unless it has made the log unusable.
func (c *Consensus) tolerate(e raft.Effect, err error) error {
	if err == nil || c.log.Err() != nil {
		return err
	}
	c.host.Notify(failedEffect{e, err})
	return nil
}

// Deadline returns when Tick has work. That may be in the past.
func (c *Consensus) Deadline() raft.Millis {
	own := min(c.cleanAt, c.download.deadline(), c.purge.deadline())
	if at, ok := c.Core.Deadline(); ok {
		return min(at, own)
	}
	return own
}

// Tick does what is due, if anything.
func (c *Consensus) Tick() error {
	switch now := c.host.Now(); {
	case c.cleanAt <= now:
		c.cleanAt = now + cleanIntervalMillis
		c.log.CloseDeleted(now)
		size := c.log.SizeBytes()
		return c.Step(raft.Clean{WallMillis: c.host.WallMillis(), LogSizeBytes: size, LowOnSpace: c.log.FreeBytes() < size})
	case c.download.expire(now):
		return c.Step(raft.SnapshotRejected{ID: c.unstored})
	case c.purge.expire(now):
		return c.Step(raft.Purge{})
	case c.Deadline() <= now:
		return c.Step(raft.Tick{})
	}
	return nil
}

func (c *Consensus) carryOut(e raft.Effect) error {
	switch e := e.(type) {
	case raft.WriteQuorumState:
		return c.log.WriteQuorumState(e.State)
	case raft.WriteEpochStarts:
		return c.log.WriteEpochStarts(e.Entries)
	case raft.AppendLog:
		c.appended = true
		return c.log.Append(e, c.host.WallMillis())
	case raft.TruncateLog:
		return c.log.Truncate(e.EndOffset)
	case raft.ResetLog:
		return c.tolerate(e, c.log.Reset(e.ID))
	case raft.DeletePrefix:
		c.cleanAt = 0 // the core makes one deletion at a time
		return c.tolerate(e, c.log.DeletePrefix(e.LogStart))
	case raft.PurgePrefix:
		if err := c.log.PurgePrefix(e.LogStart); err != nil {
			c.purge.fail(c.host.Now())
			return c.tolerate(e, err)
		}
		c.purge = backoff{}
		c.host.Notify(e)
	case raft.DeleteSnapshot:
		c.cleanAt = 0
		return c.tolerate(e, c.log.DeleteSnapshot(e.ID))
	case raft.WriteSnapshotChunk:
		return c.log.WriteSnapshotChunk(e)
	case raft.InstallSnapshot:
		c.host.StartInstall(e.ID)
	case raft.DropSnapshotChunks:
		return c.tolerate(e, c.log.DropSnapshotChunks())
	case raft.Send:
		c.host.Send(e)
	case raft.Reply:
		return c.reply(e)
	case raft.ShutdownDone:
		return ErrShutdown
	case raft.Fatal:
		return (*FatalError)(&e)
	default:
		c.host.Notify(e)
	}
	return nil
}

// reply adds the excerpt that a response names.
func (c *Consensus) reply(e raft.Reply) (err error) {
	var payload raftlog.Excerpt
	switch r := e.Response.(type) {
	case *raft.FetchResponse:
		payload, err = c.log.Excerpt(r.Read, r.HighWatermark)
	case *raft.FetchSnapshotResponse:
		payload, err = c.log.SnapshotExcerpt(r.SnapshotID, r.Position, r.Read)
	}
	if err == nil {
		c.host.Reply(e.ID, Response{e.Response, payload})
	}
	return err
}
