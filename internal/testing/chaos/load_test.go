//go:build linux

package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/cluster"
)

// load has clients that register and unregister brokers, several clients for each broker, and the history of their
// requests.
type load struct {
	bed     *testbed
	began   time.Time
	ctx     context.Context // ends with stop
	cancel  context.CancelFunc
	clients sync.WaitGroup

	mu       sync.Mutex
	history  []operation
	acked    int
	more     chan struct{} // closed when acked grows
	failure  error         // an impossible response
	subjects []*subject    // one for each group of clients
	next     int32         // next broker id
}

const (
	groups         = 4 // of clients
	clientsOfGroup = 3
	firstBroker    = 1000
	burst          = 20 // most requests that a client sends without a pause
	pause          = 400 * time.Millisecond
	callTimeout    = 2 * time.Second
	checkInterval  = time.Second // time between two checks of the nodes while nothing is acknowledged
	askTimeout     = 500 * time.Millisecond
)

// subject is a broker that the clients of a group register and unregister. Each group soon gets a new one, because the
// time to check a history grows with its length.
type subject struct {
	broker       int32
	incarnations []uuid.UUID
	requests     int
	unknown      int // requests without a response
}

const (
	subjectRequests = 30
	subjectUnknown  = 5
)

// operation is a request that may have been executed.
type operation struct {
	client      int
	broker      int32
	incarnation uuid.UUID // to register; zero: unregister the broker
	fresh       bool      // no other request has this incarnation
	call        time.Duration
	end         time.Duration // time of the response
	responded   bool
	epoch       int64 // of the registration
}

func newLoad(c *testbed) *load {
	return &load{bed: c, began: time.Now(), more: make(chan struct{}), next: firstBroker,
		subjects: make([]*subject, groups)}
}

// start starts the clients, which work until stop. The seed determines their choices; the timing is real.
func (l *load) start(seed uint64) {
	ctx, cancel := context.WithCancel(context.Background())
	l.ctx, l.cancel = ctx, cancel
	for i := range groups * clientsOfGroup {
		k := l.client(i, rand.New(rand.NewPCG(seed, uint64(i))))
		l.clients.Go(func() {
			defer k.close()
			for {
				for range 1 + k.random.IntN(burst) {
					if err := k.work(ctx); err != nil {
						if ctx.Err() == nil {
							l.fail(err)
						}
						return
					}
				}
				select {
				case <-time.After(time.Duration(k.random.Int64N(int64(pause)))):
				case <-ctx.Done():
					return
				}
			}
		})
	}
}

func (l *load) stop() {
	l.cancel()
	l.clients.Wait()
}

func (l *load) fail(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failure = errors.Join(l.failure, err)
}

// failed returns the errors that stopped clients.
func (l *load) failed() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.failure
}

// read returns the number of acknowledged requests, and a channel that is closed when it grows.
func (l *load) read() (int, <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.acked, l.more
}

// await waits until n more requests are acknowledged.
func (l *load) await(n int) {
	l.bed.t.Helper()
	timeout := time.After(cluster.Timeout)
	start, _ := l.read()
	for {
		now, more := l.read()
		if err := l.failed(); err != nil {
			l.bed.fatalf("%v", err)
		}
		if now >= start+n {
			return
		}
		select {
		case <-more:
		case <-time.After(checkInterval):
			l.bed.alive()
		case <-timeout:
			l.bed.fatalf("%d acknowledged requests in %v, want %d", now-start, cluster.Timeout, n)
		}
	}
}

// note adds an operation to the history.
func (l *load) note(o operation) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.history = append(l.history, o)
	if o.responded {
		l.acked++
		close(l.more)
		l.more = make(chan struct{})
	}
}

// choose returns the next request for a client of a group.
func (l *load) choose(group int, random *rand.Rand) (operation, *subject) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.subjects[group]
	if s == nil || s.requests > subjectRequests || s.unknown > subjectUnknown {
		s = &subject{broker: l.next}
		l.next++
		l.subjects[group] = s
	}
	o := operation{broker: s.broker, call: time.Since(l.began)} // before others can use the same incarnation
	switch what := random.IntN(4); {
	case s.requests == subjectRequests ||
		what == 0 && len(s.incarnations) > 0: // also as the last request, to keep the image small
	case what == 1 && len(s.incarnations) > 0:
		last := s.incarnations[max(0, len(s.incarnations)-clientsOfGroup):]
		o.incarnation = last[random.IntN(len(last))]
	default:
		o.incarnation, o.fresh = uuid.New(), true
		s.incarnations = append(s.incarnations, o.incarnation)
	}
	s.requests++
	return o, s
}

// client is a client with a connection to each controller.
type client struct {
	load        *load
	number      int
	random      *rand.Rand
	connections []*wire.Client
	active      int // the controller that responded last
}

