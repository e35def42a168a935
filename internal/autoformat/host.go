package autoformat

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/google/uuid"

	"kstorage/format"
	"kstorage/internal/autoformat/rendezvous"
	"kstorage/internal/client"
	"kstorage/internal/kafkaid"
	"kstorage/internal/problem"
	"kstorage/internal/wire"
)

const (
	// The pause between two requests to an address doubles from minPause to maxPause. A new status ends it.
	minPause, maxPause = 10 * time.Millisecond, 500 * time.Millisecond
	// reportInterval is the time before the first report of a wait, and between two reports.
	reportInterval = time.Second
)

// host drives a rendezvous.Machine: it polls the peers, responds to them, and carries out the machine's steps.
type host struct {
	*node
	connect func(address string) *wire.Client
	changed chan struct{}            // has a token if the machine has got an input since run last woke
	wake    map[string]chan struct{} // by address; a token ends the pause of its poll

	// Only the goroutine of run or preview uses these.
	log      client.LogReader
	obstacle *problem.Problem // why the last attempt to join has failed
	nextJoin time.Time        // no attempt to join starts before this time
	result   Result           // Plan is nil until the node is formatted

	mu      sync.Mutex // guards the rest against the polls and the listener
	machine *rendezvous.Machine
	reports map[string]report // the latest by address
}

