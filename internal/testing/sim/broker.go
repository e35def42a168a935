package sim

import (
	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
)

// Kafka's defaults, shortened to fit a run.
const (
	sessionTimeoutMillis = 2000
	heartbeatInterval    = 400 * millisecond
)

// session identifies a registration of a broker.
type session struct {
	broker int32
	epoch  int64
}

// broker is a Kafka broker without data. Its process fetches the metadata as an observer, and it acts on that image.
type broker struct {
	p           *process
	id          int32
	incarnation uuid.UUID
	epoch       int64      // -1: not registered
	offline     [][16]byte // its failed log directories
	waiting     bool       // for the response to a registration or a heartbeat
	wantFence   bool       // the next heartbeat asks to be fenced
	stopping    bool       // heartbeats ask for a controlled shutdown; final
}

func startBroker(p *process) *broker {
	b := &broker{p: p, id: int32(p.machine.id), incarnation: p.w.newID(), epoch: -1}
	p.every(heartbeatInterval, b.act)
	return b
}

func (b *broker) directories() [][16]byte { return [][16]byte{{1, byte(b.id)}, {2, byte(b.id)}} }

func (b *broker) act() {
	switch {
	case b.waiting:
	case b.epoch < 0:
		b.register()
	default:
		b.heartbeat()
		b.alterPartitions()
		b.assignDirectories()
		if b.p.w.chance(0.1) {
			b.p.askLeader(&kmsg.AllocateProducerIDsRequest{BrokerID: b.id, BrokerEpoch: b.epoch}, ignore)
		}
	}
}

func (b *broker) register() {
	m := b.p.machine
	q := &kmsg.BrokerRegistrationRequest{
		BrokerID: b.id, ClusterID: m.clusterID, IncarnationID: b.incarnation, LogDirs: b.directories(),
		PreviousBrokerEpoch: m.cleanEpoch,
	}
	for _, f := range m.supported() {
		q.Features = append(q.Features, kmsg.BrokerRegistrationRequestFeature{
			Name: f.Name, MinSupportedVersion: f.Min, MaxSupportedVersion: f.Max,
		})
	}
	b.waiting = true
	b.p.askLeader(q, func(response kmsg.Response) {
		b.waiting = false
		if r, ok := response.(*kmsg.BrokerRegistrationResponse); ok && r.ErrorCode == 0 {
			b.epoch = r.BrokerEpoch
		}
	})
}

func (b *broker) heartbeat() {
	p := b.p
	q := &kmsg.BrokerHeartbeatRequest{
		BrokerID: b.id, BrokerEpoch: b.epoch, CurrentMetadataOffset: int64(p.metadata.view.Image.Offset),
		WantFence: b.wantFence, WantShutdown: b.stopping, OfflineLogDirs: b.offline,
	}
	if b.stopping {
		p.w.history.stopping[session{b.id, b.epoch}] = true
	}
	b.waiting, b.wantFence = true, false
	p.askLeader(q, func(response kmsg.Response) {
		b.waiting = false
		switch r, ok := response.(*kmsg.BrokerHeartbeatResponse); {
		case !ok:
		case r.ErrorCode == kerr.StaleBrokerEpoch.Code: // a late registration of the last process has replaced its own
			p.crashAfter(0, false)
		case r.ShouldShutdown:
			p.w.counts.shutdowns++
			p.machine.cleanEpoch = b.epoch
			p.crashAfter(0, false)
		}
	})
}

// alterPartitions adds the followers that can replicate to the ISRs that this broker leads. During the faults, some
// fall behind instead.
func (b *broker) alterPartitions() {
	image := b.p.metadata.view.Image
	q := &kmsg.AlterPartitionRequest{BrokerID: b.id, BrokerEpoch: b.epoch}
	for topic, p := range image.AllPartitions() {
		if p.Leader != b.id {
			continue
		}
		change := kmsg.AlterPartitionRequestTopicPartition{
			Partition: p.ID, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.Epoch,
		}
		for _, id := range p.Replicas.IDs() {
			if id == b.id || canServe(image, p, id) && !p.Recovering && !b.p.w.faulty(0.05) {
				change.NewEpochISR = append(change.NewEpochISR,
					kmsg.AlterPartitionRequestTopicPartitionNewEpochISR{BrokerID: id, BrokerEpoch: image.Broker(id).Epoch})
			}
		}
		if p.Recovering || len(change.NewEpochISR) != p.ISR.Len() {
			q.Topics = append(q.Topics, kmsg.AlterPartitionRequestTopic{
				TopicID: topic, Partitions: []kmsg.AlterPartitionRequestTopicPartition{change},
			})
		}
	}
	if q.Topics != nil {
		b.p.askLeader(q, ignore)
	}
}

// assignDirectories puts new replicas into a directory, which may have failed meanwhile.
func (b *broker) assignDirectories() {
	parity := b.p.w.intN(2)
	dir := kmsg.AssignReplicasToDirsRequestDirectory{ID: b.directories()[parity]}
	for topic, p := range b.p.metadata.view.Image.AllPartitions() {
		if p.Directory(b.id) == metadata.UnassignedDirectory && int(p.ID)%2 == parity {
			dir.Topics = append(dir.Topics, kmsg.AssignReplicasToDirsRequestDirectoryTopic{
				TopicID: topic, Partitions: []kmsg.AssignReplicasToDirsRequestDirectoryTopicPartition{{Partition: p.ID}},
			})
		}
	}
	if dir.Topics != nil {
		b.p.askLeader(&kmsg.AssignReplicasToDirsRequest{
			BrokerID: b.id, BrokerEpoch: b.epoch, Directories: []kmsg.AssignReplicasToDirsRequestDirectory{dir},
		}, ignore)
	}
}

// onBroker returns a fault that hits a running broker.
func onBroker(hit func(*broker)) func(*world) {
	return func(w *world) {
		if p := pick(w, w.brokers).process; p != nil {
			hit(p.broker)
		}
	}
}

var (
	crashBroker   = onBroker(func(b *broker) { b.p.w.crash(b.p.machine, false) })
	stopBroker    = onBroker(func(b *broker) { b.stopping = true })
	fenceBroker   = onBroker(func(b *broker) { b.wantFence = true })
	loseDirectory = onBroker(func(b *broker) { b.offline = b.directories()[:1] })
)