func (l *load) client(number int, random *rand.Rand) *client {
	k := &client{load: l, number: number, random: random}
	for _, a := range l.bed.addresses {
		k.connections = append(k.connections, wire.NewClient(a, wire.Self{ClientID: "load"}, nil))
	}
	return k
}

func (k *client) close() {
	for _, c := range k.connections {
		c.Close()
	}
}

// work sends one request, and notes it unless it certainly had no effect.
func (k *client) work(ctx context.Context) error {
	if err := k.find(ctx); err != nil {
		return err
	}
	o, s := k.load.choose(k.number/clientsOfGroup, k.random)
	o.client = k.number
	done, err := k.do(ctx, &o)
	if err != nil || !done {
		return err
	}
	o.end = time.Since(k.load.began)
	if !o.responded {
		k.load.mu.Lock()
		s.unknown++
		k.load.mu.Unlock()
	}
	k.load.note(o)
	return nil
}

// Error codes of responses.
const (
	staleBrokerEpoch = 77
	requestTimedOut  = 7
	notController    = 41
	notRegistered    = 102
)

// find looks for the active controller, so that almost no request goes to another one. NOT_CONTROLLER does
// not show whether a request had an effect: a leader also gives it for records that may or may not survive the end of
// its epoch.
func (k *client) find(ctx context.Context) error {
	q := kmsg.NewPtrBrokerHeartbeatRequest() // of a nonexistent broker
	q.BrokerID, q.BrokerEpoch = firstBroker-1, -1
	for i := 0; ; i++ {
		once, cancel := context.WithTimeout(ctx, askTimeout)
		r, err := k.connections[k.active].Do(once, q)
		cancel()
		if err == nil && r.(*kmsg.BrokerHeartbeatResponse).ErrorCode == staleBrokerEpoch {
			return nil
		}
		if k.active = (k.active + 1) % len(k.connections); k.active == 0 {
			if sleep(ctx, cluster.Interval); ctx.Err() != nil {
				return ctx.Err()
			}
		}
	}
}

// do sends a request. done is false if the request certainly had no effect. Errors: an impossible response, and that of
// ctx.
func (k *client) do(ctx context.Context, o *operation) (done bool, err error) {
	var q kmsg.Request
	if o.incarnation == uuid.Nil {
		u := kmsg.NewPtrUnregisterBrokerRequest()
		u.BrokerID = o.broker
		q = u
	} else {
		q = registration(o.broker, o.incarnation, k.load.bed.id)
	}
	once, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	r, err := k.connections[k.active].Do(once, q)
	if err != nil {
		k.active = (k.active + 1) % len(k.connections)
		return !errors.Is(err, wire.ErrRefused) && !errors.Is(err, wire.ErrHandshake), nil
	}
	code := int16(0)
	switch r := r.(type) {
	case *kmsg.BrokerRegistrationResponse:
		code, o.epoch = r.ErrorCode, r.BrokerEpoch
	case *kmsg.UnregisterBrokerResponse:
		code = r.ErrorCode
	}
	switch {
	case code == 0:
		o.responded = true
		return true, nil
	case code == requestTimedOut || code == notController:
		return true, nil
	case code == notRegistered && o.incarnation == uuid.Nil:
		return false, nil // possibly from an active controller that does not know its successor yet, as in Kafka
	}
	return false, fmt.Errorf("broker %d, %T: %s", o.broker, r, errorcode.Name(code))
}

func registration(broker int32, incarnation uuid.UUID, clusterID string) *kmsg.BrokerRegistrationRequest {
	q := kmsg.NewPtrBrokerRegistrationRequest()
	q.BrokerID, q.ClusterID, q.IncarnationID = broker, clusterID, incarnation
	q.PreviousBrokerEpoch = -1
	q.LogDirs = [][16]byte{uuid.New()}
	for name, latest := range map[string]int16{
		"metadata.version": 99, "eligible.leader.replicas.version": 9, "group.version": 9, "share.version": 9,
		"streams.version": 9, "transaction.version": 9, "kraft.version": 9, "kstorage.cluster.id": 1,
	} {
		f := kmsg.NewBrokerRegistrationRequestFeature()
		f.Name, f.MaxSupportedVersion = name, latest
		q.Features = append(q.Features, f)
	}
	return q
}

// mark registers a broker of its own. The returned operation has the broker epoch, which is the offset of the record: a
// log that has this record has all committed records before it.
func (l *load) mark() operation {
	l.bed.t.Helper()
	k := l.client(-1, nil)
	defer k.close()
	ctx, cancel := context.WithTimeout(context.Background(), cluster.Timeout)
	defer cancel()
	for {
		o := operation{client: groups * clientsOfGroup, broker: firstBroker - 2, incarnation: uuid.New(), fresh: true}
		err := k.find(ctx)
		if err == nil {
			o.call = time.Since(l.began)
			_, err = k.do(ctx, &o)
			o.end = time.Since(l.began)
		}
		if err != nil {
			l.bed.fatalf("%v", err)
		}
		if o.responded {
			l.note(o)
			return o
		}
	}
}
