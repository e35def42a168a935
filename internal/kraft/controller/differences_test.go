package controller

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/config"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/testing/oracle/javarandom"
)

// The worst cases of the differences from Kafka that COMPAT.md lists.

// newEligibleWorld returns a world with eligible leader replicas, three brokers, and a partition on all of them whose
// min.insync.replicas is 2.
func newEligibleWorld(t testing.TB) (w *world, topic uuid.UUID) {
	w = newWorld(t, withELR...)
	w.c.cfg.RandomIndex, w.c.cfg.Random = javarandom.New(1), &counter{}
	for id := int32(1); id <= 3; id++ {
		w.boot(id, 1)
	}
	records := topicOf(1, 2, 3)
	w.append(append(records, configOf(config.OfTopic, "t1", minInSyncReplicas, "2")))
	return w, records[0].(*record.Topic).TopicID
}

// boot registers a broker as after a crash, and unfences it.
func (w *world) boot(id int32, incarnation byte) {
	w.t.Helper()
	q := registration(id, incarnation)
	q.Features = append(q.Features,
		kmsg.BrokerRegistrationRequestFeature{Name: metadata.EligibleReplicasFeature, MaxSupportedVersion: 1})
	if code := errorcode.Of(w.handle(q)); code != 0 {
		w.t.Fatalf("broker %d is refused: %s", id, errorcode.Name(code))
	}
	w.setFenced(false, id)
}

func (w *world) setFenced(fenced bool, ids ...int32) {
	for _, id := range ids {
		q := heartbeat(id, w.c.Image().Broker(id).Epoch)
		q.WantFence = fenced
		w.beat(q)
	}
}

// requestShutdown sends the heartbeat of a controlled shutdown, and reports whether the broker may go.
func (w *world) requestShutdown(id int32) bool {
	q := heartbeat(id, w.c.Image().Broker(id).Epoch)
	q.WantShutdown = true
	return w.beat(q).ShouldShutdown
}

func (w *world) failOver() { w.c = New(w.c.cfg, w.c.Image().Clone(), w.now, false) }

func setMinInSync(kind int8, resource, value string) kmsg.Request {
	return &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceType(kind), ResourceName: resource,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: minInSyncReplicas, Value: &value}},
	}}}
}

// TestReplacedRightAfterShutdown: a process with an empty disk takes the id while the old process still runs.
func TestReplacedRightAfterShutdown(t *testing.T) {
	w, topic := newEligibleWorld(t)
	w.setFenced(true, 3, 2)
	old := heartbeat(1, w.c.Image().Broker(1).Epoch)
	if w.requestShutdown(1) || !w.requestShutdown(1) {
		t.Fatal("the shutdown must take two heartbeats")
	}
	w.boot(1, 2)
	if r := w.beat(old); r.ErrorCode != kerr.StaleBrokerEpoch.Code {
		t.Errorf("the old process gets %+v", r)
	}
	w.setFenced(false, 2)
	if w.partition(topic).Leader != 2 {
		t.Errorf("broker %d leads, not the one with all records", w.partition(topic).Leader)
	}
}

// TestNewReplicasAfterFailoverDuringShutdown: Kafka's new controller still counts on the broker, so a topic that needs
// it is created. But it must not be the only replica.
func TestNewReplicasAfterFailoverDuringShutdown(t *testing.T) {
	w, _ := newEligibleWorld(t)
	w.requestShutdown(1)
	if r := w.createTopics(newTopic("all", 1, 3)); r[0].ErrorCode != kerr.InvalidReplicationFactor.Code {
		t.Errorf("before the failover: %+v", r[0])
	}
	w.failOver()
	for _, r := range w.createTopics(newTopic("all", 6, 3), newTopic("single", 6, 1)) {
		if r.ErrorCode != 0 {
			t.Fatalf("%s: %s", r.Topic, refusal(r.ErrorCode, r.ErrorMessage))
		}
		for p := range w.c.Image().Partitions(r.TopicID) {
			if p.ISR.Contains(1) || !p.PreferredLeads() {
				t.Errorf("%s: replicas %v, ISR %v", r.Topic, p.Replicas.IDs(), p.ISR.IDs())
			}
		}
	}
}

