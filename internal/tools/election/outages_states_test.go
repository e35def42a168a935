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

// This file finds each state of one or two partitions on three brokers. Package controller decides each change.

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

// state is what the controller knows about one partition, with the phase of each broker. Equal states share one value.
type state struct {
	metadata.Partition
	phases    [3]phase
	isUnclean bool // its topic allows unclean elections
	image     *metadata.Image
	winners   []int32 // the result of plainWinners
	next      map[event]*state
	known     map[string]*state // all states of this partition, by their text
}

func (s *state) String() string {
	return fmt.Sprintf("replicas %v, leader %d, ISR %v, ELR %v, last leader %v, unclean %t, brokers %q",
		s.Replicas.IDs(), s.Leader, s.ISR.IDs(), s.ELR.IDs(), s.LastKnownELR.IDs(), s.isUnclean, s.phases)
}

func (s *state) isOffline() bool { return s.Leader == metadata.NoLeader }

// isElectionDue reports whether unclean elections were allowed only after a replica had started. The controller then
// elects a running replica within minutes, whatever the order of the starts.
func (s *state) isElectionDue() bool {
	runs := func(broker int32) bool { return s.phases[broker] == serving }
	return s.isUnclean && s.isOffline() && slices.ContainsFunc(s.Replicas.IDs(), runs)
}

// mayElect reports whether the start of a broker may make it the leader, as far as a client can see. The metadata does
// not show whether the members of the ELR were shut down cleanly, and so whether they keep the last leader out.
func (s *state) mayElect(broker int32) bool {
	isTrusted := s.ISR.Contains(broker) || s.ELR.Contains(broker) || s.LastKnownELR.Contains(broker)
	return s.isOffline() && (isTrusted || s.isUnclean)
}

type eventKind int

const (
	advance eventKind = iota // a broker takes the next step of its start
	stop
	crash
	joinOrLag // a follower enters or leaves the ISR
	electUnclean
	reorderReplicas
	allowUnclean
	forbidUnclean
)

type event struct {
	kind   eventKind
	broker int32
	order  metadata.Brokers
}

// healthyState has all replicas in sync.
func healthyState(withELR bool, minISR string, replicas []int32) *state {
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
	p.Replicas = replicas
	p.Directories = make([]uuid.UUID, len(replicas))
	p.ISR = slices.Sorted(slices.Values(replicas))
	p.Leader = replicas[0]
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
	unclean, _ := image.Config(config.OfTopic, "orders", UncleanKey)
	s.isUnclean = unclean == "true"
	text := s.String()
	if known[text] == nil {
		known[text] = s
	}
	return known[text]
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
	if e.kind == allowUnclean || e.kind == forbidUnclean {
		value := fmt.Sprint(e.kind == allowUnclean)
		setting := &record.Config{ResourceType: config.OfTopic, ResourceName: "orders", Name: UncleanKey, Value: &value}
		c.Appended(c.Draft(s.image.Offset+1, []record.Record{setting}))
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
	case e.kind == joinOrLag && !s.isOffline():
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

// plainWinners returns the leaders that the partition can get if all brokers start, in any order and without advice.
// It includes metadata.NoLeader if the partition can stay offline.
func (s *state) plainWinners() []int32 {
	if s.winners != nil {
		return s.winners
	}
	for _, broker := range allBrokers {
		if s.isOffline() && s.phases[broker] != serving {
			s.winners = sorted(slices.Concat(s.winners, s.after(event{kind: advance, broker: broker}).plainWinners()))
		}
	}
	if s.winners == nil {
		s.winners = []int32{s.Leader}
	}
	return s.winners
}

// states has the state of each partition, or nil in place of a second one. The controller decides for each partition
// separately, so the partitions share only the events of the brokers.
type states [2]*state

func (c states) all() []*state {
	if c[1] == nil {
		return c[:1]
	}
	return c[:]
}

func (c states) phaseOf(broker int32) phase { return c[0].phases[broker] }

func (c states) brokersThat(are func(phase) bool) []int32 {
	return slices.DeleteFunc(slices.Clone(allBrokers), func(broker int32) bool { return !are(c.phaseOf(broker)) })
}

// after returns the states after an event of each of the brokers.
func (c states) after(kind eventKind, brokers ...int32) states {
	for _, broker := range brokers {
		for i, s := range c.all() {
			c[i] = s.after(event{kind: kind, broker: broker})
		}
	}
	return c
}

func (c states) afterIn(partition int, e event) states {
	c[partition] = c[partition].after(e)
	return c
}

// reachable returns the states to which any events lead.
func (c states) reachable() []states {
	reached := []states{c}
	seen := map[states]bool{c: true}
	add := func(next states) {
		if !seen[next] {
			seen[next] = true
			reached = append(reached, next)
		}
	}
	for i := 0; i < len(reached); i++ {
		for _, broker := range allBrokers {
			for _, kind := range []eventKind{advance, stop, crash} {
				add(reached[i].after(kind, broker))
			}
			for partition := range c.all() {
				add(reached[i].afterIn(partition, event{kind: joinOrLag, broker: broker}))
				add(reached[i].afterIn(partition, event{kind: electUnclean}))
			}
		}
	}
	return reached
}

// settlings remembers the results of settled.
type settlings map[states][]states

// settled returns the states in which the starting brokers can end, whatever their order.
func (known settlings) settled(c states) (ends []states) {
	if known[c] != nil {
		return known[c]
	}
	for _, broker := range c.brokersThat(phase.isStarting) {
		for _, end := range known.settled(c.after(advance, broker)) {
			if !slices.Contains(ends, end) {
				ends = append(ends, end)
			}
		}
	}
	if ends == nil {
		ends = []states{c}
	}
	known[c] = ends
	return ends
}
