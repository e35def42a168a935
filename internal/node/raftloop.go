package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"kstorage/internal/errorcode"
	"kstorage/internal/raft"
	"kstorage/internal/raftlog"
	"kstorage/internal/replica"
	"kstorage/internal/status"
)

// raftLoop is the goroutine of a replica.Consensus, and its host.
//
//	inputs   -> mailbox -> Step -> effects   one goroutine, which waits only for the barriers of the disk
//	log.Sync                                 a second one, one call at a time
//	log.InstallSnapshot                      one for each
type raftLoop struct {
	clock
	consensus *replica.Consensus
	log       *raftlog.Log
	peers     sender
	notify    func(raft.Effect) // must not block
	logger    *slog.Logger
	meter     *status.Meter // nil: nobody looks

	box        *mailbox
	syncs      chan raft.Role // starts a Sync, for a node in this role
	background sync.WaitGroup // the goroutines beside the loop

	authError   atomic.Int32 // the error with which another node has refused this one, maybe for lack of rights, since then
	lastFetchAt atomic.Int64 // when the leader answered a Fetch for the last time, in raft.Millis; 0: never
	appends     atomic.Int64 // AppendLogs so far

	mu      sync.Mutex
	lastID  raft.RequestID
	pending map[raft.RequestID]chan replica.Response // the calls without an answer
}

// sender sends the requests of the core; *wire.Peers is one. The answer or the failure comes back as an input.
type sender interface {
	Send(raft.Send) // never blocks
	Close()         // gives up what is under way
}

// clock has the two times of a node.
type clock struct {
	start time.Time        // of the process, with its monotonic reading
	wall  func() time.Time // what the time of day is
}

func (c clock) Now() raft.Millis { return raft.Millis(time.Since(c.start) / time.Millisecond) }
func (c clock) until(at raft.Millis) time.Duration {
	return time.Duration(at)*time.Millisecond - time.Since(c.start)
}
func (c clock) WallMillis() int64 { return c.wall().UnixMilli() }

// errStopped is in the error of each call that the end of a loop has left without an answer.
var errStopped = errors.New("the loop has stopped")

// newRaftLoop returns a loop that does not run yet, on an open log and what was recovered of it. It closes peers
// at its end, but not the log.
func newRaftLoop(
	cfg raft.Config, log *raftlog.Log, rec raft.Recovered, peers sender, notify func(raft.Effect), c clock,
	logger *slog.Logger,
) *raftLoop {
	l := &raftLoop{
		log:     log,
		peers:   peers,
		notify:  notify,
		clock:   c,
		logger:  logger,
		box:     newMailbox(),
		syncs:   make(chan raft.Role, 1),
		pending: map[raft.RequestID]chan replica.Response{},
	}
	l.consensus = replica.NewConsensus(cfg, log, rec, l)
	return l
}

// run runs the loop until a shutdown is done, which is no error. Errors: *replica.FatalError, *raftlog.CorruptError,
// those of the disk, which name the file, and what fail was called with. When it returns, all calls have got an
// answer or an error, nothing is sent or written any more, and no goroutine is left.
func (l *raftLoop) run() error {
	l.background.Go(l.syncLoop)
	reason := l.loop()
	l.box.close(fmt.Errorf("%w: %w", errStopped, reason))
	close(l.syncs)
	l.peers.Close()
	l.background.Wait()
	if errors.Is(reason, replica.ErrShutdown) {
		return nil
	}
	return reason
}

func (l *raftLoop) loop() error {
	if err := l.consensus.Step(raft.Tick{}); err != nil {
		return err
	}
	for {
		l.consensus.Flush()
		l.box.wait(l.clock, l.consensus.Deadline())
		if err := l.turn(); err != nil {
			return err
		}
	}
}

// turn does what is due: the work in the mailbox, then what the clock asks for.
func (l *raftLoop) turn() error {
	if err := l.box.run(); err != nil {
		return err
	}
	return l.consensus.Tick()
}

func (l *raftLoop) OnInput(in raft.Input) raft.Input {
	if a, ok := in.(raft.Answered); ok {
		if r, ok := a.Response.(*raft.FetchResponse); ok && r.Code == raft.NoError && r.Partition == raft.NoError {
			l.lastFetchAt.Store(int64(l.Now()))
			l.authError.Store(0)
		}
	}
	return in
}