// runRendezvous polls the controllers until the node is formatted and its peers need no more responses. A node that is
// already formatted passes its result.
func (n *node) runRendezvous(ctx context.Context, settings rendezvous.Settings, state rendezvous.State, result Result) (
	Result, error,
) {
	connect, err := n.connector()
	if err != nil && len(n.peers()) > 0 {
		return Result{}, err
	}
	cfg := rendezvous.Config{Peers: n.peers(), Bootstraps: n.bootstraps(), ClusterID: n.required, Settings: settings}
	state.Address = n.self
	m := &host{
		node: n, connect: connect, changed: make(chan struct{}, 1), wake: map[string]chan struct{}{},
		result: result, machine: rendezvous.New(cfg, state), reports: map[string]report{},
	}
	for _, address := range cfg.Peers {
		m.wake[address] = make(chan struct{}, 1)
	}
	if cfg.Bootstraps && state.DirectoryID == uuid.Nil {
		if err := m.reset(); err != nil {
			return Result{}, err
		}
	}
	if cfg.Bootstraps && len(cfg.Peers) > 0 && !n.DryRun {
		stop, err := n.listen(func(from rendezvous.Status) message { return message{m.respond(from), settings} })
		if err != nil {
			return Result{}, err
		}
		defer stop()
	}

	var polls sync.WaitGroup
	defer polls.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if n.Timeout > 0 {
		ctx, cancel = context.WithTimeout(ctx, n.Timeout)
		defer cancel()
	}
	for _, address := range cfg.Peers {
		polls.Go(func() { m.poll(ctx, address) })
	}
	if n.DryRun {
		polls.Wait()
		return m.preview(ctx)
	}
	return m.run(ctx)
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (m *host) respond(from rendezvous.Status) rendezvous.Status {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.machine.Request(from)
	signal(m.changed)
	if m.reports[from.Address].Status != from {
		signal(m.wake[from.Address])
	}
	return m.machine.Status()
}

// poll asks an address until ctx ends, or once in a dry run.
func (m *host) poll(ctx context.Context, address string) {
	c := m.connect(address)
	defer func() { c.Close() }()
	for pause := minPause; ; pause = min(2*pause, maxPause) {
		m.mu.Lock()
		own := m.machine.Status()
		m.mu.Unlock()
		r := ask(ctx, c, address, own, cmp.Or(m.required, own.ClusterID))
		if ctx.Err() != nil {
			return // keep the previous report, which explains the wait better than a cancellation
		}
		m.mu.Lock()
		m.machine.Response(address, own, r.Response)
		m.reports[address] = r
		m.mu.Unlock()
		if signal(m.changed); m.DryRun {
			return
		}
		if !m.bootstraps() && !r.HasLeader { // the name may resolve to several controllers, so try a new connection
			c.Close()
			c = m.connect(address)
		}
		select {
		case <-ctx.Done():
			return
		case <-m.wake[address]:
			pause = minPause
		case <-time.After(pause):
		}
	}
}

func (m *host) next() rendezvous.Step {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.machine.Next(time.Now())
}

func (m *host) run(ctx context.Context) (Result, error) {
	reported, nextReport := "", time.Now().Add(reportInterval)
	for ticks := time.Tick(maxPause / 2); ; {
		step := m.next()
		var err error
		switch step.Action {
		case rendezvous.Propose:
			err = m.save(step.State)
		case rendezvous.Reset:
			err = m.reset()
		case rendezvous.Format:
			err = m.format(step.State)
		case rendezvous.Fail:
			err = m.disagreement(step.Disagreement)
		case rendezvous.Finish:
			return m.result, m.store.clear()
		case rendezvous.Join:
			if err = m.tryJoin(ctx, step.Address); err == nil && m.result.Plan != nil {
				return m.result, m.store.clear()
			}
		}
		if err != nil {
			return Result{}, err
		}
		if step.Action != rendezvous.Wait && step.Action != rendezvous.Join {
			continue
		}
		if waits := m.waitsFor(step); time.Now().After(nextReport) && waits.Error() != reported {
			reported, nextReport = waits.Error(), time.Now().Add(reportInterval)
			m.Waits(waits)
		}
		select {
		case <-m.changed:
		case <-ticks:
		case <-ctx.Done():
			switch {
			case !errors.Is(ctx.Err(), context.DeadlineExceeded):
				return Result{}, ctx.Err()
			case m.result.Plan != nil: // the peers will find the node running
				return m.result, m.store.clear()
			}
			return Result{}, m.timedOut(m.waitsFor(step))
		}
	}
}

// preview ends a dry run. Its peers cannot see it, so none of them would propose a cluster.
func (m *host) preview(ctx context.Context) (_ Result, err error) {
	m.next()
	step := m.machine.Next(time.Now().Add(time.Hour)) // after all grace periods
	switch step.Action {
	case rendezvous.Propose, rendezvous.Format:
		m.result, err = m.bootstrap(step.State)
	case rendezvous.Fail:
		err = m.disagreement(step.Disagreement)
	case rendezvous.Join:
		err = m.tryJoin(ctx, step.Address)
	}
	if err == nil && m.result.Plan == nil {
		m.result = Result{Outcome: Waiting, Plan: &format.Plan{NodeID: m.Config.NodeID}, Waits: m.waitsFor(step)}
	}
	return m.result, err
}

func (m *host) reset() error {
	id, err := kafkaid.New(m.Format.Random)
	if err != nil {
		return err
	}
	return m.save(rendezvous.State{Voter: rendezvous.Voter{Address: m.self, NodeID: m.Config.NodeID, DirectoryID: id}})
}

func (m *host) save(state rendezvous.State) error {
	if !m.DryRun {
		if err := m.store.save(state); err != nil {
			return err
		}
	}
	m.stored(state)
	return nil
}

func (m *host) format(state rendezvous.State) (err error) {
	if m.result, err = m.bootstrap(state); err == nil {
		m.stored(state)
	}
	return err
}

// stored publishes a durable state.
func (m *host) stored(state rendezvous.State) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.machine.Stored(state)
	for _, c := range m.wake {
		signal(c)
	}
}

// tryJoin formats the node for the cluster at address and sets m.result. If a guard forbids that, it sets m.obstacle.
func (m *host) tryJoin(ctx context.Context, address string) (err error) {
	m.mu.Lock()
	r := newestLeader(m.reports, address)
	m.mu.Unlock()
	if time.Now().Before(m.nextJoin) || !r.HasLeader || r.ClusterID == "" {
		return nil
	}
	cluster, obstacle := m.inspect(ctx, r)
	switch {
	case obstacle == nil && m.lostData:
		m.result, err = m.addDirectories()
	case obstacle == nil:
		m.result, err = m.join(cluster, address)
	case ctx.Err() == nil || m.obstacle == nil:
		m.obstacle, m.nextJoin = obstacle, time.Now().Add(maxPause)
	}
	return err
}

// newestLeader returns the report with the highest epoch in the cluster of an address. A controller that is cut off
// from the others keeps naming its last leader.
func newestLeader(reports map[string]report, address string) report {
	newest := reports[address]
	for _, r := range reports {
		if r.HasLeader && r.ClusterID == newest.ClusterID && r.epoch > newest.epoch {
			newest = r
		}
	}
	return newest
}
