package oracle

import (
	"maps"
	"slices"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
)

// process is a broker that runs. It exists before it is registered, and may go silent while the cluster counts on it.
type process struct {
	id          int32
	incarnation uuid.UUID
	offline     []uuid.UUID // its failed log directories
	cordoned    []uuid.UUID // its cordoned log directories
	stopping    bool        // it has begun a controlled shutdown
	next        raft.Millis // when it sends something again
}

const (
	maxBrokers      = 6
	heartbeatMillis = 3000
	registerMillis  = 1000
)

var brokerKinds = []kind{
	{"brokers", 24, (*Traffic).startBroker},
	{"brokers", 1, (*Traffic).registerAgain},
	{"brokers", 1, (*Traffic).killBroker},
	{"brokers", 1, (*Traffic).pauseBroker},
	{"brokers", 1, (*Traffic).stopBroker},
	{"brokers", 1, (*Traffic).loseDirectory},
	{"brokers", 1, (*Traffic).cordonDirectories},
	{"brokers", 1, (*Traffic).staleHeartbeat},
	{"brokers", 1, (*Traffic).unregisterBroker},
}

// registration returns the registration of a process, or nil.
func (t *Traffic) registration(p *process) *metadata.Broker {
	if b := t.image.Broker(p.id); b != nil && b.IncarnationID == p.incarnation {
		return b
	}
	return nil
}

// running returns a process that is registered, or nil.
func (t *Traffic) running() *process {
	var list []*process
	for _, id := range slices.Sorted(maps.Keys(t.processes)) {
		if p := t.processes[id]; t.registration(p) != nil {
			list = append(list, p)
		}
	}
	if list == nil {
		return nil
	}
	return pick(t, list...)
}

// nextProcess returns the process that is the next one to send something, if there is any.
func (t *Traffic) nextProcess() (next *process) {
	for _, id := range slices.Sorted(maps.Keys(t.processes)) {
		if p := t.processes[id]; next == nil || p.next < next.next {
			next = p
		}
	}
	return next
}

// report returns what a process sends by itself: a heartbeat, or its registration until that is accepted.
func (t *Traffic) report(p *process) kmsg.Request {
	if t.registration(p) != nil {
		return t.beat(p)
	}
	return t.register(p)
}

// beat returns the heartbeat of a registered process, or nil.
func (t *Traffic) beat(p *process) kmsg.Request {
	if p == nil {
		return nil
	}
	b := t.registration(p)
	p.next = t.now + heartbeatMillis
	q := kmsg.NewPtrBrokerHeartbeatRequest()
	q.Version = int16(t.random.IntN(3))
	q.BrokerID, q.BrokerEpoch = p.id, b.Epoch
	q.CurrentMetadataOffset = int64(t.image.Offset)
	if t.oneIn(20) {
		q.CurrentMetadataOffset = b.Epoch - int64(t.random.IntN(3))
	}
	q.WantFence = t.oneIn(50)
	q.WantShutdown = p.stopping
	for _, dir := range p.offline {
		q.Version = max(q.Version, 1)
		q.OfflineLogDirs = append(q.OfflineLogDirs, dir)
	}
	if p.cordoned != nil {
		q.Version = 2
		q.CordonedLogDirs = make([][16]byte, 0)
		for _, dir := range p.cordoned {
			q.CordonedLogDirs = append(q.CordonedLogDirs, dir)
		}
	}
	if p.stopping && b.Fenced { // the last response allowed it to shut down
		delete(t.processes, p.id)
	}
	return q
}

// directories returns the ids of the log directories of a broker.
func directories(broker int32, count int) (dirs [][16]byte) {
	for i := range count {
		dirs = append(dirs, uuid.UUID{0: 1, 1: byte(broker), 15: byte(i + 1)})
	}
	return dirs
}