func TestSecondRegistrationCountsAfterFailover(t *testing.T) {
	w := newWorld(t, withoutELR...)
	epoch, _ := w.register(1, 1)
	w.register(1, 1)
	w.failOver()
	q := heartbeat(1, epoch)
	q.CurrentMetadataOffset = epoch
	if !w.beat(q).IsFenced {
		t.Error("unfenced before it has read the second registration")
	}
	q.CurrentMetadataOffset++
	if w.beat(q).IsFenced {
		t.Error("still fenced")
	}
}

// TestLostDirectoryAtFailover: the log may keep only the first record of a decision.
func TestLostDirectoryAtFailover(t *testing.T) {
	w, topic := newEligibleWorld(t)
	d, _ := w.c.Handle(w.now, w.end, &kmsg.AssignReplicasToDirsRequest{
		BrokerID: 1, BrokerEpoch: w.c.Image().Broker(1).Epoch,
		Directories: []kmsg.AssignReplicasToDirsRequestDirectory{{
			ID: metadata.LostDirectory, Topics: []kmsg.AssignReplicasToDirsRequestDirectoryTopic{{
				TopicID: topic, Partitions: make([]kmsg.AssignReplicasToDirsRequestDirectoryTopicPartition, 1),
			}},
		}},
	})
	w.append(recordsOf(d)[:1])
	if p := w.partition(topic); p.Leader != 2 || p.ISR.Contains(1) || p.Directory(1) != metadata.LostDirectory {
		t.Errorf("leader %d, ISR %v, directory %v", p.Leader, p.ISR.IDs(), p.Directory(1))
	}
}

// TestOutdatedEligibleReplica: while the feature is off, a lower min.insync.replicas clears no eligible replicas. The
// leader then commits records alone.
func TestOutdatedEligibleReplica(t *testing.T) {
	w, topic := newEligibleWorld(t)
	w.setFenced(true, 3, 2)
	w.append([]record.Record{feature(metadata.EligibleReplicasFeature, 0)})
	w.handle(setMinInSync(config.OfTopic, "t1", "1"))
	w.append([]record.Record{feature(metadata.EligibleReplicasFeature, 1)})
	w.setFenced(false, 2)
	w.setFenced(true, 1)
	if p := w.partition(topic); p.Leader != noLeader || p.ELR != metadata.BrokersOf(1) {
		t.Errorf("leader %d, ELR %v", p.Leader, p.ELR.IDs())
	}
}

// TestCrashWhileEligibleReplicasAreOff: a replica that was left eligible may lose records later.
func TestCrashWhileEligibleReplicasAreOff(t *testing.T) {
	w, topic := newEligibleWorld(t)
	w.setFenced(true, 3, 2, 1)
	w.append([]record.Record{feature(metadata.EligibleReplicasFeature, 0)})
	w.failOver()
	w.boot(1, 2)
	w.setFenced(false, 2)
	if w.partition(topic).Leader != 2 {
		t.Errorf("broker %d leads, not the one with all records", w.partition(topic).Leader)
	}
}

// TestLastEligibleReplicaCrashesWhileOff: without the feature, no last known leader is elected. So the last eligible
// replica must lead when it returns, as in Kafka.
func TestLastEligibleReplicaCrashesWhileOff(t *testing.T) {
	w, topic := newEligibleWorld(t)
	w.setFenced(true, 3, 2, 1)
	w.append([]record.Record{feature(metadata.EligibleReplicasFeature, 0)})
	w.failOver()
	w.boot(2, 2)
	w.boot(1, 2)
	if w.partition(topic).Leader != 1 {
		t.Errorf("broker %d leads after a power failure", w.partition(topic).Leader)
	}
}

// TestRemovedLastKnownLeader: Kafka can leave a last known leader that a reassignment has removed. Its controller then
// fails at the next election, such as that of a registration.
func TestRemovedLastKnownLeader(t *testing.T) {
	w, topic := newEligibleWorld(t)
	w.boot(4, 1)
	w.setFenced(true, 3, 2, 1)
	p, d := w.partition(topic), w.c.draft(w.end)
	p.ELR, p.LastKnownELR = metadata.BrokersOf(1), metadata.BrokersOf(4)
	d.addPartition(topic, p)
	w.appended(d)
	w.failOver()
	w.boot(1, 2)
	if w.partition(topic).Leader != noLeader {
		t.Errorf("broker %d leads", w.partition(topic).Leader)
	}
	w.handle(&kmsg.ElectLeadersRequest{ElectionType: 1})
	if w.partition(topic).Leader != 1 {
		t.Errorf("broker %d leads after an unclean election", w.partition(topic).Leader)
	}
}

