package controller

import (
	"flag"
	"fmt"
	"slices"
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/testing/tier"
)

var pairStride = flag.Int("pair-stride", 101, "run every nth pair of failures; 1 runs all")

// TestPairsOfFailures runs each pair of failures with and without early fencing. With it, no pair may lose more
// acknowledged records or have fewer leaders, neither while the dead hosts are away nor after their return.
func TestPairsOfFailures(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	var runs, fenced, worse int
	for i, p := range allPairs() {
		if i%*pairStride != 0 {
			continue
		}
		runs++
		early := p.run(t, true)
		if !early.fencedEarly { // both runs would be the same
			continue
		}
		fenced++
		late := p.run(t, false)
		if (early.lost && !late.lost) || (late.ledWhileAway && !early.ledWhileAway) || (late.ledAtEnd && !early.ledAtEnd) {
			worse++
			if worse <= 5 {
				t.Errorf("%+v:\nwith early fencing %+v\nwithout            %+v", p, early, late)
			}
		}
	}
	t.Logf("%d pairs, %d with an early fencing, %d worse", runs, fenced, worse)
	if fenced == 0 {
		t.Error("no broker was fenced early")
	}
}

// The host of broker 1 dies, and returns with a new disk. Broker 2 must stay the last ISR member.
func TestFailureAfterDeadHost(t *testing.T) {
	for _, o := range []outage{{replicas: 2}, {replicas: 2, elr: true}, {replicas: 3, maintenance: true}} {
		for _, kind := range []failureKind{processCrashes, sidecarRestarts} {
			o.minInSync, o.failures = 1, []failure{{hostDies, 1, firstFailure}, {kind, 2, firstFailure + 3000}}
			if got := o.run(t, true); got.lost || !got.ledWhileAway || !got.ledAtEnd {
				t.Errorf("%+v: %+v", o, got)
			}
		}
	}
}

// This is the worst case that docs/failover.md describes.
func TestThreeFailuresCanCostMore(t *testing.T) {
	p := outage{replicas: 3, minInSync: 2, failures: []failure{
		{sidecarRestarts, 1, firstFailure}, {hostDies, 2, firstFailure + 100}, {hostDies, 3, firstFailure + 100},
	}}
	early, late := p.run(t, true), p.run(t, false)
	if early.ledWhileAway || !early.lost || !late.ledWhileAway || late.lost {
		t.Errorf("with early fencing %+v, without %+v", early, late)
	}
}

type failureKind string

const (
	processCrashes  failureKind = "crash"          // it restarts with its records
	diskFails       failureKind = "failed disk"    // it crashes, and restarts without records
	hostDies        failureKind = "dead host"      // no evidence; it returns much later, with a new disk
	hostReboots     failureKind = "reboot"         // no evidence; it restarts without the records that were not synced
	sidecarRestarts failureKind = "false evidence" // the process runs on, but is cut off for a while
)

const (
	// The times are multiples of stepMillis.
	stepMillis      raft.Millis = 100
	heartbeatMillis raft.Millis = 2000
	cutOffMillis    raft.Millis = 1500
	restartMillis   raft.Millis = 4000
	firstFailure                = testTimeout + heartbeatMillis
	settleMillis                = 2*testTimeout + 2*heartbeatMillis // a failover renews the sessions
)

type failure struct {
	kind   failureKind
	broker int32
	at     raft.Millis
}

// outage is a partition on brokers 1 to replicas, and what happens to them.
type outage struct {
	replicas, minInSync int
	maintenance         bool // the last replica is stopped before the failures
	elr, unclean        bool
	failures            []failure
	failover            raft.Millis // when another controller becomes active; 0: never
}

func allPairs() (all []outage) {
	var clusters []outage
	for _, shape := range []outage{{replicas: 1}, {replicas: 2}, {replicas: 3}, {replicas: 3, maintenance: true}} {
		for shape.minInSync = 1; shape.minInSync <= shape.replicas; shape.minInSync++ {
			for bits := range 4 {
				shape.elr, shape.unclean = bits&1 != 0, bits&2 != 0
				clusters = append(clusters, shape)
			}
		}
	}
	for _, o := range clusters {
		var failures []failure
		for id := range int32(o.running()) {
			for _, kind := range []failureKind{processCrashes, diskFails, hostDies, hostReboots, sidecarRestarts} {
				failures = append(failures, failure{kind, id + 1, firstFailure})
			}
		}
		for _, first := range failures {
			for _, second := range failures {
				for _, gap := range []raft.Millis{0, 100, 1000, 3000, 6000, 9500, 15_000} {
					second.at = first.at + gap
					// A failover comes while a suspect waits, just after the decision, or after both failures.
					for _, o.failover = range []raft.Millis{0, first.at, first.at + stepMillis, second.at + 1000} {
						o.failures = []failure{first, second}
						all = append(all, o)
					}
				}
			}
		}
	}
	return all
}

