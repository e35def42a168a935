package sim

import (
	"cmp"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/server/node/lifecycle"
	"kstorage/internal/server/replica"
)

// metadataHost runs the metadata side of a process. In production that is a goroutine of its own, so here its queue
// lags behind the consensus side by a random time.
type metadataHost struct {
	*replica.Metadata
	p *process

	queue     []replica.Task          // the tasks that have not run, in order
	scheduled bool                    // a turn is pending
	stalledTo micros                  // the queue stands still until then
	alarm     alarm                   // for the metadata side's deadline
	view      replica.View            // the last one published
	contacts  map[session]raft.Millis // when the last heartbeat arrived

	deciding    kmsg.Request // the request that the controller is deciding on, as it was sent
	written     position     // of its last append
	onEvidence  bool         // the controller is deciding on evidence of a crash
	fencedEarly raft.Millis  // when it last fenced a broker for that
}

// errEnded is the error of calls into a process that has ended.
var errEnded = errors.New("the process has ended")

func (h *metadataHost) Now() raft.Millis    { return h.p.Now() }
func (h *metadataHost) WallMillis() int64   { return h.p.WallMillis() }
func (h *metadataHost) Input(in raft.Input) { h.p.input(in) }

func (h *metadataHost) Post(task replica.Task) {
	h.queue = append(h.queue, task)
	h.schedule()
}

func (h *metadataHost) schedule() {
	if h.scheduled {
		return
	}
	h.scheduled = true
	w, lag := h.p.w, micros(200)
	if w.faulty(0.02) {
		lag = 200 * millisecond
	}
	h.p.after(max(w.micros(lag), h.stalledTo-w.now), h.turn)
}

// turn is one round of the node's metadata loop.
func (h *metadataHost) turn() {
	h.scheduled = false
	err := h.Drain()
	if err == nil {
		err = h.Tick()
	}
	switch {
	case h.p.dead:
	case err != nil:
		h.p.stopped(err)
	case !h.p.machine.disk.Faulted() && h.Stats().Failures != replica.Failures{}:
		// The node only counts such a failure, so a bug in the snapshot encoder would go unnoticed.
		h.p.w.fail("%s counts the failed writes %+v on a disk without a fault", h.p, h.Stats().Failures)
	default:
		h.p.wake(&h.alarm, h.Deadline(), h.schedule)
	}
}

func (h *metadataHost) Drain() error {
	queue := h.queue
	h.queue = nil
	for _, task := range queue {
		if err := cmp.Or(task(), h.ended()); err != nil {
			return err
		}
	}
	return nil
}

func (h *metadataHost) ended() error {
	if h.p.dead {
		return errEnded
	}
	return nil
}

// Background takes a while, during which the log grows.
func (h *metadataHost) Background(work func() replica.Task) {
	h.p.after(h.p.w.micros(300*millisecond), func() { h.Post(work()) })
}

func (h *metadataHost) Inspect(read func(*raft.Core)) error {
	read(h.p.consensus.Core)
	return h.ended()
}

// Call may end the leadership after a full batch, which is in the middle of a large decision.
func (h *metadataHost) Call(q raft.Request) (response raft.Response, err error) {
	p, w := h.p, h.p.w
	p.receive(&call{request: q, done: func(a outcome) { response = a.response }})
	a, ok := q.(*raft.AppendRequest)
	if !ok {
		return response, h.ended()
	}
	if r, ok := response.(*raft.AppendResponse); ok && r.Code == raft.NoError {
		h.written = position{a.Batch.Epoch, a.Batch.LastOffset}
	}
	if int(a.Batch.LastOffset-a.Batch.BaseOffset)+1 == w.maxBatchRecords && w.faulty(w.scenario.splits) {
		w.counts.splits++
		p.input(raft.Resign{Epoch: a.Batch.Epoch})
	}
	return response, h.ended()
}

// CallAsync gets the request to bootstrap the cluster. Kafka bootstraps without one.
func (h *metadataHost) CallAsync(q raft.Request, done func(raft.Response) error) {
	p, w := h.p, h.p.w
	respond := func(a outcome) {
		granted := a.response.(*raft.BootstrapResponse).Code == raft.NoError
		if granted && !p.machine.formatted && slices.ContainsFunc(w.machines, (*machine).hasProposal) {
			w.fail("%s bootstraps the cluster, but another voter was formatted, perhaps with users", p)
		}
		h.Post(func() error { return done(a.response) })
	}
	if p.machine.kafka || w.tamper.skipBootstrapCheck {
		respond(outcome{response: &raft.BootstrapResponse{}})
		return
	}
	p.receive(&call{request: q, done: respond})
}

func (h *metadataHost) Publish(v replica.View) {
	if !h.p.dead {
		h.p.w.history.published(h.p, &h.view, &v)
		v.Loaded = v.CaughtUp || h.view.Loaded
		h.view = v
	}
}

// serve queues a request for the active controller.
func (h *metadataHost) serve(c *call) {
	w, q := h.p.w, c.controllerRequest
	if q, ok := q.(*kmsg.BrokerHeartbeatRequest); ok {
		h.contacts[session{q.BrokerID, q.BrokerEpoch}] = h.Now()
	}
	received := q
	if t := w.tamper.request; t != nil {
		received = t(q)
	}
	h.Post(func() error {
		var decided position // zero during the decision
		h.deciding = q
		defer func() { h.deciding, decided = nil, h.position() }()
		return h.Handle(nil, received, func(r kmsg.Response) {
			if t := w.tamper.response; t != nil {
				t(r)
			}
			if w.verbose {
				w.logf("%s responds to %+v with %+v", h.p, q, r)
			}
			w.history.acknowledged(h.p, cmp.Or(decided, h.position()), q, r)
			w.network.respond(c, outcome{controllerResponse: r})
		})
	})
}

func (h *metadataHost) position() position {
	if image := h.view.Image; image.Epoch > h.written.epoch || image.Offset > h.written.offset {
		return position{image.Epoch, image.Offset}
	}
	return h.written
}

// askLeader sends a request to the active controller, as the view knows it. done gets nil if no response comes.
func (p *process) askLeader(q kmsg.Request, done func(kmsg.Response)) {
	q.SetVersion(q.MaxVersion())
	p.w.network.send(&call{
		from: p, controllerRequest: q, timeout: second, done: func(a outcome) { done(a.controllerResponse) },
	}, p.metadata.view.Leader.Endpoint)
}

func ignore(kmsg.Response) {}

// keepRegistered registers the controller whenever a node would.
func (p *process) keepRegistered() {
	own := &kmsg.ControllerRegistrationRequest{ControllerID: int32(p.machine.id), IncarnationID: p.w.newID()}
	supported := p.machine.supported()
	p.every(second/2, func() {
		if q := lifecycle.DueRegistration(own, supported, &p.metadata.view); q != nil {
			p.askLeader(q, ignore)
		}
	})
}

// stallMetadata stops the metadata side of a node for a while, as a long decision or a large snapshot does.
func stallMetadata(w *world) {
	if m := w.victim(); m != nil {
		m.process.metadata.stalledTo = w.now + w.micros(4*second)
	}
}
