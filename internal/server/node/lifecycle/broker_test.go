package lifecycle

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/server/replica"
	"kstorage/internal/testing/cluster"
)

// handlerFunc responds as an active controller does.
type handlerFunc func(ctx context.Context, q kmsg.Request) kmsg.Response

func (f handlerFunc) Handle(ctx context.Context, r *wire.Request) kmsg.Response {
	return f(ctx, r.Body)
}

// viewOf serves f as the active controller, and returns the view of a node that has caught up with it.
func viewOf(t *testing.T, f handlerFunc) replica.View {
	t.Helper()
	address := netip.MustParseAddrPort(listenWith(t, f))
	at := raft.Endpoint{Listener: "CONTROLLER", Host: address.Addr().String(), Port: address.Port()}
	return replica.View{
		Leader: raft.LeaderChanged{LeaderID: 9, Epoch: 3, Endpoint: at}, ClusterID: clusterA, CaughtUp: true,
		Image: imageOf(t),
	}
}

// startWith is startBroker with f as the active controller.
func startWith(t *testing.T, f handlerFunc, change func(*Broker)) *Broker {
	t.Helper()
	b, _, _ := startBroker(t, viewOf(t, f), change)
	return b
}

// soon fails the test if nothing comes.
func soon[T any](t *testing.T, c <-chan T, what string) (v T) {
	t.Helper()
	select {
	case v = <-c:
	case <-time.After(cluster.Timeout):
		t.Fatal("did not come: " + what)
	}
	return v
}

// startBroker runs broker 1 until work ends.
func startBroker(t *testing.T, v replica.View, change ...func(*Broker)) (b *Broker, endWork func(), done chan error) {
	t.Helper()
	b = NewBroker(BrokerConfig{
		Registration: &kmsg.BrokerRegistrationRequest{BrokerID: 1}, LogDirs: func() [][16]byte { return nil },
		HeartbeatInterval: time.Millisecond, RegistrationTimeout: time.Minute,
	}, NewChannel(viewsOf(v), plaintext), slog.New(slog.DiscardHandler))
	for _, change := range change {
		change(b)
	}
	ctx, stop := context.WithCancel(context.Background())
	work, endWork := context.WithCancel(context.Background())
	done = make(chan error, 1)
	ended := make(chan struct{})
	go func() { defer close(ended); done <- b.Run(ctx, work) }()
	t.Cleanup(func() {
		stop()
		<-ended
		endWork()
		if b.channel.client != nil {
			t.Error("a connection is left")
		}
	})
	return b, endWork, done
}

// unfences is an active controller that lets a broker run, and passes the later heartbeats to f.
func unfences(
	f func(ctx context.Context, q *kmsg.BrokerHeartbeatRequest, r *kmsg.BrokerHeartbeatResponse),
) handlerFunc {
	var beats atomic.Int32
	return func(ctx context.Context, q kmsg.Request) kmsg.Response {
		r, ok := q.ResponseKind().(*kmsg.BrokerHeartbeatResponse)
		if !ok {
			return q.ResponseKind()
		}
		r.IsCaughtUp, r.IsFenced = true, false
		if beats.Add(1) > 2 {
			f(ctx, q.(*kmsg.BrokerHeartbeatRequest), r)
		}
		return r
	}
}

