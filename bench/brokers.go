//go:build bench && linux

package main

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/wire"
)

// heartbeatGap is the time between two heartbeats of a whole fleet. It is short enough to find each stall.
const heartbeatGap = 3 * time.Millisecond

// longSessions keeps a controller from fencing a broker whose heartbeats are late.
const longSessions = "broker.session.timeout.ms=3600000"

// noRebalance keeps a controller from changing leaders every five minutes, which a fleet cannot predict.
const noRebalance = "auto.leader.rebalance.enable=false"

// fleetSettings let a fleet pause its heartbeats, and predict its leaders however long it runs.
func fleetSettings(s system) []string {
	settings := []string{longSessions, noRebalance}
	if s == kafkaNow { // Kafka's voters queue behind the brokers, and would replace their leader during a load
		settings = append(settings,
			"controller.quorum.fetch.timeout.ms=20000", "controller.quorum.request.timeout.ms=20000")
	}
	return settings
}

// lightBroker is a broker as a controller sees it: it registers and sends heartbeats. It serves no clients.
type lightBroker struct {
	id         int32
	epoch      int64
	client     *wire.Client
	partitions []*partition // of which it has a replica

	mu      sync.Mutex    // held while a heartbeat is under way
	silent  bool          // it sends no heartbeats for now
	active  bool          // the last heartbeat response has reported it as unfenced
	waits   time.Time     // when it sent its first heartbeat that has not succeeded yet; zero: none
	slowest time.Duration // its longest wait since the last call of fleet.slowest
	fenced  bool          // the controller has fenced it although it sent heartbeats
}

// fleet is the brokers of a cluster.
type fleet struct {
	layout  layout
	placer  *placer
	leader  *node
	client  *wire.Client
	brokers []*lightBroker
	running sync.WaitGroup
	stop    context.CancelFunc
	paused  atomic.Bool // no broker sends heartbeats for now

	extraBrokers int // how many ids after those of the fleet are registered
}

// startFleet registers brokers with the leader, and waits until they can lead partitions.
func startFleet(leader *node, l layout) (*fleet, error) {
	return startFleetOf(leader, l, time.Duration(l.brokers)*heartbeatGap)
}

// startFleetOf is startFleet for brokers that each send a heartbeat in each interval.
func startFleetOf(leader *node, l layout, interval time.Duration) (*fleet, error) {
	ctx, stop := context.WithCancel(context.Background())
	f := &fleet{layout: l, placer: newPlacer(l), leader: leader, stop: stop}
	f.client = f.newClient()
	var registrations errgroup.Group
	registrations.SetLimit(16)
	for _, member := range l.members() {
		b := &lightBroker{id: member.ID, client: f.newClient()}
		f.brokers = append(f.brokers, b)
		registrations.Go(func() error {
			return leader.until(func(ctx context.Context) (err error) {
				b.epoch, err = sendRegistration(ctx, b.client, f.registration(b.id))
				return err
			})
		})
	}
	if err := registrations.Wait(); err != nil {
		f.close()
		return nil, err
	}
	for _, b := range f.brokers {
		f.running.Go(func() { f.keepAlive(ctx, b, interval) })
		time.Sleep(interval / time.Duration(l.brokers)) // real brokers do not beat in step
	}
	if err := f.await(); err != nil {
		f.close()
		return nil, err
	}
	return f, nil
}

func (f *fleet) registration(broker int32) *kmsg.BrokerRegistrationRequest {
	q := registration(broker)
	q.Rack = new(rackOf(broker))
	q.LogDirs = nil
	for _, id := range f.layout.directories(broker) {
		q.LogDirs = append(q.LogDirs, id)
	}
	return q
}

func (f *fleet) broker(id int32) *lightBroker { return f.brokers[id-firstBroker] }

// firstRack returns the brokers of one rack. Together they have one replica of each partition.
func (f *fleet) firstRack() []*lightBroker {
	return slices.DeleteFunc(slices.Clone(f.brokers), func(b *lightBroker) bool {
		return rackOf(b.id) != rackOf(firstBroker)
	})
}

func (f *fleet) newClient() *wire.Client { return f.leader.newClient() }

