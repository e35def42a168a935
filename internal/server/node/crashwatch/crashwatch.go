// Package crashwatch gathers evidence that the process of a Kafka broker is gone. The active controller decides on it.
//
// All of this must hold. Anything less, such as silence, leaves the broker to its session timeout.
//
//  1. The broker has closed the connections of its heartbeats and of its metadata fetches.
//  2. Its last request of each kind came over a connection that is closed now, so nothing has arrived since.
//  3. Each registered port that this node has reached in this broker epoch, at least one, refuses a connection.
//
// The Watcher also knows which of the other brokers still run as the process that is registered: see Connected.
//
// Probes go only to the address that the heartbeats came from, never to a host that a registration names. They send no
// bytes.
package crashwatch

import (
	"context"
	"errors"
	"log/slog"
	"math/bits"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/semaphore"

	"kstorage/internal/kraft/controller"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/security"
	"kstorage/internal/server/replica"
)

const (
	probeTimeout = time.Second

	// The kernel closes the sockets of a killed process one after the other. So the evidence is checked repeatedly, with
	// pauses that double from the first to the last value.
	firstPause = 5 * time.Millisecond
	lastPause  = 640 * time.Millisecond

	// maxPorts limits the probes that one registration can cause.
	maxPorts = 16
	// maxDiscoveries limits the file descriptors of probes when all brokers turn to a new active controller.
	maxDiscoveries = 32
)

// Watcher follows the requests of brokers on all controller listeners of a node.
type Watcher struct {
	log         *slog.Logger
	views       *replica.Views
	report      func(controller.Crash)
	discoveries *semaphore.Weighted

	mu      sync.Mutex
	brokers map[int32]*broker
}

// broker is what is known about one broker epoch. Watcher.mu guards the fields after identity.
type broker struct {
	identity
	conns      map[kmsg.Key]wire.Conn // of its last request of each kind
	fetching   wire.Conn              // of its last Fetch before its last accepted heartbeat
	unwatch    func() bool            // cancels the awaitEvidence that waits for the connection of its last heartbeat
	heartbeats uint                   // accepted so far while it was unfenced and had fetched
	reached    []uint16               // the ports that have accepted a probe; only grows
}

type identity struct {
	controller.Crash
	address   netip.Addr
	principal security.Principal
}

// New returns a Watcher. report must not block.
func New(views *replica.Views, log *slog.Logger, report func(controller.Crash)) *Watcher {
	return &Watcher{
		log: log, views: views, report: report,
		discoveries: semaphore.NewWeighted(maxDiscoveries), brokers: map[int32]*broker{},
	}
}

// Wrap returns a handler that shows the requests for next to the Watcher.
func (w *Watcher) Wrap(next wire.Handler) wire.Handler { return handler{w, next} }

type handler struct {
	*Watcher
	next wire.Handler
}

func (h handler) Handle(ctx context.Context, r *wire.Request) kmsg.Response {
	if id, ok := senderOf(r.Body); ok {
		h.arrived(id, r)
	}
	response := h.next.Handle(ctx, r)
	if beat, ok := response.(*kmsg.BrokerHeartbeatResponse); ok && beat.ErrorCode == 0 && !beat.IsFenced {
		h.accepted(ctx, r)
	}
	return response
}

// senderOf returns the broker that a request names as its sender.
func senderOf(request kmsg.Request) (id int32, ok bool) {
	switch q := request.(type) {
	case *kmsg.BrokerHeartbeatRequest:
		return q.BrokerID, true
	case *kmsg.FetchRequest:
		if q.Version >= 15 {
			return q.ReplicaState.ID, true
		}
		return q.ReplicaID, true
	case *kmsg.FetchSnapshotRequest:
		return q.ReplicaID, true
	case *kmsg.AlterPartitionRequest:
		return q.BrokerID, true
	case *kmsg.AllocateProducerIDsRequest:
		return q.BrokerID, true
	case *kmsg.AssignReplicasToDirsRequest:
		return q.BrokerID, true
	}
	return 0, false
}

// arrived notes a request. It is not authorized yet, so only the principal of the accepted heartbeats counts.
func (w *Watcher) arrived(id int32, r *wire.Request) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if b := w.brokers[id]; b != nil && b.principal == r.Principal {
		b.conns[kmsg.Key(r.Body.Key())] = r.Conn
	}
}