func (t *Traffic) startBroker() kmsg.Request {
	id := int32(1 + t.random.IntN(maxBrokers))
	if t.processes[id] != nil {
		return nil
	}
	p := &process{id: id}
	for i := range p.incarnation {
		p.incarnation[i] = byte(t.random.Uint32())
	}
	t.processes[id] = p
	return t.register(p)
}

func (t *Traffic) registerAgain() kmsg.Request {
	if p := t.running(); p != nil && !p.stopping {
		return t.register(p)
	}
	return nil
}

func (t *Traffic) register(p *process) kmsg.Request {
	p.next = t.now + registerMillis
	q := kmsg.NewPtrBrokerRegistrationRequest()
	q.Version = int16(t.random.IntN(5))
	q.BrokerID, q.ClusterID, q.IncarnationID = p.id, ClusterID, p.incarnation
	q.PreviousBrokerEpoch = -1
	if old := t.image.Broker(p.id); old != nil && !t.oneIn(3) {
		q.PreviousBrokerEpoch = old.Epoch
	}
	l := kmsg.NewBrokerRegistrationRequestListener()
	l.Name, l.Host, l.Port = "PLAINTEXT", "localhost", uint16(9000+p.id)
	q.Listeners = append(q.Listeners, l)
	for _, r := range features.Claims(false) {
		if r.Name == features.ClusterIDName { // by which kstorage announces that it takes no replicas
			continue
		}
		f := kmsg.NewBrokerRegistrationRequestFeature()
		f.Name, f.MinSupportedVersion, f.MaxSupportedVersion = r.Name, r.Min, r.Max
		q.Features = append(q.Features, f)
	}
	if rack := p.id % 3; rack > 0 {
		q.Rack = kmsg.StringPtr(string(rune('a' + rack))) // the order of these is that of their hashes, too
	}
	q.LogDirs = slices.DeleteFunc(directories(p.id, 2), func(dir [16]byte) bool { return slices.Contains(p.offline, dir) })
	switch {
	case t.oneIn(50):
		q.ClusterID = "another cluster"
	case t.oneIn(50):
		q.LogDirs = pick(t, nil, directories(p.id%maxBrokers+1, 1), append(q.LogDirs, q.LogDirs[0]))
	}
	return q
}

// killBroker stops a broker without a controlled shutdown.
func (t *Traffic) killBroker() kmsg.Request {
	if p := t.running(); p != nil {
		delete(t.processes, p.id)
	}
	return nil
}

// pauseBroker lets a broker be silent for some time.
func (t *Traffic) pauseBroker() kmsg.Request {
	if p := t.running(); p != nil {
		p.next += raft.Millis(t.random.IntN(30_000))
	}
	return nil
}

// stopBroker begins a controlled shutdown.
func (t *Traffic) stopBroker() kmsg.Request {
	p := t.running()
	if p != nil {
		p.stopping = true
	}
	return t.beat(p)
}

func (t *Traffic) loseDirectory() kmsg.Request {
	p := t.running()
	if p != nil && p.offline == nil {
		p.offline = []uuid.UUID{directories(p.id, 2)[t.random.IntN(2)]}
	}
	return t.beat(p)
}

func (t *Traffic) cordonDirectories() kmsg.Request {
	p := t.running()
	if p != nil {
		p.cordoned = []uuid.UUID{}
		for _, dir := range directories(p.id, 2) {
			if t.oneIn(3) {
				p.cordoned = append(p.cordoned, dir)
			}
		}
	}
	return t.beat(p)
}

// staleHeartbeat returns a heartbeat with an epoch that may not be the broker's.
func (t *Traffic) staleHeartbeat() kmsg.Request {
	q := kmsg.NewPtrBrokerHeartbeatRequest()
	q.BrokerID = int32(t.random.IntN(maxBrokers + 2))
	q.BrokerEpoch = int64(t.random.IntN(int(t.image.Offset) + 2))
	return q
}

func (t *Traffic) unregisterBroker() kmsg.Request {
	q := kmsg.NewPtrUnregisterBrokerRequest()
	q.BrokerID = int32(t.random.IntN(maxBrokers + 2))
	return q
}