func (f *fleet) close() {
	f.stop()
	f.running.Wait()
	for _, b := range f.brokers {
		b.client.Close()
	}
	f.client.Close()
}

// keepAlive sends a broker's heartbeats until ctx ends. After an error it tries again, as brokers do.
func (f *fleet) keepAlive(ctx context.Context, b *lightBroker, interval time.Duration) {
	for ctx.Err() == nil {
		b.mu.Lock()
		if !b.silent && !f.paused.Load() {
			b.beat(ctx)
		}
		b.mu.Unlock()
		time.Sleep(interval)
	}
}

func (b *lightBroker) beat(ctx context.Context) {
	if b.waits.IsZero() {
		b.waits = time.Now()
	}
	fenced, err := b.heartbeat(ctx, false)
	b.slowest = max(b.slowest, time.Since(b.waits))
	if err != nil {
		return
	}
	b.waits = time.Time{}
	b.fenced = b.fenced || fenced && b.active
	b.active = !fenced
}

func (b *lightBroker) heartbeat(ctx context.Context, wantFence bool) (fenced bool, err error) {
	q := kmsg.NewPtrBrokerHeartbeatRequest()
	q.BrokerID, q.BrokerEpoch, q.CurrentMetadataOffset, q.WantFence = b.id, b.epoch, math.MaxInt32, wantFence
	r, err := b.client.Do(ctx, q)
	if err != nil {
		return false, err
	}
	response := r.(*kmsg.BrokerHeartbeatResponse)
	return response.IsFenced, failed(response, response.ErrorCode)
}

func failed(r kmsg.Response, code int16) error {
	if code == 0 {
		return nil
	}
	return fmt.Errorf("%s: %s", kmsg.NameForKey(r.Key()), errorcode.Name(code))
}

// silence ends the heartbeats of a broker for now, or begins them again.
func (b *lightBroker) silence(silent bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.silent, b.active, b.waits = silent, false, time.Time{}
}

// await waits until no broker is fenced.
func (f *fleet) await() error {
	return f.leader.until(func(context.Context) error {
		for _, b := range f.brokers {
			b.mu.Lock()
			active := b.active
			b.mu.Unlock()
			if !active {
				return errNotYet
			}
		}
		return nil
	})
}

// slowest returns the longest time for which a broker has waited for a heartbeat response since the last call. It
// fails if a broker was fenced that is alive.
func (f *fleet) slowest() (longest time.Duration, err error) {
	for _, b := range f.brokers {
		b.mu.Lock() // waits for the heartbeat in flight
		longest = max(longest, b.slowest)
		b.slowest = 0
		if b.fenced {
			err = fmt.Errorf("broker %d is alive, but was fenced", b.id)
		}
		b.mu.Unlock()
	}
	return longest, err
}

// fence makes brokers ask to be fenced, as if their sessions had expired. Each response comes when the new leaders of
// that broker's partitions are committed. Then the brokers come back, but stay out of the ISRs. longest is the longest
// time for which another broker has waited for a heartbeat response meanwhile.
func (f *fleet) fence(brokers ...*lightBroker) (took, longest time.Duration, err error) {
	if _, err := f.slowest(); err != nil {
		return 0, 0, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	began := time.Now()
	for _, b := range brokers {
		b.silence(true)
		fenced, err := b.heartbeat(ctx, true)
		if err == nil && !fenced {
			err = errNotYet
		}
		if err != nil {
			return 0, 0, err
		}
	}
	took = time.Since(began)
	if longest, err = f.slowest(); err != nil {
		return 0, 0, err
	}
	for _, b := range brokers {
		b.silence(false)
	}
	return took, longest, f.await()
}

// restart kills the leader and starts it again. It returns the time until it responds to a broker's heartbeat.
func (f *fleet) restart() (time.Duration, error) {
	for _, b := range f.brokers {
		b.silence(true)
	}
	f.leader.Kill()
	took, err := f.leader.startUntil(func(ctx context.Context) error {
		_, err := f.brokers[0].heartbeat(ctx, false)
		return err
	})
	if err != nil {
		return 0, err
	}
	for _, b := range f.brokers {
		b.silence(false)
	}
	return took, f.await()
}