// TestHeartbeatsBackOff: a broker whose heartbeats fail doubles its pause each time, whatever state it is in, and
// begins anew with the first that doesn't.
func TestHeartbeatsBackOff(t *testing.T) {
	const fail = 7 // in a row
	for _, tt := range []struct {
		name  string
		begin int // good heartbeats before
		want  BrokerState
	}{{"while it starts", 0, brokerStarting}, {"while it runs", 2, brokerRunning}} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				beats, n := make(chan time.Time), 0
				b := startWith(t, func(ctx context.Context, q kmsg.Request) kmsg.Response {
					r, ok := q.ResponseKind().(*kmsg.BrokerHeartbeatResponse)
					if !ok {
						return q.ResponseKind()
					}
					n++
					if n <= tt.begin {
						r.IsCaughtUp, r.IsFenced = true, false
						return r
					}
					r.ErrorCode = kerr.NotController.Code
					if n == tt.begin+fail+1 {
						r.ErrorCode = 0
					}
					r.IsFenced = tt.want == brokerStarting
					select {
					case beats <- time.Now():
					case <-ctx.Done():
					}
					return r
				}, func(b *Broker) { b.HeartbeatInterval = time.Hour })
				var pauses []time.Duration
				for last := <-beats; len(pauses) <= fail; {
					beat := <-beats
					pauses, last = append(pauses, beat.Sub(last)), beat
				}
				want := []time.Duration{time.Hour}
				if tt.want == brokerStarting {
					want[0] = fastHeartbeatInterval
				}
				for i := range fail {
					want = slices.Insert(want, i, fastHeartbeatInterval<<(i+1))
				}
				if got := BrokerState(b.state.Load()); !slices.Equal(pauses, want) || got != tt.want {
					t.Errorf("pauses of %v, not %v, in state %v", pauses, want, got)
				}
			})
		})
	}
}

// TestUnregisteredBrokerGoes: an unregistered broker stops without a controlled shutdown.
func TestUnregisteredBrokerGoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, endWork, done := startBroker(t, viewOf(t,
			unfences(func(_ context.Context, _ *kmsg.BrokerHeartbeatRequest, r *kmsg.BrokerHeartbeatResponse) {
				r.ErrorCode = kerr.StaleBrokerEpoch.Code
			})))
		soon(t, b.running, "RUNNING")
		endWork()
		if err := soon(t, done, "the end"); err != nil {
			t.Error(err)
		}
	})
}

// TestBrokerRequestsShutdownAtOnce: the broker does not first wait for a heartbeat in flight.
func TestBrokerRequestsShutdownAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		silent, asked := make(chan struct{}, 1), make(chan struct{}, 1)
		b, endWork, done := startBroker(t, viewOf(t,
			unfences(func(ctx context.Context, q *kmsg.BrokerHeartbeatRequest, r *kmsg.BrokerHeartbeatResponse) {
				r.ShouldShutdown = q.WantShutdown
				if q.WantShutdown {
					asked <- struct{}{}
					return
				}
				silent <- struct{}{}
				<-ctx.Done()
			})))
		soon(t, b.running, "RUNNING")
		soon(t, silent, "a heartbeat")
		endWork()
		soon(t, asked, "the request for leave")
		if err := soon(t, done, "the end"); err != nil {
			t.Error(err)
		}
	})
}

// TestWaitNamesRefusal: what the controller has against a broker is what its operator waits for.
func TestWaitNamesRefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refused := make(chan struct{}, 1)
		v := viewOf(t, func(_ context.Context, q kmsg.Request) kmsg.Response {
			r := q.ResponseKind().(*kmsg.BrokerRegistrationResponse)
			r.ErrorCode = kerr.DuplicateBrokerRegistration.Code
			select {
			case refused <- struct{}{}:
			default:
			}
			return r
		})
		b, endWork, done := startBroker(t, v)
		soon(t, refused, "the registration")
		soon(t, refused, "another one")
		if why := b.WaitsFor(); !strings.Contains(why, "DUPLICATE_BROKER_REGISTRATION. The cluster still has a session") {
			t.Error(why)
		}
		endWork()
		if err := soon(t, done, "the end"); err != nil {
			t.Error(err)
		}
	})
}

