package node

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/server/apis"
	"kstorage/internal/server/monitor"
	"kstorage/internal/server/replica"
)

// metadataLoop is the goroutine that drives a replica.Metadata, and implements its host interface.
type metadataLoop struct {
	clock
	*replica.Views
	metadata   *replica.Metadata // while the loop runs, only its goroutine uses it
	raftLoop   *raftLoop
	box        *mailbox
	queueTimes *monitor.Histogram // how long requests wait in box
	background sync.WaitGroup     // the goroutines of Background and CallAsync
}

// run returns the reason why the node must stop. It returns nil when ctx ends, and when the raft loop has stopped,
// because that loop reports its own reason.
func (m *metadataLoop) run(ctx context.Context) error {
	defer m.background.Wait()
	defer m.metadata.Deactivate()
	defer m.box.close(errStopped)
	if err := m.loop(ctx); !errors.Is(err, errStopped) {
		return err
	}
	return nil
}

func (m *metadataLoop) loop(ctx context.Context) error {
	defer context.AfterFunc(ctx, m.box.wake)()
	for {
		m.box.wait(m.clock, m.metadata.Deadline())
		if ctx.Err() != nil {
			return nil
		}
		if err := m.box.run(); err != nil {
			return err
		}
		if err := m.metadata.Tick(); err != nil {
			return err
		}
	}
}

// request passes q to the active controller and waits for the response. It returns nil if ctx ends first.
func (m *metadataLoop) request(ctx context.Context, q kmsg.Request) kmsg.Response {
	response := make(chan kmsg.Response, 1)
	sender := func() []slog.Attr { return apis.Sender(apis.RequestOf(ctx)) }
	queued := time.Now()
	m.Post(func() error {
		m.queueTimes.Observe(time.Since(queued))
		return m.metadata.Handle(sender, q, func(r kmsg.Response) { response <- r })
	})
	select {
	case r := <-response:
		return r
	case <-ctx.Done():
		return nil
	}
}

func (m *metadataLoop) Post(task replica.Task) { m.box.put(task) }
func (m *metadataLoop) Drain() error           { return m.box.run() }
func (m *metadataLoop) Input(in raft.Input)    { m.raftLoop.input(in) }

func (m *metadataLoop) Background(work func() replica.Task) {
	m.background.Go(func() { m.Post(work()) })
}

func (m *metadataLoop) Call(q raft.Request) (raft.Response, error) {
	response, _, err := m.raftLoop.call(context.Background(), "", q)
	return response, err
}

func (m *metadataLoop) CallAsync(q raft.Request, done func(raft.Response) error) {
	m.background.Go(func() {
		if response, err := m.Call(q); err == nil {
			m.Post(func() error { return done(response) })
		}
	})
}

func (m *metadataLoop) Inspect(read func(*raft.Core)) error {
	return m.raftLoop.box.do(context.Background(), func() { read(m.raftLoop.consensus.Core) })
}