// TestRemovedReplicaIsNotEligible: in Kafka, broker 2 stays in the ELR, and wins a clean election with an empty log.
// It is an adding replica of a cancelled reassignment. Broker 3 stays out of sync, or the ELR would be cleared anyway.
func TestRemovedReplicaIsNotEligible(t *testing.T) {
	w, topic := newEligibleWorld(t)
	growing := topicOf(1, 3, 2, 4)[1].(*record.Partition)
	growing.ISR, growing.AddingReplicas = []int32{1, 3, 2}, []int32{2, 4}
	w.append([]record.Record{growing})
	move := func(replicas ...int32) {
		if code, text := w.reassign("t1", 0, replicas, true); code != 0 {
			t.Fatalf("to %v: error %d, %q", replicas, code, text)
		}
	}
	w.setFenced(true, 3, 2)
	if p := w.partition(topic); p.ELR != metadata.BrokersOf(2) {
		t.Fatalf("before the cancellation: ELR %v", p.ELR.IDs())
	}
	move()
	if p := w.partition(topic); p.Replicas != metadata.BrokersOf(1, 3) || p.ELR.Len() > 0 {
		t.Fatalf("replicas %v, ELR %v", p.Replicas.IDs(), p.ELR.IDs())
	}
	w.setFenced(false, 2)
	move(1, 3, 2)
	w.setFenced(true, 1)
	if p := w.partition(topic); p.Leader != noLeader {
		t.Errorf("broker %d leads", p.Leader)
	}
}

// TestRemovedReplicaFromKafka: a Kafka controller has removed broker 4 from the replicas, but still trusts it.
func TestRemovedReplicaFromKafka(t *testing.T) {
	of := metadata.BrokersOf
	for _, c := range []struct {
		name      string
		elr, last metadata.Brokers
		target    []int32
		wantELR   metadata.Brokers
		leader    int32
	}{
		{"a reordering does not elect the last known leader", of(4), of(1), []int32{2, 1, 3}, of(4), noLeader},
		{"the eligible replica is added again", of(3, 4), of(3), []int32{4, 1, 2, 3}, of(3), noLeader},
		{"it was the last candidate", of(4), of(1), []int32{4, 1, 2, 3}, of(), 1},
		{"the last known leader is added again", of(), of(4), []int32{4, 1, 2, 3}, of(), noLeader},
	} {
		w, topic := newEligibleWorld(t)
		w.boot(4, 1)
		w.setFenced(true, 4, 3, 2, 1)
		p := w.partition(topic)
		p.ELR = c.elr
		p.LastKnownELR = c.last
		d := w.c.draft(w.end)
		d.addPartition(topic, p)
		w.appended(d)
		w.failOver()
		w.setFenced(false, 1, 2)
		w.move(c.target...)
		w.setFenced(false, 4)
		if p := w.partition(topic); p.Leader != c.leader || p.ELR != c.wantELR {
			t.Errorf("%s: leader %d, ELR %v", c.name, p.Leader, p.ELR.IDs())
		}
	}
}

// TestMinInSyncOfOfflinePartition follows the advice of docs/troubleshooting.md.
func TestMinInSyncOfOfflinePartition(t *testing.T) {
	const set = "INFO Configuration set"
	for kind, resource := range map[int8]string{config.OfTopic: "t1", config.OfServer: ""} {
		w, topic := newEligibleWorld(t)
		w.append(topicOf(3, 2))
		w.requireEvents(setMinInSync(kind, resource, "3"), set)
		w.handle(setMinInSync(kind, resource, "2"))
		w.setFenced(true, 1, 2, 3)
		count := map[int8]string{config.OfTopic: "1", config.OfServer: "2"}[kind]
		w.requireEvents(setMinInSync(kind, resource, "1"), set,
			"WARN Offline partitions lost their eligible leader replicas and need an unclean election [partitions="+count+
				" first=t1-0 eligible=[2 3] ")

		w.setFenced(false, 1, 2, 3)
		w.move(3, 1, 2)
		w.handle(&kmsg.ElectLeadersRequest{ElectionType: 1})
		if p := w.partition(topic); p.Leader != 3 {
			t.Errorf("broker %d leads", p.Leader)
		}
	}
}

