package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"kstorage/internal/errorcode"
	"kstorage/internal/raft"
	"kstorage/internal/raftlog"
	"kstorage/internal/status"
)

// raftLoop runs the consensus core, which says what to do, and does it.
//
//	inputs   -> mailbox -> core.Step -> effects   one goroutine, which waits for nothing but its barriers of the disk
//	log.Sync                                      a second one, one call at a time
//	log.InstallSnapshot                           one for each
//
// The rules, which the simulation follows too:
//
//   - The loop takes all inputs that wait, in their order. The effects of each Step are carried out front to back
//     before the next, as the list is valid until then. What stands behind a barrier comes after it is durable.
//   - Then, if something was appended and no Sync runs, one begins: all that came in meanwhile shares its fsync.
//     The core goes on, so followers fetch while the disk writes. What Sync returns is an input.
//   - A Reply that names bytes gets them when it is carried out, so it finds what was appended before it.
//   - What the layer above must know goes to above in the order of the effects, Notices too. It must not block.
//   - The core is woken at its deadline, and asked for retention each minute.
//
// An error of the disk, a Fatal and ShutdownDone end it: nothing is carried out any more.
type raftLoop struct {
	core   *raft.Core
	log    *raftlog.Log
	peers  sender
	above  func(raft.Effect)
	clock  clock
	logger *slog.Logger
	meter  *status.Meter // nil: nobody looks

	box     *mailbox
	syncs   chan struct{}  // starts a Sync
	helpers sync.WaitGroup // the goroutines beside the loop

	// Of the loop alone.
	appended bool // something that no Sync has covered yet
	syncing  bool
	timer    *time.Timer
	alarmAt  raft.Millis // when timer fires; never: it has fired
	cleanAt  raft.Millis

	refusal atomic.Int32 // the error with which another node has refused this one, maybe for lack of rights, since then
	heard   atomic.Int64 // when the leader answered a Fetch for the last time, in raft.Millis; 0: never
	appends atomic.Int64 // AppendLogs so far

	mu      sync.Mutex
	lastID  raft.RequestID
	waiting map[raft.RequestID]chan answer // the calls without an answer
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

func (c clock) now() raft.Millis { return raft.Millis(time.Since(c.start) / time.Millisecond) }
func (c clock) until(at raft.Millis) time.Duration {
	return time.Duration(at)*time.Millisecond - time.Since(c.start)
}
func (c clock) wallMillis() int64 { return c.wall().UnixMilli() }

// answer is the response to a call, with the bytes that it names.
type answer struct {
	response raft.Response
	bytes    []byte
}

// errStopped is in the error of each call that the end of a loop has left without an answer.
var errStopped = errors.New("the loop has stopped")

// errShutdown ends the loop as it was wished.
var errShutdown = errors.New("shut down")

// fatalError says why the core has stopped the node.
type fatalError raft.Fatal

func (e *fatalError) Error() string { return e.Reason }

const (
	// never is later than all times.
	never raft.Millis = math.MaxInt64

	// cleanIntervalMillis is how often old snapshots are looked for, as in Kafka (KIP-630).
	cleanIntervalMillis raft.Millis = 60_000
)

// newRaftLoop returns a loop that does not run yet, on an open log and what was recovered of it. It closes peers
// at its end, but not the log.
func newRaftLoop(
	cfg raft.Config, log *raftlog.Log, rec raft.Recovered, peers sender, above func(raft.Effect), c clock,
	logger *slog.Logger,
) *raftLoop {
	return &raftLoop{
		core:    raft.New(cfg, rec),
		log:     log,
		peers:   peers,
		above:   above,
		clock:   c,
		logger:  logger,
		box:     newMailbox(),
		syncs:   make(chan struct{}, 1),
		timer:   time.NewTimer(0),
		cleanAt: c.now() + cleanIntervalMillis,
		waiting: map[raft.RequestID]chan answer{},
	}
}

// run runs the loop until a shutdown is done, which is no error. Errors: *fatalError, *raftlog.CorruptError,
// those of the disk, which name the file, and what fail was called with. When it returns, all calls have got an
// answer or an error, nothing is sent or written any more, and no goroutine is left.
func (l *raftLoop) run() error {
	l.helpers.Go(l.syncLoop)
	reason := l.loop()
	l.timer.Stop()
	l.box.close(fmt.Errorf("%w: %w", errStopped, reason))
	close(l.syncs)
	l.peers.Close()
	l.helpers.Wait()
	if errors.Is(reason, errShutdown) {
		return nil
	}
	return reason
}

func (l *raftLoop) loop() error {
	if err := l.step(raft.Tick{}); err != nil {
		return err
	}
	for {
		l.startSync()
		l.setAlarm()
		select {
		case <-l.box.ready:
		case <-l.timer.C:
			l.alarmAt = never
		}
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
	now := l.clock.now()
	if now >= l.cleanAt {
		l.cleanAt = now + cleanIntervalMillis
		if err := l.step(l.clean()); err != nil {
			return err
		}
	}
	if at, ok := l.core.Deadline(); ok && at <= now {
		return l.step(raft.Tick{})
	}
	return nil
}

// setAlarm lets the loop wake up when something is due. An alarm that is set for earlier stays, and the loop
// looks again when it comes: a deadline that each input moves on costs nothing.
func (l *raftLoop) setAlarm() {
	at := l.cleanAt
	if deadline, ok := l.core.Deadline(); ok {
		at = min(at, deadline)
	}
	if at < l.alarmAt {
		l.alarmAt = at
		l.timer.Reset(l.clock.until(at))
	}
}

func (l *raftLoop) clean() raft.Input {
	return raft.Clean{WallMillis: l.clock.wallMillis(), LogSizeBytes: l.log.SizeBytes()}
}

func (l *raftLoop) step(in raft.Input) error {
	if a, ok := in.(raft.Answered); ok {
		if r, ok := a.Response.(*raft.FetchResponse); ok && r.Code == raft.NoError && r.Partition == raft.NoError {
			l.heard.Store(int64(l.clock.now()))
			l.refusal.Store(0)
		}
	}
	effects := l.core.Step(l.clock.now(), in)
	if l.meter != nil {
		l.measure(effects)
	}
	for _, e := range effects {
		if err := l.carryOut(e); err != nil {
			return err
		}
	}
	if _, ok := in.(raft.SnapshotCreated); ok { // a flood of requests can make many snapshots in an interval
		l.input(l.clean())
	}
	return nil
}

// measure tells the meter what a step brings.
func (l *raftLoop) measure(effects []raft.Effect) {
	now := time.Since(l.clock.start)
	l.meter.Role(now, l.core.Role())
	for _, e := range effects {
		switch e := e.(type) {
		case raft.AppendLog:
			l.meter.Appended(now, int64(e.EndOffset-e.Batches[0].BaseOffset), e.EndOffset)
		case raft.Committed:
			l.meter.Committed(now, e.HighWatermark)
		}
	}
}

func (l *raftLoop) carryOut(e raft.Effect) error {
	switch e := e.(type) {
	case raft.WriteQuorumState:
		return l.log.WriteQuorumState(e.State)
	case raft.WriteEpochStarts:
		return l.log.WriteEpochStarts(e.Entries)
	case raft.AppendLog:
		l.appended = true
		l.appends.Add(1)
		return l.log.Append(e, l.clock.wallMillis())
	case raft.TruncateLog:
		return l.log.Truncate(e.EndOffset)
	case raft.ResetLog:
		return l.log.Reset(e.ID)
	case raft.DeletePrefix:
		if err := l.log.DeletePrefix(e.LogStart); err != nil {
			return err
		}
		l.input(l.clean())
	case raft.DeleteSnapshot:
		l.input(l.clean())
		return l.log.DeleteSnapshot(e.ID)
	case raft.WriteSnapshotChunk:
		return l.log.WriteSnapshotChunk(e)
	case raft.InstallSnapshot:
		l.helpers.Go(func() { l.install(e.ID) })
	case raft.DropSnapshotChunks:
		return l.log.DropSnapshotChunks()
	case raft.Send:
		l.peers.Send(e)
	case raft.Reply:
		return l.reply(e)
	case raft.Notice:
		if e.Code == raft.NoError {
			l.logger.Info(e.Text)
		} else {
			l.logger.Warn(e.Text, "error", errorcode.Name(int16(e.Code)))
		}
		if e.Code == raft.ClusterAuthorization || e.Code == raft.UnknownServerError {
			l.refusal.Store(int32(e.Code))
		}
		l.above(e)
	case raft.ShutdownDone:
		return errShutdown
	case raft.Fatal:
		return (*fatalError)(&e)
	default:
		l.above(e)
	}
	return nil
}

// startSync lets a Sync begin if there is something to sync and none runs.
func (l *raftLoop) startSync() {
	if l.appended && !l.syncing {
		l.appended, l.syncing = false, true
		l.syncs <- struct{}{}
	}
}

// gatherYields is how often those who can run may do so before a group is written.
const gatherYields = 10

func (l *raftLoop) syncLoop() {
	var before, group int64 // appends in front of the last group, and in it
	for range l.syncs {
		// Who was answered with the last group comes back at once if he has more to write, and would wait for two fsyncs, the
		// one that begins now and his own. One client alone is not kept waiting.
		if group > 1 {
			for range gatherYields {
				runtime.Gosched()
			}
		}
		appends := l.appends.Load()
		before, group = appends, appends-before
		s, err := l.log.Sync()
		l.box.put(func() error {
			l.syncing = false
			if err != nil || s.EndOffset == 0 {
				return err
			}
			return l.step(s)
		})
	}
}

func (l *raftLoop) install(id raft.SnapshotID) {
	s, err := l.log.InstallSnapshot(id)
	if corrupt, ok := errors.AsType[*raftlog.CorruptError](err); ok {
		l.logger.Warn("The fetched snapshot is damaged", "error", corrupt)
		l.input(raft.SnapshotRejected{ID: id})
	} else if err != nil {
		l.fail(err)
	} else {
		l.input(raft.SnapshotInstalled{Snapshot: s})
	}
}

// reply gives a call its answer, with the bytes that it names. They are the log's own.
func (l *raftLoop) reply(e raft.Reply) error {
	l.mu.Lock()
	answers := l.waiting[e.ID]
	delete(l.waiting, e.ID)
	l.mu.Unlock()
	if answers == nil { // the call was given up
		return nil
	}
	a := answer{response: e.Response}
	var err error
	switch r := e.Response.(type) {
	case *raft.FetchResponse:
		a.bytes, err = l.log.Read(r.Read)
	case *raft.FetchSnapshotResponse:
		if r.Read > 0 {
			a.bytes, err = l.log.ReadSnapshot(r.SnapshotID, r.Position, r.Read)
		}
	}
	if err != nil {
		return err
	}
	answers <- a
	return nil
}

// input hands an input to the core. Like all that follows it is for any goroutine, and never blocks.
func (l *raftLoop) input(in raft.Input) { l.box.put(func() error { return l.step(in) }) }

// shutdown lets the node hand over; then run returns nil.
func (l *raftLoop) shutdown() { l.input(raft.Shutdown{}) }

// fail ends run with a reason, at once and without handing over.
func (l *raftLoop) fail(reason error) { l.box.put(func() error { return reason }) }

// call lets the core answer a request that came in through a listener; "" is the node itself. It waits for the
// answer and returns it with the records of a Fetch or the piece of a FetchSnapshot, which must not be changed. When
// ctx ends, the answer is dropped, but the request may take effect. Errors: that of ctx, and one with errStopped and
// the reason in it.
func (l *raftLoop) call(ctx context.Context, listener string, r raft.Request) (raft.Response, []byte, error) {
	answers := make(chan answer, 1)
	l.mu.Lock()
	l.lastID++
	id := l.lastID
	l.waiting[id] = answers
	l.mu.Unlock()
	l.input(raft.Received{ID: id, Listener: listener, Request: r})
	var err error
	select {
	case a := <-answers:
		return a.response, a.bytes, nil
	case <-ctx.Done():
		err = ctx.Err()
	case <-l.box.ended:
		err = l.box.stopped
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.waiting, id)
	select {
	case a := <-answers: // came at the same time, and an answer is worth more than an error
		return a.response, a.bytes, nil
	default:
		return nil, nil, err
	}
}

// snapshotHeader returns what the header of a snapshot with this id has to hold. Errors: those of call, and why
// there may be none.
func (l *raftLoop) snapshotHeader(ctx context.Context, id raft.SnapshotID) (raft.Snapshot, error) {
	var s raft.Snapshot
	var refused error
	if err := l.box.do(ctx, func() { s, refused = l.core.SnapshotHeader(id) }); err != nil {
		return raft.Snapshot{}, err
	}
	return s, refused
}
