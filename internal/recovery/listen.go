package recovery

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"kstorage/internal/listener"
	"kstorage/internal/metadata"
	"kstorage/internal/problem"
	"kstorage/internal/scram"
	"kstorage/internal/security"
	"kstorage/internal/wire"
)

const (
	// minListenTime gives the nodes that the log does not know the time to call: brokers call the address of a missing
	// controller within 0.6 s, and a leader within 2 s.
	minListenTime = 2 * time.Second
	// shortListenTime is the wait for a broker that nothing can hold up.
	shortListenTime = 5 * time.Second
	// longListenTime outlasts the 30 s for which Java keeps the old address of a name, and an attempt to connect there.
	longListenTime = 45 * time.Second

	listenPause    = 100 * time.Millisecond
	progressPeriod = 10 * time.Second
)

// recorder collects the calls of a listener.
type recorder struct {
	clusterID string

	mu      sync.Mutex
	hearing Hearing
}

func (r *recorder) called(call listener.Call) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.hearing.add(call, r.clusterID, time.Now())
}

// heard returns the calls so far. Later ones do not change the result.
func (r *recorder) heard() Hearing {
	r.mu.Lock()
	defer r.mu.Unlock()
	h := r.hearing
	h.Fetchers = slices.Clone(h.Fetchers)
	return h
}

// listen serves the controller's address until the brokers have called, or have had the time to.
func (c *Command) listen(ctx context.Context, s *Survey, o Options) Hearing {
	r := &recorder{clusterID: s.Copies[0].ClusterID}
	l, err := listener.Start(listener.Options{
		Config: c.Config,
		Users:  usersOf(s.Copies[0].Image),
		Called: r.called,
		Mute:   true,
		Listen: c.Listen,
	})
	if err != nil {
		return Hearing{Err: problem.All(err)[0]}
	}
	c.awaitBrokers(ctx, s, o, r)
	closed := l.Close()
	h := r.heard()
	h.Err = cmp.Or(h.Err, closed, ctx.Err())
	return h
}

func (c *Command) awaitBrokers(ctx context.Context, s *Survey, o Options, r *recorder) {
	began := time.Now()
	if !wire.Sleep(ctx, minListenTime) || s.isRecovered(o) {
		return
	}
	limit := shortListenTime
	nextProgress := minListenTime
	for {
		o.Heard = r.heard()
		awaited := s.awaitedBrokers(o)
		if len(awaited) == 0 {
			return
		}
		if limit == shortListenTime && time.Since(began) >= limit && c.mayBeHeldUp(ctx, s, o, awaited) {
			limit = longListenTime
		}
		waited := time.Since(began)
		if waited >= limit {
			return
		}
		if waited >= nextProgress {
			nextProgress += progressPeriod
			c.Progress(fmt.Sprintf("Waiting for brokers %s to call %s, for at most %v more.",
				idList(awaited), o.address(), (longListenTime - waited).Round(time.Second)))
		}
		if !wire.Sleep(ctx, listenPause) {
			return
		}
	}
}

// awaitedBrokers returns the brokers whose calls can still change the verdict.
func (s *Survey) awaitedBrokers(o Options) []int32 {
	if len(o.Heard.Voters) > 0 || refuseLedBrokers(o) != nil || o.Heard.Err != nil {
		return nil
	}
	return slices.DeleteFunc(s.silentBrokers(o), func(id int32) bool { return s.hasEmptyDisk(id, o) })
}

// mayBeHeldUp reports whether brokers may call later: they may know an old address of this node's name, spend their
// time on controllers that do not respond, or be slow.
func (c *Command) mayBeHeldUp(ctx context.Context, s *Survey, o Options, brokers []int32) bool {
	host := o.Controller.Endpoints[0].Host
	if _, err := netip.ParseAddr(host); err != nil && host != "localhost" {
		return true
	}
	for _, address := range s.controllerAddresses(o) {
		if outcome := o.Attempts[address].Outcome; outcome != Accepted && outcome != Refused {
			return true
		}
	}
	o.Attempts = Attempts{}
	s.probeBrokers(ctx, c.Dial, o, brokers)
	return slices.ContainsFunc(brokers, func(id int32) bool { return s.brokerRuns(id, o) })
}

// usersOf returns the SCRAM users of a cluster.
func usersOf(image *metadata.Image) security.Users {
	return func(mechanism, name string) (security.Credential, bool) {
		r := image.Credential(name, scram.Number(mechanism))
		if r == nil {
			return security.Credential{}, false
		}
		return security.Credential{
			Salt: slices.Clone(r.Salt), StoredKey: slices.Clone(r.StoredKey), ServerKey: slices.Clone(r.ServerKey),
			Iterations: int(r.Iterations),
		}, true
	}
}
