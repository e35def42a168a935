package sim

import (
	"errors"

	"kstorage/internal/raft"
	"kstorage/internal/raftlog"
)

// driver carries out the effects of a core, as internal/node does with goroutines and sockets:
//
//   - It carries out the effects of a step in order. A call of the log that is a barrier returns when everything is
//     durable, so the effects after it come later. An error of the log stops the node, and the remaining effects are
//     not carried out.
//   - Inputs that arrive meanwhile (an append from the upper layer, for example) wait until the effects are done,
//     because the list of effects is only valid until the next step.
//   - After an AppendLog the log is synced in the background, while the core continues. One Sync runs at a time, and
//     what is appended meanwhile waits for the next one. The result is an input. A fetched snapshot is checked and
//     installed in the background too.
//   - A Reply that names bytes gets them when it is carried out, so it includes earlier appends of the same list.
//   - The core is woken at its deadline.
type driver struct {
	core    *raft.Core
	log     *raftlog.Log
	process *process // its environment

	inbox    []raft.Input // first in, first out
	running  bool         // effects are being carried out; it stays set once the node has stopped
	syncing  bool
	appended bool // there are appends that no Sync covers yet
}

// input processes an input, now or as soon as the effects of the one before are done.
func (d *driver) input(in raft.Input) {
	d.inbox = append(d.inbox, in)
	if d.running {
		return
	}
	d.running = true
	for len(d.inbox) > 0 {
		in := d.inbox[0]
		d.inbox = d.inbox[1:]
		in = d.process.before(in)
		for _, e := range d.core.Step(d.process.now(), in) {
			e = d.process.carrying(e)
			if err := d.carryOut(e); err != nil {
				d.process.stopped(err)
				return // and running stays set
			}
			d.process.carried(e)
		}
		d.process.stepped()
	}
	d.running = false
	d.inbox = nil
	d.sync()
	if at, ok := d.core.Deadline(); ok {
		d.process.alarm(at)
	}
}

// sync starts a Sync if there is something to sync, none is running, and the node has not stopped.
func (d *driver) sync() {
	if d.appended && !d.syncing && !d.running {
		d.syncing, d.appended = true, false
		d.process.startSync()
	}
}

// synced handles the result of a Sync.
func (d *driver) synced(s raft.Synced, err error) {
	if err != nil {
		d.process.stopped(err)
		return
	}
	d.syncing = false
	if s.EndOffset > 0 {
		d.input(s)
	}
	d.sync()
}

// installed handles the result of an InstallSnapshot.
func (d *driver) installed(id raft.SnapshotID, s raft.Snapshot, err error) {
	if _, corrupt := errors.AsType[*raftlog.CorruptError](err); corrupt {
		d.input(raft.SnapshotRejected{ID: id})
	} else if err != nil {
		d.process.stopped(err)
	} else {
		d.input(raft.SnapshotInstalled{Snapshot: s})
	}
}

func (d *driver) carryOut(e raft.Effect) error {
	switch e := e.(type) {
	case raft.WriteQuorumState:
		return d.log.WriteQuorumState(e.State)
	case raft.WriteEpochStarts:
		return d.log.WriteEpochStarts(e.Entries)
	case raft.AppendLog:
		d.appended = true
		return d.log.Append(e, d.process.wallMillis())
	case raft.TruncateLog:
		return d.log.Truncate(e.EndOffset)
	case raft.ResetLog:
		return d.log.Reset(e.ID)
	case raft.DeletePrefix:
		if err := d.log.DeletePrefix(e.LogStart); err != nil {
			return err
		}
		d.inbox = append(d.inbox, raft.Clean{WallMillis: d.process.wallMillis(), LogSizeBytes: d.log.SizeBytes()})
	case raft.WriteSnapshotChunk:
		return d.log.WriteSnapshotChunk(e)
	case raft.InstallSnapshot:
		d.process.startInstall(e.ID)
	case raft.DropSnapshotChunks:
		return d.log.DropSnapshotChunks()
	case raft.Send:
		d.process.send(e)
	case raft.Reply:
		a, err := d.fill(e.Response)
		if err != nil {
			return err
		}
		d.process.reply(e.ID, a)
	case raft.ShutdownDone:
		return errShutdown
	case raft.Fatal:
		if e.Unformatted {
			return errUnformatted
		}
		return errors.New(e.Reason)
	default:
		return d.process.above(e)
	}
	return nil
}

var (
	errShutdown    = errors.New("shut down")
	errUnformatted = errors.New("nobody formatted this voter, and its quorum has a log or a leader")
)

// fill reads the bytes that a response names. They belong to the log and must not be changed.
func (d *driver) fill(response raft.Response) (a answer, err error) {
	switch r := response.(type) {
	case *raft.FetchResponse:
		a.records, err = d.log.Read(r.Read)
	case *raft.FetchSnapshotResponse:
		if r.Read > 0 {
			filled := *r
			filled.Bytes, err = d.log.ReadSnapshot(r.SnapshotID, r.Position, r.Read)
			response = &filled
		}
	}
	a.response = response
	return a, err
}

// decode converts a response from the network to an input.
func decode(id raft.RequestID, a answer) raft.Input {
	if a.failed {
		return raft.SendFailed{ID: id, Reason: a.reason}
	}
	if r, ok := a.response.(*raft.FetchResponse); ok && len(a.records) > 0 {
		filled := *r
		filled.Read = raft.LogRange{}
		var err error
		if filled.Batches, err = raft.DecodeBatches(a.records); err != nil {
			return raft.SendFailed{ID: id, Reason: raft.Corrupt}
		}
		return raft.Answered{ID: id, Response: &filled}
	}
	return raft.Answered{ID: id, Response: a.response}
}