// accepted notes a heartbeat that the active controller has accepted. ctx ends with its connection.
func (w *Watcher) accepted(ctx context.Context, r *wire.Request) {
	q := r.Body.(*kmsg.BrokerHeartbeatRequest)
	image := w.views.Load().Image
	registration := image.Broker(q.BrokerID)
	remote, isTCP := r.Remote.(*net.TCPAddr)
	if !isTCP || registration == nil || registration.Epoch != q.BrokerEpoch || !registration.StoresTopics() {
		return
	}
	id := identity{
		controller.Crash{BrokerID: q.BrokerID, BrokerEpoch: q.BrokerEpoch}, remote.AddrPort().Addr().Unmap(), r.Principal,
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	b := w.brokers[q.BrokerID]
	if b != nil {
		b.unwatch()
	}
	if b == nil || b.identity != id {
		w.forgetUnregistered(image)
		b = &broker{identity: id, conns: map[kmsg.Key]wire.Conn{kmsg.BrokerHeartbeat: r.Conn}}
		w.brokers[q.BrokerID] = b
	}
	b.unwatch = context.AfterFunc(ctx, func() { w.awaitEvidence(b, r.Conn) })
	b.fetching = b.conns[kmsg.Fetch]
	if b.fetching != nil { // without one, the evidence cannot become complete
		w.discoverPorts(ctx, b, registration.Endpoints)
	}
}

// Connected reports whether the last Fetch of a broker came from its registered process, and that process still holds
// its connections. A Fetch names no broker epoch. But a connection that was in use before an accepted heartbeat is not
// that of a later process.
func (w *Watcher) Connected(id int32) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	b := w.brokers[id]
	return b != nil && b.fetching != nil && b.fetching == b.conns[kmsg.Fetch] &&
		b.fetching.State() == wire.Open && b.conns[kmsg.BrokerHeartbeat].State() == wire.Open
}

// forgetUnregistered bounds the memory. The caller holds mu.
func (w *Watcher) forgetUnregistered(image *metadata.Image) {
	for id, b := range w.brokers {
		if image.Broker(id) == nil {
			b.unwatch()
			delete(w.brokers, id)
		}
	}
}

// discoverPorts counts a heartbeat. A broker opens its ports some time after it is unfenced, and some may never be
// reachable from here. So they are tried at heartbeats 1, 2, 4, 8 and so on. The caller holds mu.
func (w *Watcher) discoverPorts(ctx context.Context, b *broker, endpoints []metadata.Endpoint) {
	b.heartbeats++
	if bits.OnesCount(b.heartbeats) != 1 {
		return
	}
	for _, e := range endpoints[:min(len(endpoints), maxPorts)] {
		if !slices.Contains(b.reached, e.Port) {
			go w.discoverPort(ctx, b, e.Port)
		}
	}
}

// discoverPort finds out whether a port of a running broker can be reached.
func (w *Watcher) discoverPort(ctx context.Context, b *broker, port uint16) {
	if w.discoveries.Acquire(ctx, 1) != nil {
		return
	}
	defer w.discoveries.Release(1)
	if b.probe(port) != nil {
		return
	}
	w.mu.Lock()
	first := !slices.Contains(b.reached, port)
	if first {
		b.reached = append(b.reached, port)
	}
	w.mu.Unlock()
	if first {
		w.log.Info("Broker port watched for early fencing",
			"broker", b.BrokerID, "brokerEpoch", b.BrokerEpoch, "address", netip.AddrPortFrom(b.address, port))
	}
}

// awaitEvidence follows the end of a connection for heartbeats.
func (w *Watcher) awaitEvidence(b *broker, ended wire.Conn) {
	if ended.State() != wire.ClosedByClient {
		return
	}
	for pause := firstPause; !w.reportIfGone(b) && pause <= lastPause; pause *= 2 {
		time.Sleep(pause)
	}
}

// reportIfGone reports the broker if the evidence is complete, and returns whether it was.
func (w *Watcher) reportIfGone(b *broker) bool {
	w.mu.Lock()
	disconnected, ports := w.disconnected(b), b.reached
	w.mu.Unlock()
	mayListen := func(port uint16) bool { return !errors.Is(b.probe(port), syscall.ECONNREFUSED) }
	if !disconnected || len(ports) == 0 || slices.ContainsFunc(ports, mayListen) {
		return false
	}
	// With the lock held, a heartbeat either has arrived and is seen here, or reaches the controller after the report.
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.disconnected(b) {
		return false
	}
	w.report(b.Crash)
	return true
}

// disconnected reports whether conditions 1 and 2 hold. The caller holds mu.
func (w *Watcher) disconnected(b *broker) bool {
	if w.brokers[b.BrokerID] != b || b.conns[kmsg.Fetch] == nil {
		return false
	}
	for key, conn := range b.conns {
		state, essential := conn.State(), key == kmsg.BrokerHeartbeat || key == kmsg.Fetch
		inconclusive := essential && state != wire.ClosedByClient
		if state == wire.Open || inconclusive {
			return false
		}
	}
	return true
}

func (b *broker) probe(port uint16) error {
	conn, err := net.DialTimeout("tcp", netip.AddrPortFrom(b.address, port).String(), probeTimeout)
	if err == nil {
		conn.Close()
	}
	return err
}