func (o outage) running() int {
	if o.maintenance {
		return o.replicas - 1
	}
	return o.replicas
}

type outcome struct {
	fencedEarly            bool
	lost                   bool // a leader lacked an acknowledged record
	ledWhileAway, ledAtEnd bool // by a broker that runs
}

// modelBroker is a Kafka broker with one replica.
type modelBroker struct {
	id          int32
	incarnation byte
	epoch       int64       // -1: the process has not registered
	silentUntil raft.Millis // it is down or cut off
	fetchOffset raft.Offset // in the metadata log
	records     int         // it has so many of the acknowledged ones
}

// outageRun is the real controller with model brokers, and a producer with acks=all.
type outageRun struct {
	*world
	outage
	outcome
	early        bool
	topic        uuid.UUID
	brokers      []*modelBroker
	acknowledged int
}

func (o outage) run(t *testing.T, early bool) outcome {
	r := newOutageRun(t, o, early)
	r.runUntil(o.failures[len(o.failures)-1].at + settleMillis)
	r.ledWhileAway = r.leader() != nil
	for _, b := range r.brokers {
		b.silentUntil = 0
	}
	r.runUntil(r.now + 3*heartbeatMillis)
	r.ledAtEnd = r.leader() != nil
	return r.outcome
}

func newOutageRun(t *testing.T, o outage, early bool) *outageRun {
	levels := withoutELR
	if o.elr {
		levels = withELR
	}
	r := &outageRun{world: newWorld(t, levels...), outage: o, early: early}
	var ids []int32
	for id := range int32(o.replicas) {
		b := &modelBroker{id: id + 1, epoch: -1}
		r.brokers, ids = append(r.brokers, b), append(ids, b.id)
		r.contact(b)
	}
	topic := topicOf(ids...)
	r.topic = topic[0].(*record.Topic).TopicID
	r.append(append(topic,
		configOf(config.OfTopic, "t1", minInSyncReplicas, fmt.Sprint(o.minInSync)),
		configOf(config.OfTopic, "t1", "unclean.leader.election.enable", fmt.Sprint(o.unclean))))
	r.produce()
	if b := r.brokers[o.replicas-1]; o.maintenance {
		r.beat(&kmsg.BrokerHeartbeatRequest{BrokerID: b.id, BrokerEpoch: b.epoch, WantShutdown: true})
		b.stop(never)
	}
	return r
}

func (r *outageRun) runUntil(end raft.Millis) {
	for r.now < end {
		r.pass(stepMillis)
		r.decideOnSuspect()
		for _, f := range r.failures {
			if f.at == r.now {
				r.fail(f)
			}
		}
		if r.now == r.failover {
			r.c = New(r.c.cfg, r.c.Image().Clone(), r.now, false)
		}
		for _, b := range r.brokers {
			if r.now < b.silentUntil {
				continue
			}
			b.fetchOffset = r.end
			if phase := raft.Millis(b.id) * 6 * stepMillis; r.now%heartbeatMillis == phase {
				r.contact(b)
			}
		}
		r.replicate()
		r.produce()
	}
}

// stop ends the process. The next one starts at a time.
func (b *modelBroker) stop(until raft.Millis) {
	b.incarnation, b.epoch, b.silentUntil = b.incarnation+1, -1, max(b.silentUntil, until)
}

func (r *outageRun) fail(f failure) {
	b := r.brokers[f.broker-1]
	evidence := r.serves(b) && f.kind != hostDies && f.kind != hostReboots
	crash := Crash{b.id, b.epoch}
	switch f.kind {
	case processCrashes:
		b.stop(r.now + restartMillis)
	case diskFails, hostReboots:
		b.stop(r.now + restartMillis)
		b.records = 0
	case hostDies:
		b.stop(never)
		b.records = 0
	case sidecarRestarts:
		b.silentUntil = max(b.silentUntil, r.now+cutOffMillis)
	}
	if evidence && r.early {
		r.appended(r.c.Suspect(r.now, r.end, crash))
	}
}

// decideOnSuspect assumes the worst about dead hosts: their last Fetch counts, whenever it was sent.
func (r *outageRun) decideOnSuspect() {
	if at, ok := r.c.SuspectDeadline(); !ok || at > r.now {
		return
	}
	fetched := map[int32]raft.Offset{}
	for _, b := range r.brokers {
		if b.epoch >= 0 || r.now < b.silentUntil {
			fetched[b.id] = b.fetchOffset
		}
	}
	d := r.c.FenceSuspect(r.now, r.end, fetched)
	r.appended(d)
	r.fencedEarly = r.fencedEarly || d.Len() > 0
}