// TestBrokerWaitsForNewLeader: not longer than it takes to become active, which is milliseconds.
func TestBrokerWaitsForNewLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const attempts = 60
		begin, n := time.Now(), 0
		active := unfences(func(context.Context, *kmsg.BrokerHeartbeatRequest, *kmsg.BrokerHeartbeatResponse) {})
		b := startWith(t, func(ctx context.Context, q kmsg.Request) kmsg.Response {
			n++
			if n < attempts {
				return errorcode.Refuse(q, kerr.NotController.Code)
			}
			return active(ctx, q)
		}, func(*Broker) {})
		<-b.running
		if took := time.Since(begin); took > attempts*registrationBackoff/2 {
			t.Errorf("it took %v", took)
		}
	})
}

// TestBrokerIsRefused: why and what to do stands in the reason to stop.
func TestBrokerIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for code, fix := range map[int16]string{
			kerr.DuplicateBrokerRegistration.Code: "node.id",
			kerr.InvalidRegistration.Code:         "directory.id",
			kerr.UnsupportedVersion.Code:          "kfeatures describe",
			kerr.PolicyViolation.Code:             "2000 brokers",
			kerr.ClusterAuthorizationFailed.Code:  "CLUSTER_ACTION",
		} {
			v := viewOf(t, func(_ context.Context, q kmsg.Request) kmsg.Response {
				r := q.ResponseKind().(*kmsg.BrokerRegistrationResponse)
				r.ErrorCode = code
				return r
			})
			_, _, done := startBroker(t, v, func(b *Broker) { b.RegistrationTimeout = time.Millisecond })
			e, ok := errors.AsType[*problem.Problem](soon(t, done, "the end"))
			if !ok || !strings.Contains(e.What, errorcode.Name(code)) || !strings.Contains(e.Fix, fix) {
				t.Errorf("%+v", e)
			}
		}
	})
}

// TestBrokerRegistersDirectoriesInUse: not those that were when the node started.
func TestBrokerRegistersDirectoriesInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		online := [][16]byte{{1}, {2}}
		registered := make(chan [][16]byte, 1)
		v := viewOf(t, func(ctx context.Context, q kmsg.Request) kmsg.Response {
			r := q.ResponseKind().(*kmsg.BrokerRegistrationResponse)
			r.ErrorCode = kerr.DuplicateBrokerRegistration.Code
			select {
			case registered <- q.(*kmsg.BrokerRegistrationRequest).LogDirs:
			case <-ctx.Done():
			}
			return r
		})
		_, endWork, done := startBroker(t, v, func(b *Broker) {
			b.LogDirs = func() [][16]byte {
				before := online
				online = online[:1]
				return before
			}
		})
		for n := 2; n > 0; n-- {
			if got := soon(t, registered, "the registration"); len(got) != n || got[0] != [16]byte{1} {
				t.Errorf("registered are %v", got)
			}
		}
		endWork()
		if err := soon(t, done, "the end"); err != nil {
			t.Error(err)
		}
	})
}

// TestControllerRegistersAgain: whenever it is unregistered while it runs.
func TestControllerRegistersAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked := make(chan struct{}, 1)
		v := viewOf(t, func(_ context.Context, q kmsg.Request) kmsg.Response {
			asked <- struct{}{}
			return q.ResponseKind()
		})
		views := viewsOf(v)
		own := uuid.UUID{15: 1}
		r := &Controller{
			request: &kmsg.ControllerRegistrationRequest{ControllerID: 1, IncarnationID: own},
			views:   views, channel: NewChannel(views, plaintext), log: slog.New(slog.DiscardHandler),
		}
		ctx, stop := context.WithCancel(context.Background())
		done := make(chan error, 1)
		go func() { r.Run(ctx); done <- errors.New("ended") }()
		soon(t, asked, "a registration")
		registered := metadata.Controller{ID: 1, IncarnationID: own}
		for _, v.Image = range []*metadata.Image{imageOf(t, registered.Record()), imageOf(t)} { // there, and gone again
			views.Publish(v)
		}
		soon(t, asked, "another one")
		stop()
		soon(t, done, "the end")
		if r.channel.client != nil {
			t.Error("a connection is left")
		}
	})
}
