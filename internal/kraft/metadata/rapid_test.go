package metadata

import (
	"bytes"
	"encoding/json"
	"fmt"
	"testing"

	"github.com/google/uuid"
	"pgregory.net/rapid"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

// generator draws records that an image takes, of few names and ids, so that they meet.
type generator struct {
	t      *rapid.T
	epochs map[int32]int64 // of registered brokers
	topics map[uuid.UUID][]int32
	acls   map[uuid.UUID]bool
	count  int64
}

func (g *generator) id(max int32) int32 { return rapid.Int32Range(0, max).Draw(g.t, "id") }
func (g *generator) name() string       { return rapid.SampledFrom([]string{"a", "b", ""}).Draw(g.t, "name") }
func (g *generator) yes() bool          { return rapid.Bool().Draw(g.t, "yes") }
func (g *generator) uuid() (id uuid.UUID) {
	id[7], id[15] = byte(g.id(3)), byte(200+g.id(1))
	return id
}
func (g *generator) brokers(n int) []int32 {
	return append([]int32{}, rapid.SliceOfN(rapid.Int32Range(0, 3), n, n).Draw(g.t, "brokers")...)
}
func (g *generator) uuids(n int) []uuid.UUID {
	list := []uuid.UUID{}
	for range n {
		list = append(list, g.uuid())
	}
	return list
}

// nullable draws a name or null.
func (g *generator) nullable() *string {
	if g.yes() {
		return nil
	}
	return new(g.name())
}

// node draws the parts that registrations of brokers and controllers share.
func (g *generator) node() (id uuid.UUID, endpoints []record.Endpoint, ranges []record.FeatureRange) {
	for range g.id(2) {
		endpoints = append(endpoints, record.Endpoint{
			Name: g.name(), Host: g.name(), Port: uint16(g.id(65535)), SecurityProtocol: int16(g.id(3)),
		})
	}
	for range g.id(2) {
		ranges = append(ranges, record.FeatureRange{Name: g.name(), MaxSupportedVersion: int16(g.id(40))})
	}
	return g.uuid(), endpoints, ranges
}

// partition draws the lists that the two records of partitions share.
func (g *generator) partition() (replicas, isr, elr []int32, directories []uuid.UUID) {
	if n := int(g.id(3)); g.yes() {
		replicas = g.brokers(n)
		if g.yes() {
			directories = g.uuids(n)
		}
	}
	if g.yes() {
		isr, elr = g.brokers(1), g.brokers(int(g.id(1)))
	}
	return replicas, isr, elr, directories
}

func topicName(id uuid.UUID) string { return fmt.Sprintf("t%d.%d", id[7], id[15]%2) }

// records draws one record, or none where it would be refused.
func (g *generator) records() []record.Record {
	m := rapid.SampledFrom([]record.Record{
		&record.RegisterBroker{}, &record.UnregisterBroker{}, &record.BrokerRegistrationChange{},
		&record.FenceBroker{}, &record.UnfenceBroker{}, &record.RegisterController{}, &record.UnregisterController{},
		&record.Topic{}, &record.RemoveTopic{}, &record.Partition{}, &record.Partition{}, &record.PartitionChange{},
		&record.ClearELR{}, &record.Config{}, &record.Config{}, &record.FeatureLevel{}, &record.ProducerIDs{},
		&record.ClientQuota{}, &record.AccessControlEntry{}, &record.RemoveAccessControlEntry{},
		&record.UserScramCredential{}, &record.RemoveUserScramCredential{},
		&record.DelegationToken{}, &record.RemoveDelegationToken{}, &record.NoOp{}, &record.ZkMigrationState{},
	}).Draw(g.t, "message").Message()
	drawn, valid := m.New(m.Latest), true
	broker, id := g.id(3), g.uuid()
	epoch, registered := g.epochs[broker]
	partitions, hasTopic := g.topics[id]
	g.count++
	switch r := drawn.(type) {
	case *record.RegisterBroker:
		r.BrokerID, r.BrokerEpoch, r.Rack = broker, g.count, g.nullable()
		r.IncarnationID, r.Endpoints, r.Features = g.node()
		r.InControlledShutdown, r.IsMigratingZkBroker, r.LogDirs = g.yes(), g.yes(), g.uuids(int(g.id(3)))
		if g.yes() {
			r.CordonedLogDirs = g.uuids(int(g.id(2)))
		}
		g.epochs[broker] = g.count
	case *record.UnregisterBroker:
		r.BrokerID, r.BrokerEpoch, valid = broker, epoch, registered
		delete(g.epochs, broker)
	case *record.BrokerRegistrationChange:
		r.BrokerID, r.BrokerEpoch, valid = broker, epoch, registered
		r.Fenced, r.InControlledShutdown = int8(g.id(2)-1), int8(g.id(1))
		if g.yes() {
			r.LogDirs, r.CordonedLogDirs = g.uuids(2), g.uuids(int(g.id(2)))
		}
	case *record.FenceBroker:
		r.ID, r.Epoch, valid = broker, epoch, registered
	case *record.UnfenceBroker:
		r.ID, r.Epoch, valid = broker, epoch, registered
	case *record.RegisterController:
		r.ControllerID = g.id(3)
		r.IncarnationID, r.Endpoints, r.Features = g.node()
		if g.yes() {
			r.IncarnationID = TombstoneID
		}
	case *record.UnregisterController:
		r.ControllerID = g.id(3)
	case *record.Topic:
		r.TopicID, r.Name, valid = id, topicName(id), !hasTopic
		g.topics[id] = partitions
	case *record.RemoveTopic:
		r.TopicID, valid = id, hasTopic
		delete(g.topics, id)
	case *record.Partition:
		r.TopicID, r.PartitionID, r.Leader, r.LeaderRecoveryState = id, g.id(4), g.id(3)-2, int8(g.id(1))
		r.Replicas, r.ISR, r.EligibleLeaderReplicas, r.Directories = g.partition()
		valid = hasTopic
		if valid {
			g.topics[id] = append(partitions, r.PartitionID)
		}
	case *record.PartitionChange:
		r.TopicID, r.Leader, r.LeaderRecoveryState = id, g.id(3)-2, int8(g.id(2)-1)
		r.Replicas, r.ISR, r.EligibleLeaderReplicas, r.Directories = g.partition()
		valid = len(partitions) > 0
		if valid {
			r.PartitionID = rapid.SampledFrom(partitions).Draw(g.t, "partition")
		}
	case *record.ClearELR:
		if hasTopic && g.yes() {
			r.TopicName = topicName(id)
		}
	case *record.Config:
		r.ResourceType, r.Name, r.Value = int8(2*g.id(2)), g.name(), g.nullable()
		r.ResourceName = rapid.SampledFrom([]string{"", "t0.0", "t1.1"}).Draw(g.t, "resource")
	case *record.FeatureLevel:
		names := []string{"group.version", "eligible.leader.replicas.version", "kraft.version"}
		r.Name, r.FeatureLevel = rapid.SampledFrom(names).Draw(g.t, "feature"), int16(g.id(2))
	case *record.ZkMigrationState:
		r.ZkMigrationState = int8(g.id(3))
	case *record.ProducerIDs:
		r.NextProducerID = g.count
	case *record.ClientQuota:
		for _, entity := range []string{"user", "client-id"} {
			if g.yes() {
				r.Entity = append(r.Entity, record.QuotaEntity{EntityType: entity, EntityName: g.nullable()})
			}
		}
		r.Key, r.Value, r.Remove = g.name(), float64(g.count), g.yes()
	case *record.AccessControlEntry:
		r.ID, r.Principal = id, g.name()
		g.acls[id] = true
	case *record.RemoveAccessControlEntry:
		r.ID, valid = id, g.acls[id]
		delete(g.acls, id)
	case *record.UserScramCredential:
		r.Name, r.Mechanism, r.Salt = g.name(), int8(1+g.id(1)), []byte(g.name())
	case *record.RemoveUserScramCredential:
		r.Name, r.Mechanism = g.name(), int8(1+g.id(1))
	case *record.DelegationToken:
		r.TokenID, r.Renewers = g.name(), []string{g.name()}
	case *record.RemoveDelegationToken:
		r.TokenID = g.name()
	}
	if !valid {
		return nil
	}
	return []record.Record{drawn}
}

// contents returns all that an image has.
func contents(t *rapid.T, i *Image) string {
	var loads []string
	tablesOf(i).topics.loads.Scan(func(broker int32, l load) bool {
		loads = append(loads, fmt.Sprint(broker, l))
		return true
	})
	topics, partitions := i.Topics()
	return fmt.Sprintf("%d topics, %d partitions, %d unbalanced, loads %v, features of %d, state %s, snapshot %x",
		topics, partitions, i.Unbalanced(), loads, i.featuresOffset, state(i), snapshotOf(t, i))
}

// state prints an image without the snapshot writer, which cannot show what it leaves out.
func state(i *Image) string {
	var out bytes.Buffer
	nodes, _ := json.Marshal([]any{
		i.Brokers(), tablesOf(i).controllers.Values(), tablesOf(i).acls.Values(), tablesOf(i).quotas.Values(),
		tablesOf(i).credentials.Values(), tablesOf(i).tokens.Values(),
	})
	fmt.Fprintln(&out, i.clusterID, i.migration, i.nextProducerID, i.FinalizedFeatures(), string(nodes))
	for topic, p := range i.AllPartitions() {
		fmt.Fprintln(&out, topic, p.ID, p.Leader, p.LeaderEpoch, p.Epoch, p.Recovering, p.Directories.IDs())
		for _, list := range []Brokers{p.Replicas, p.ISR, p.ELR, p.LastKnownELR, p.Adding, p.Removing} {
			fmt.Fprint(&out, list.IDs())
		}
	}
	for _, values := range tablesOf(i).configs.Values() {
		fmt.Fprintf(&out, "%q %q\n", values.Keys(), values.Values())
	}
	return out.String()
}

func TestSnapshotGivesTheSameImage(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g := &generator{t: t, epochs: map[int32]int64{}, topics: map[uuid.UUID][]int32{}, acls: map[uuid.UUID]bool{}}
		log := &logBuilder{epoch: 3}
		l := newTestLoader()
		replay := func(l *Loader, batch []byte) {
			if err := l.Replay(batch); err != nil {
				t.Fatal(err)
			}
		}
		replay(l, log.batch(version(1262), clusterID("x"), feature("eligible.leader.replicas.version", 1)))
		for range rapid.IntRange(0, 60).Draw(t, "records") {
			if records := g.records(); records != nil {
				replay(l, log.batch(records...))
			}
		}
		replay(l, log.batch(feature("eligible.leader.replicas.version", int16(g.id(1)))))
		if g.yes() {
			replay(l, log.batch(version(33)))
		}

		file := snapshotOf(t, l.Image())
		again := newTestLoader()
		id := raft.SnapshotID{EndOffset: raft.Offset(log.next), Epoch: 3}
		if err := again.LoadSnapshot(bytes.NewReader(file), "f", id, 0); err != nil {
			t.Fatal(err)
		}
		again.image.featuresOffset = l.image.featuresOffset
		if got, want := contents(t, again.Image()), contents(t, l.Image()); got != want {
			t.Fatalf("image of the snapshot\n%s\nimage of the log\n%s", got, want)
		}

		// A clone and its origin don't see what the other does.
		clone := l.Image().Clone()
		seen := contents(t, clone)
		for range rapid.IntRange(0, 20).Draw(t, "more") {
			if records := g.records(); records != nil {
				replay(l, log.batch(records...))
			}
		}
		if seen != contents(t, clone) {
			t.Fatal("a change of the image shows in its clone")
		}
		changed := contents(t, l.Image())
		for _, r := range []record.Record{setting("z", "z"), feature("group.version", 1)} {
			if err := clone.Replay(r, 0); err != nil {
				t.Fatal(err)
			}
		}
		for topic := range clone.Clone().AllTopics() {
			if err := clone.removeTopic(topic.ID); err != nil {
				t.Fatal(err)
			}
		}
		if _, partitions := clone.Topics(); partitions+clone.Unbalanced()+tablesOf(clone).topics.loads.Len() != 0 {
			t.Fatalf("without topics there are %s", contents(t, clone))
		}
		if changed != contents(t, l.Image()) {
			t.Fatal("a change of the clone shows in the image")
		}
	})
}