func (l *raftLoop) OnEffect(e raft.Effect) raft.Effect {
	switch e := e.(type) {
	case raft.TruncateLog:
		l.logger.Warn("Truncating the metadata log: the leader does not have these uncommitted records",
			"fromOffset", l.log.EndOffset(), "toOffset", e.EndOffset, "leader", l.consensus.Core.Status().LeaderID)
	case raft.ResetLog:
		l.logger.Info("Replacing the metadata log with the leader's snapshot",
			"fromOffset", l.log.EndOffset(), "toOffset", e.ID.EndOffset)
	}
	if l.meter == nil {
		return e
	}
	now := time.Since(l.clock.start)
	l.meter.Role(now, l.consensus.Core.Role())
	switch e := e.(type) {
	case raft.AppendLog:
		l.meter.Appended(now, int64(e.EndOffset-e.Batches[0].BaseOffset), e.EndOffset)
	case raft.Committed:
		l.meter.Committed(now, e.HighWatermark)
	}
	return e
}

func (l *raftLoop) AfterEffect(e raft.Effect) {
	switch e := e.(type) {
	case raft.AppendLog:
		l.appends.Add(1)
	case raft.Notice:
		if e.Code == raft.NoError {
			l.logger.Info(e.Text)
		} else {
			l.logger.Warn(e.Text, "error", errorcode.Name(int16(e.Code)))
		}
		if e.Code == raft.ClusterAuthorization || e.Code == raft.UnknownServerError {
			l.authError.Store(int32(e.Code))
		}
	}
}

func (l *raftLoop) Send(s raft.Send)     { l.peers.Send(s) }
func (l *raftLoop) Notify(e raft.Effect) { l.notify(e) }
func (l *raftLoop) StartSync()           { l.syncs <- l.consensus.Core.Role() }

// gatherYields is how often runnable goroutines get a turn before a group is written.
const gatherYields = 10

func (l *raftLoop) syncLoop() {
	var before, group int64 // appends in front of the last group, and in it
	for role := range l.syncs {
		switch {
		case group > 1:
			// The clients of the last group may write again at once. They would wait for this fsync and for their own.
			for range gatherYields {
				runtime.Gosched()
			}
		case role == raft.Leader:
			// The Fetch responses go first, because the followers have the longer path. Their goroutines are queued behind
			// this one, which keeps its processor when the fsync begins.
			runtime.Gosched()
		}
		appends := l.appends.Load()
		before, group = appends, appends-before
		s, err := l.log.Sync()
		l.box.put(func() error { return l.consensus.Synced(s, err) })
	}
}

func (l *raftLoop) StartInstall(id raft.SnapshotID) {
	l.background.Go(func() {
		s, err := l.log.InstallSnapshot(id)
		if corrupt, ok := errors.AsType[*raftlog.CorruptError](err); ok {
			l.logger.Warn("The fetched snapshot is corrupt", "error", corrupt)
		}
		l.box.put(func() error { return l.consensus.Installed(id, s, err) })
	})
}

func (l *raftLoop) Reply(id raft.RequestID, r replica.Response) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if caller := l.pending[id]; caller != nil { // else it has given up
		delete(l.pending, id)
		caller <- r
	}
}

// input hands an input to the core. Like all that follows it is for any goroutine, and never blocks.
func (l *raftLoop) input(in raft.Input) { l.box.put(func() error { return l.consensus.Step(in) }) }

// shutdown lets the node hand over; then run returns nil.
func (l *raftLoop) shutdown() { l.input(raft.Shutdown{}) }

// fail ends run with a reason, at once and without handing over.
func (l *raftLoop) fail(reason error) { l.box.put(func() error { return reason }) }

// call lets the core answer a request that came in through a listener; "" is the node itself. It waits for the
// answer and returns it with the records of a Fetch or the piece of a FetchSnapshot, which must not be changed. When
// ctx ends, the answer is dropped, but the request may take effect. Errors: that of ctx, and one with errStopped and
// the reason in it.
func (l *raftLoop) call(ctx context.Context, listener string, r raft.Request) (raft.Response, []byte, error) {
	responses := make(chan replica.Response, 1)
	l.mu.Lock()
	l.lastID++
	id := l.lastID
	l.pending[id] = responses
	l.mu.Unlock()
	l.input(raft.Received{ID: id, Listener: listener, Request: r})
	var err error
	select {
	case a := <-responses:
		return a.Message, a.Bytes, nil
	case <-ctx.Done():
		err = ctx.Err()
	case <-l.box.ended:
		err = l.box.stopped
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.pending, id)
	select {
	case a := <-responses: // came at the same time, and an answer is worth more than an error
		return a.Message, a.Bytes, nil
	default:
		return nil, nil, err
	}
}
