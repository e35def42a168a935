package election

import (
	"fmt"
	"slices"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/config"
	"kstorage/internal/kraft/controller"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
)

// This file finds each state of one partition on three brokers. Package controller decides each change.

// phase is what the process of a broker does.
type phase string

const (
	serving      phase = "running"
	stopped      phase = "stopped"
	crashed      phase = "crashed"
	startedClean phase = "starting after a stop"
	startedDirty phase = "starting after a crash"
	registered   phase = "registered" // it loads its logs
)

func (p phase) isDown() bool { return p == stopped || p == crashed }

func (p phase) isStarting() bool { return p != serving && !p.isDown() }

var (
	allBrokers = []int32{0, 1, 2}
	ordersID   = uuid.UUID{0x42}
)

// state is what the controller knows, with the phase of each broker. Equal states share one value.
type state struct {
	metadata.Partition
	phases [3]phase
	image  *metadata.Image
	ends   []*state // the result of settled
	next   map[event]*state
	known  map[string]*state // all states of this cluster, by their text
}

func (s *state) String() string {
	return fmt.Sprintf("replicas %v, leader %d, ISR %v, ELR %v, last leader %v, brokers %q",
		s.Replicas.IDs(), s.Leader, s.ISR.IDs(), s.ELR.IDs(), s.LastKnownELR.IDs(), s.phases)
}

type eventKind int

const (
	advance eventKind = iota // a broker takes the next step of its start
	stop
	crash
	joinOrLag // a follower enters or leaves the ISR
	electUnclean
	reorderReplicas
)

type event struct {
	kind   eventKind
	broker int32
	order  metadata.Brokers
}

// healthyState has all replicas in sync.
func healthyState(withELR bool, minISR string) *state {
	records := []record.Record{
		&record.FeatureLevel{Name: features.MetadataVersionName, FeatureLevel: int16(features.LatestKafka)},
	}
	if withELR {
		records = append(records, &record.FeatureLevel{Name: metadata.EligibleReplicasFeature, FeatureLevel: 1})
	}
	for _, id := range allBrokers {
		b := metadata.Broker{ID: id}
		records = append(records, b.Record(features.LatestKafka))
	}
	p := record.NewPartition(1)
	p.TopicID = ordersID
	p.PartitionID = 0
	p.Replicas = allBrokers
	p.Directories = make([]uuid.UUID, len(allBrokers))
	p.ISR = allBrokers
	p.Leader = 0
	p.LeaderEpoch = 0
	p.PartitionEpoch = 0
	records = append(records, &record.Topic{Name: "orders", TopicID: ordersID}, p,
		&record.Config{ResourceType: config.OfTopic, ResourceName: "orders", Name: "min.insync.replicas", Value: &minISR})
	c := controller.New(controller.Config{}, metadata.NewImage(), 0, false)
	c.Appended(c.Draft(0, records))
	return stateOf(c.Image(), [3]phase{serving, serving, serving}, map[string]*state{})
}

func stateOf(image *metadata.Image, phases [3]phase, known map[string]*state) *state {
	s := &state{image: image, phases: phases, next: map[event]*state{}, known: known}
	s.Partition, _ = image.Partition(ordersID, 0)
	text := s.String()
	if known[text] == nil {
		known[text] = s
	}
	return known[text]
}

// offlineStates returns the states without a leader to which any events lead.
func (s *state) offlineStates() []*state {
	reached := []*state{s}
	seen := map[*state]bool{s: true}
	for i := 0; i < len(reached); i++ {
		for _, kind := range []eventKind{advance, stop, crash, joinOrLag, electUnclean} {
			for _, broker := range allBrokers {
				if next := reached[i].after(event{kind: kind, broker: broker}); !seen[next] {
					seen[next] = true
					reached = append(reached, next)
				}
			}
		}
	}
	return slices.DeleteFunc(reached, func(s *state) bool { return s.Leader != metadata.NoLeader })
}

