package recovery

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/scram"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/security"
	"kstorage/internal/tools/listener"
)

const (
	// minListenTime is the wait for nodes that the log does not know. A broker calls the address of a missing controller
	// within 0.6 s, and a leader calls it within 2 s.
	minListenTime = 2 * time.Second
	// shortListenTime is the wait for a silent broker, if nothing could delay its call. See mayCallLater.
	shortListenTime = 5 * time.Second
	// longListenTime is the wait otherwise, for a broker that is not known to run. Java caches the old address of a name
	// for 30 s, and may then still be trying to connect there.
	longListenTime = 45 * time.Second
	// defaultTimeout is the wait for a broker that runs. A broker sends each Fetch to a random controller, and a silent
	// machine holds it up for seconds. So its calls can be a minute apart, and the slowest broker decides.
	defaultTimeout = 5 * time.Minute

	listenPause    = 100 * time.Millisecond
	progressPeriod = 10 * time.Second
	checkPeriod    = 10 * time.Second // between two checks of whether the awaited brokers run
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

// listen serves the controller's address until all brokers have called, or the wait for them has ended.
func (c *Command) listen(ctx context.Context, s *Survey, o Options) Hearing {
	r := &recorder{clusterID: s.furthest().ClusterID}
	l, err := listener.Start(listener.Options{
		Config: c.Config,
		Users:  usersOf(s.furthest().Image),
		Called: r.called,
		Mute:   true,
		Listen: c.Listen,
	})
	if err != nil {
		return Hearing{Err: problem.All(err)[0]}
	}
	c.awaitBrokers(ctx, s, o, r)
	listenerErr := l.Close()
	h := r.heard()
	h.Err = cmp.Or(h.Err, listenerErr, ctx.Err())
	return h
}

// awaitBrokers returns when no broker is awaited any more, or the time is up. It reports its progress meanwhile.
func (c *Command) awaitBrokers(ctx context.Context, s *Survey, o Options, r *recorder) {
	began := time.Now()
	if !wire.Sleep(ctx, minListenTime) {
		return
	}
	if s.isRecovered(o) { // nothing will be written, so a silent broker only gets a warning
		return
	}
	timeout := cmp.Or(o.Timeout, defaultTimeout)
	nextProgress := minListenTime
	nextCheck := shortListenTime
	for {
		o.Heard = r.heard()
		awaited := s.awaitedBrokers(o)
		waited := time.Since(began)
		if len(awaited) == 0 || waited >= timeout {
			return
		}
		if waited >= nextProgress {
			nextProgress += progressPeriod
			c.Progress(fmt.Sprintf("Waiting for Fetch requests from %s at %s, for at most %v more.",
				someBrokers(awaited), o.address(), (timeout - waited).Round(time.Second)))
		}
		if waited >= nextCheck {
			nextCheck += checkPeriod
			mayBeDelayed := waited < longListenTime && s.mayCallLater(o)
			if !mayBeDelayed && !c.awaitsRunningBroker(ctx, s, o, r) {
				return
			}
		}
		if !wire.Sleep(ctx, listenPause) {
			return
		}
	}
}

// someBrokers names the first few brokers, for a line that is repeated.
func someBrokers(ids []int32) string {
	if len(ids) == 1 {
		return fmt.Sprint("broker ", ids[0])
	}
	return "brokers " + problem.Abbreviate(strings.Split(idList(ids), ","), 10)
}

// awaitedBrokers returns the brokers whose calls can still change the verdict.
func (s *Survey) awaitedBrokers(o Options) []int32 {
	clusterIsAlive := len(o.Heard.Voters) > 0 || refuseLedBrokers(o) != nil
	if clusterIsAlive || o.Heard.Err != nil {
		return nil
	}
	return slices.DeleteFunc(s.silentBrokers(o), func(id int32) bool { return s.hasEmptyDisk(id, o) })
}

// mayCallLater reports whether something may have delayed the first call of a broker.
func (s *Survey) mayCallLater(o Options) bool {
	// It may have cached an old address for the name of this node.
	host := o.Controller.Endpoints[0].Host
	if _, err := netip.ParseAddr(host); err != nil && host != "localhost" {
		return true
	}
	// It may be waiting for a connection to another controller to time out.
	for _, address := range s.controllerAddresses(o) {
		if outcome := o.Attempts[address].Outcome; outcome != Accepted && outcome != Refused {
			return true
		}
	}
	return false
}

// awaitsRunningBroker reports whether one of the awaited brokers runs.
func (c *Command) awaitsRunningBroker(ctx context.Context, s *Survey, o Options, r *recorder) bool {
	o.Attempts = maps.Clone(o.Attempts) // these early attempts must not reach the caller, or the next check
	for _, id := range s.awaitedBrokers(o) {
		for _, address := range s.brokerAddresses(id) {
			delete(o.Attempts, address) // the broker may have been tried as a witness, and have started or stopped since
		}
	}
	s.probeBrokers(ctx, c.Dial, o, s.awaitedBrokers(o))
	o.Heard = r.heard() // a silent host makes the attempts take seconds
	return slices.ContainsFunc(s.awaitedBrokers(o), func(id int32) bool { return s.brokerRuns(id, o) })
}

// usersOf returns the SCRAM users of a cluster.
func usersOf(image *metadata.Image) security.Users {
	return func(mechanism, name string) (security.Credential, bool) {
		var shapes []security.SaltShape
		for _, r := range image.FirstCredentials(scram.Number(mechanism), security.MaxShapes) {
			shapes = append(shapes, security.ShapeOf(r.Salt, int(r.Iterations)))
		}
		decoy := security.Decoy(image.SharedSecret(), mechanism, name, shapes) // also for a real user, to take as long
		r := image.Credential(name, scram.Number(mechanism))
		if r == nil {
			return decoy, false
		}
		return security.Credential{
			Salt:       slices.Clone(r.Salt),
			StoredKey:  slices.Clone(r.StoredKey),
			ServerKey:  slices.Clone(r.ServerKey),
			Iterations: int(r.Iterations),
		}, true
	}
}