// TestGrowthDuringReassignment: the first partition has its old and its new replicas for a while.
func TestGrowthDuringReassignment(t *testing.T) {
	w, topic := newMovingWorld(t, 1, 2, 3)
	w.c.cfg.RandomIndex = javarandom.New(1)
	grow := func(count int32) {
		w.handle(&kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "t1", Count: count}}})
	}
	grow(2)
	w.move(4, 5, 6)
	grow(3)
	if p, _ := w.c.Image().Partition(topic, 2); p.Replicas.Len() != 3 {
		t.Errorf("the new partition has the replicas %v", p.Replicas.IDs())
	}
}

// large is more partitions or topics than Kafka takes in one request.
const large = maxItems + 2

// newLargeWorld returns a world with the brokers 1 to 3, and a topic t1 with a large number of equal partitions.
func newLargeWorld(t testing.TB, replicas ...int32) *world {
	w, topic := newTopicsWorld(t), topicOf(1)[0]
	w.append([]record.Record{topic})
	d := w.c.draft(w.end)
	d.addPartitions(topic.(*record.Topic).TopicID, 0, slices.Repeat([][]int32{replicas}, large))
	w.appended(d)
	return w
}

// handleAcrossFailover lets the log keep half of the records of a large request. It returns the response to the
// client's retry, which must write the other half.
func (w *world) handleAcrossFailover(q kmsg.Request) kmsg.Response {
	w.t.Helper()
	d, _ := w.c.Handle(w.now, w.end, q)
	if d.Len() != large || d.Atomic {
		w.t.Fatalf("the request has %d records, atomic: %v", d.Len(), d.Atomic)
	}
	w.append(recordsOf(d)[:large/2])
	w.failOver()
	d, response := w.c.Handle(w.now, w.end, q)
	if d.Len() != large/2 {
		w.t.Fatalf("the retry has %d records", d.Len())
	}
	w.appended(d)
	return response
}

func TestLargeReassignmentAtFailover(t *testing.T) {
	w := newLargeWorld(t, 1)
	request := func(replicas ...int32) kmsg.Request {
		list := make([]kmsg.AlterPartitionAssignmentsRequestTopicPartition, large)
		for i := range list {
			list[i].Partition, list[i].Replicas = int32(i), replicas
		}
		return &kmsg.AlterPartitionAssignmentsRequest{
			Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: "t1", Partitions: list}},
		}
	}
	w.handleAcrossFailover(request(2))
	w.handle(request())
	if image := w.c.Image(); image.Replicas(1) != large || image.Replicas(2) != 0 {
		t.Errorf("after the cancellation, the brokers have %d and %d replicas", image.Replicas(1), image.Replicas(2))
	}
}

// TestLargeElectionAtFailover: the retry elects no partition twice, which after an unclean election could cost records.
func TestLargeElectionAtFailover(t *testing.T) {
	for kind, how := range electionTypes {
		w := newLargeWorld(t, 1, 2)
		d := w.c.draft(w.end)
		for topic, old := range w.c.Image().AllPartitions() {
			p := *old
			p.Leader = 2
			if how == unclean {
				p.Leader, p.Epoch, p.ISR = noLeader, 1, metadata.BrokersOf(2)
			}
			d.addPartition(topic, p)
		}
		w.appended(d)
		w.setFenced(how == unclean, 2)
		r := w.handleAcrossFailover(&kmsg.ElectLeadersRequest{ElectionType: kind}).(*kmsg.ElectLeadersResponse)
		if results := len(r.Topics[0].Partitions); results != large/2 || w.c.Image().Leads(1) != large {
			t.Errorf("type %d: %d results, and broker 1 leads %d partitions", kind, results, w.c.Image().Leads(1))
		}
	}
}

// TestLargeDeletionAtFailover: a topic goes together with its partitions and configurations, or stays whole.
func TestLargeDeletionAtFailover(t *testing.T) {
	w, q := newTopicsWorld(t), &kmsg.DeleteTopicsRequest{Version: 6}
	var records []record.Record
	for i := range large {
		name, id, topic := fmt.Sprint("t", i), uuid.UUID{1, byte(i >> 8), byte(i)}, topicOf(1)
		topic[0].(*record.Topic).Name = name
		topic[0].(*record.Topic).TopicID = id
		topic[1].(*record.Partition).TopicID = id
		records = append(records, topic[0], topic[1], configOf(config.OfTopic, name, minInSyncReplicas, "1"))
		q.Topics = append(q.Topics, kmsg.DeleteTopicsRequestTopic{TopicID: id})
	}
	w.append(records)
	for i, r := range w.handleAcrossFailover(q).(*kmsg.DeleteTopicsResponse).Topics {
		var want int16
		if i < large/2 {
			want = kerr.UnknownTopicID.Code
		}
		_, configured := w.c.Image().Config(config.OfTopic, fmt.Sprint("t", i), minInSyncReplicas)
		if r.ErrorCode != want || configured {
			t.Fatalf("topic %d: error %d, still configured: %v", i, r.ErrorCode, configured)
		}
	}
	if topics, partitions := w.c.Image().Topics(); topics+partitions > 0 {
		t.Errorf("%d topics and %d partitions are left", topics, partitions)
	}
}

