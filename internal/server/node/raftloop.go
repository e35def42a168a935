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

	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/server/monitor"
	"kstorage/internal/server/replica"
	"kstorage/internal/storage/raftlog"
)

// raftLoop is the goroutine that drives a replica.Consensus, and implements its host interface.
//
//	inputs   -> mailbox -> Step -> effects   one goroutine, which waits only for the barriers of the disk
//	log.Sync                                 a second one, one call at a time
//	log.InstallSnapshot                      one for each fetched snapshot
type raftLoop struct {
	clock
	consensus *replica.Consensus // while the loop runs, only its goroutine uses it
	log       *raftlog.Log
	peers     sender
	notify    func(raft.Effect) // passes an effect to the metadata loop; must not block
	logger    *slog.Logger
	meter     *monitor.Meter // nil without a status server
	arguments shell.Target   // the node's configuration, for the commands in the log

	box        *mailbox
	syncs      chan raft.Role // starts a Sync, with the node's current role; at most one is outstanding
	background sync.WaitGroup // syncLoop and the installations of snapshots

	// The loop writes these, and other goroutines read them.
	lastFetchAt atomic.Int64 // raft.Millis of the last successful Fetch response; 0: none yet
	authError   atomic.Int32 // the last error code since lastFetchAt that may mean a failed authorization; 0: none
	appends     atomic.Int64 // AppendLog effects so far; only grows

	mu      sync.Mutex
	lastID  raft.RequestID                           // of the newest call; only grows
	pending map[raft.RequestID]chan replica.Response // the calls that await a response; each has capacity 1
}

// sender sends the core's requests, as *wire.Peers does. The response or the failure comes back as an input.
type sender interface {
	Send(raft.Send) // never blocks
	Close()         // cancels the requests in flight
}

// clock provides monotonic time and wall time.
type clock struct {
	start time.Time                     // of the process, with its monotonic reading
	wall  func() time.Time              // for timestamps; may jump
	since func(time.Time) time.Duration // see Options.Since
}

func (c clock) uptime() time.Duration {
	if c.since == nil {
		return time.Since(c.start)
	}
	return c.since(c.start)
}

func (c clock) Now() raft.Millis { return raft.Millis(c.uptime() / time.Millisecond) }
func (c clock) until(at raft.Millis) time.Duration {
	return time.Duration(at)*time.Millisecond - c.uptime()
}
func (c clock) WallMillis() int64 { return c.wall().UnixMilli() }

// errStopped is wrapped by the error of each call that has no response when its loop ends.
var errStopped = errors.New("the loop has stopped")

// newRaftLoop returns a loop for an open log and its recovered state. When run ends, it closes peers, but not the log.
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

// run runs the loop, and returns nil after a shutdown. Errors: *replica.FatalError, *raftlog.CorruptError, a disk error
// that names the file, or the argument of fail. When run returns, every call has got a response or an error, nothing
// more is sent or written, and all goroutines of the loop have ended.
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

// turn runs the tasks in the mailbox, and then the expired timers.
func (l *raftLoop) turn() error {
	if err := l.box.run(); err != nil {
		return err
	}
	return l.consensus.Tick()
}

func (l *raftLoop) OnInput(in raft.Input) raft.Input {
	if a, ok := in.(raft.Responded); ok {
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
	now := l.clock.uptime()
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
		text := withAdvice(e, l.arguments)
		if e.Code == raft.NoError {
			l.logger.Info(text)
		} else {
			l.logger.Warn(text, "error", errorcode.Name(int16(e.Code)))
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
	var before, group int64 // the number of appends up to the end of the last group, and in that group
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
	if caller := l.pending[id]; caller != nil { // nil: the call was cancelled
		delete(l.pending, id)
		caller <- r
	}
}

// input queues an input for the core. It never blocks. Any goroutine may call it and the methods below.
func (l *raftLoop) input(in raft.Input) { l.box.put(func() error { return l.consensus.Step(in) }) }

// shutdown starts a graceful shutdown, in which a leader resigns. Then run returns nil.
func (l *raftLoop) shutdown() { l.input(raft.Shutdown{}) }

// fail makes run return reason, without a graceful shutdown.
func (l *raftLoop) fail(reason error) { l.box.put(func() error { return reason }) }

// call passes a request to the core and waits for the response. listener is "" for the node's own requests. If ctx ends
// first, the request may still take effect. Errors: that of ctx, or one that wraps errStopped and the loop's reason.
func (l *raftLoop) call(
	ctx context.Context, listener string, r raft.Request,
) (raft.Response, raftlog.Excerpt, error) {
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
		return a.Message, a.Payload, nil
	case <-ctx.Done():
		err = ctx.Err()
	case <-l.box.ended:
		err = l.box.stopped
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.pending, id)
	select {
	case a := <-responses: // a response that arrived at the same time wins over the error
		return a.Message, a.Payload, nil
	default:
		return nil, raftlog.Excerpt{}, err
	}
}