// contact registers a broker if necessary, and sends its heartbeat.
func (r *outageRun) contact(b *modelBroker) {
	if b.epoch < 0 {
		q := registration(b.id, b.incarnation)
		q.Features = append(q.Features,
			kmsg.BrokerRegistrationRequestFeature{Name: metadata.EligibleReplicasFeature, MaxSupportedVersion: 1})
		b.epoch = r.handle(q).(*kmsg.BrokerRegistrationResponse).BrokerEpoch
	}
	if b.epoch >= 0 {
		r.beat(heartbeat(b.id, b.epoch))
	}
}

func (r *outageRun) serves(b *modelBroker) bool { return b.epoch >= 0 && r.now >= b.silentUntil }

func (r *outageRun) partition() metadata.Partition {
	p, _ := r.c.Image().Partition(r.topic, 0)
	return p
}

// leader returns the leader if it serves, or nil.
func (r *outageRun) leader() *modelBroker {
	if id := r.partition().Leader; id != noLeader && r.serves(r.brokers[id-1]) {
		return r.brokers[id-1]
	}
	return nil
}

// replicate gives the followers the leader's log, and adds them to the ISR. No follower is away for as long as
// replica.lag.time.max.ms without being fenced, so the leader removes none.
func (r *outageRun) replicate() {
	leader, p := r.leader(), r.partition()
	if leader == nil {
		return
	}
	r.lost = r.lost || leader.records < r.acknowledged
	isr := p.ISR.IDs()
	for _, b := range r.brokers {
		if r.serves(b) && !p.Recovering {
			b.records = leader.records
			if !p.ISR.Contains(b.id) && !r.c.Image().Broker(b.id).Fenced {
				isr = append(isr, b.id)
			}
		}
	}
	if p.Recovering || len(isr) > p.ISR.Len() {
		change := kmsg.AlterPartitionRequestTopicPartition{LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.Epoch, NewISR: isr}
		r.handle(&kmsg.AlterPartitionRequest{BrokerID: leader.id, BrokerEpoch: leader.epoch,
			Topics: []kmsg.AlterPartitionRequestTopic{
				{TopicID: r.topic, Partitions: []kmsg.AlterPartitionRequestTopicPartition{change}},
			},
		})
	}
}

// produce writes a record if the whole ISR can take it.
func (r *outageRun) produce() {
	isr := r.partition().ISR.IDs()
	if r.leader() == nil || len(isr) < r.minInSync ||
		slices.ContainsFunc(isr, func(id int32) bool { return !r.serves(r.brokers[id-1]) }) {
		return
	}
	r.acknowledged++
	for _, id := range isr {
		r.brokers[id-1].records++
	}
}

// TestFailoverInFencing ends the leadership after each record of a fencing. New leaders come first, so the next
// controller finds the broker unfenced, and in some ISRs. If the broker is dead, its session must finish the work.
func TestFailoverInFencing(t *testing.T) {
	for _, levels := range [][]record.Record{withoutELR, withELR} {
		start := manyPartitions(t, 3, 2, 3, levels...)
		start.append(topicOf(1))
		start.append(topicOf(2, 1))
		whole := start.c.draft(start.end)
		whole.fence(1)
		for n := range whole.Len() {
			for _, alive := range []bool{false, true} {
				w := &world{t: t, c: New(start.c.cfg, start.c.Image().Clone(), 0, false), end: start.end}
				w.append(recordsOf(whole)[:n])
				w.c = New(w.c.cfg, w.c.Image().Clone(), 0, false)
				for w.now <= testTimeout+heartbeatMillis {
					for _, b := range w.c.Image().Brokers() {
						if b.ID != 1 || alive {
							w.beat(heartbeat(b.ID, b.Epoch))
						}
					}
					w.pass(heartbeatMillis)
				}
				checkAfterFailover(t, fmt.Sprintf("%d records, alive %t", n, alive), w.c.Image(), whole.image, alive)
			}
		}
	}
}

// checkAfterFailover compares an image with that of the whole fencing of broker 1.
func checkAfterFailover(t *testing.T, name string, image, whole *metadata.Image, alive bool) {
	if image.Broker(1).Fenced == alive {
		t.Errorf("%s: fenced is %t", name, alive)
	}
	for topic, p := range image.AllPartitions() {
		want, _ := whole.Partition(topic, p.ID)
		same := p.Leader == want.Leader && p.ISR == want.ISR && p.ELR == want.ELR
		if (alive && (p.Leader == noLeader || p.Recovering)) || (!alive && !same) {
			t.Errorf("%s: partition %d of %v has leader %d, ISR %v and ELR %v",
				name, p.ID, topic, p.Leader, p.ISR.IDs(), p.ELR.IDs())
		}
	}
}