// TestMutationQuotaAfterFailover: an election forgives a debt, but grants only one bucket.
func TestMutationQuotaAfterFailover(t *testing.T) {
	w := newTopicsWorld(t)
	quota := &record.ClientQuota{Entity: quotaEntity{"user": nil}.record(), Key: mutationRate}
	quota.Value = 2 // the bucket holds 22 tokens
	w.append([]record.Record{quota})
	create := func(name string) int16 {
		topics := []kmsg.CreateTopicsRequestTopic{newTopic(name, 23, 1)}
		return errorcode.Of(w.handle(&Mutation{Request: &kmsg.CreateTopicsRequest{Version: 7, Topics: topics}}))
	}
	create("a")
	w.failOver()
	if first, second := create("b"), create("c"); first != 0 || second != kerr.ThrottlingQuotaExceeded.Code {
		t.Errorf("errors %d and %d", first, second)
	}
}

// TestRepeatedUnregistration: a retry succeeds, and a Kafka controller finds ranges that allow the upgrade.
func TestRepeatedUnregistration(t *testing.T) {
	w := newWorld(t, feature(features.MetadataVersionName, 21), controllerOf(101, kafkaClaims(21)))
	w.c.cfg.Supported = features.Claims(false)
	w.c.SetQuorum(1, []int32{100})
	for range 2 {
		code := errorcode.Of(w.handle(&kmsg.UnregisterControllerRequest{ControllerID: 101}))
		left := w.c.Image().Controller(101)
		newest := features.RangeOf(left.Features, features.MetadataVersionName).Max
		if code != 0 || len(left.Endpoints) > 0 || newest != int16(features.LatestKafka) {
			t.Errorf("error %d, registration %+v", code, left)
		}
	}
}

// TestUnregisteredStaticVoter: only the removal from a dynamic quorum excuses a voter that has not registered.
func TestUnregisteredStaticVoter(t *testing.T) {
	w := newWorld(t, feature(features.MetadataVersionName, 21))
	w.c.cfg.Supported, w.c.cfg.StaticVoters = features.Claims(false), []int32{100, 101}
	w.c.SetQuorum(0, []int32{100})
	w.setVersion(25, upgrade, "controller 101 has not registered")
	w.c.SetQuorum(1, []int32{100, 101})
	w.setVersion(25, upgrade, "controller 101 has not registered")
	w.c.SetQuorum(1, []int32{100})
	w.setVersion(25, upgrade, "")
}

// TestFirstElectionsOfRestore: no replica has records, so none can lack any. Later elections count as usual.
func TestFirstElectionsOfRestore(t *testing.T) {
	for _, levels := range [][]record.Record{withELR, withoutELR} {
		for _, first := range []int32{1, 2} { // 2 is elected only on request
			records := topicOf(1, 2)
			topic := records[0].(*record.Topic).TopicID
			w := newWorld(t, slices.Concat(levels, records)...)
			w.c = New(w.c.cfg, w.c.Image().ForNewCluster(""), w.now, false)
			w.boot(first, 1)
			w.handle(&kmsg.ElectLeadersRequest{ElectionType: 1})
			if p := w.partition(topic); p.Leader != first || p.Recovering {
				t.Errorf("%s: broker %d leads, recovering: %v", short(levels), p.Leader, p.Recovering)
			}
			w.setFenced(true, first)
			w.boot(3-first, 1)
			if d, _ := w.c.Handle(w.now, w.end, &kmsg.ElectLeadersRequest{ElectionType: 1}); d.Counts().UncleanElections != 1 {
				t.Errorf("%s: the second election counts as %+v", short(levels), d.Counts())
			}
		}
	}
}