func (s *state) after(e event) *state {
	if s.next[e] != nil {
		return s.next[e]
	}
	c := controller.New(controller.Config{ClusterID: "c"}, s.image, 0, false)
	phases := s.phases
	var request kmsg.Request
	phases[e.broker], request = s.effectOf(e)
	if request != nil {
		if draft, _ := c.Handle(0, s.image.Offset+1, request); draft != nil {
			c.Appended(draft)
		}
	}
	s.next[e] = stateOf(c.Image(), phases, s.known)
	return s.next[e]
}

// effectOf returns the next phase of the event's broker, and the request that the controller gets, if any.
func (s *state) effectOf(e event) (phase, kmsg.Request) {
	now := s.phases[e.broker]
	switch {
	case e.kind == advance:
		return s.advanced(e.broker)
	case e.kind == stop && (now == serving || now == startedClean):
		return stopped, s.heartbeat(e.broker, true)
	case (e.kind == stop || e.kind == crash) && !now.isDown():
		return crashed, s.heartbeat(e.broker, true)
	case e.kind == joinOrLag && s.Leader != metadata.NoLeader:
		return now, s.changeOfISR(e.broker)
	case e.kind == electUnclean:
		return now, &kmsg.ElectLeadersRequest{ElectionType: 1}
	case e.kind == reorderReplicas:
		return now, &kmsg.AlterPartitionAssignmentsRequest{Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{{
			Topic: "orders", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: e.order.IDs()}},
		}}}
	}
	return now, nil
}

func (s *state) advanced(broker int32) (phase, kmsg.Request) {
	switch s.phases[broker] {
	case stopped:
		return startedClean, nil
	case crashed:
		return startedDirty, nil
	case startedClean:
		return registered, s.registration(broker, s.image.Broker(broker).Epoch)
	case startedDirty:
		return registered, s.registration(broker, -1)
	}
	return serving, s.heartbeat(broker, false)
}

func (s *state) heartbeat(broker int32, wantFence bool) kmsg.Request {
	return &kmsg.BrokerHeartbeatRequest{
		BrokerID: broker, BrokerEpoch: s.image.Broker(broker).Epoch, CurrentMetadataOffset: int64(s.image.Offset),
		WantFence: wantFence,
	}
}

func (s *state) registration(broker int32, previousEpoch int64) kmsg.Request {
	incarnation := s.image.Broker(broker).IncarnationID
	incarnation[0]++
	return &kmsg.BrokerRegistrationRequest{
		BrokerID: broker, ClusterID: "c", IncarnationID: incarnation, PreviousBrokerEpoch: previousEpoch,
		LogDirs: [][16]byte{{0x42, byte(broker)}},
		Features: []kmsg.BrokerRegistrationRequestFeature{
			{Name: features.MetadataVersionName, MaxSupportedVersion: int16(features.LatestKafka)},
			{Name: metadata.EligibleReplicasFeature, MaxSupportedVersion: 1},
		},
	}
}

func (s *state) changeOfISR(follower int32) kmsg.Request {
	isr := s.ISR.Without(follower).IDs()
	if !s.ISR.Contains(follower) {
		isr = slices.Sorted(slices.Values(append(isr, follower)))
	}
	change := kmsg.AlterPartitionRequestTopicPartition{LeaderEpoch: s.LeaderEpoch, PartitionEpoch: s.Epoch, NewISR: isr}
	return &kmsg.AlterPartitionRequest{
		BrokerID: s.Leader, BrokerEpoch: s.image.Broker(s.Leader).Epoch,
		Topics: []kmsg.AlterPartitionRequestTopic{
			{TopicID: ordersID, Partitions: []kmsg.AlterPartitionRequestTopicPartition{change}},
		},
	}
}

// settled returns each state in which the starting brokers can end, whatever their order. It stops at a leader.
func (s *state) settled() (ends []*state) {
	if s.ends != nil {
		return s.ends
	}
	if s.Leader != metadata.NoLeader || !slices.ContainsFunc(s.phases[:], phase.isStarting) {
		return []*state{s}
	}
	for _, broker := range allBrokers {
		if !s.phases[broker].isStarting() {
			continue
		}
		for _, end := range s.after(event{kind: advance, broker: broker}).settled() {
			if !slices.Contains(ends, end) {
				ends = append(ends, end)
			}
		}
	}
	s.ends = ends
	return ends
}
