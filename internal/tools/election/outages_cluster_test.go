package election

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/google/uuid"

	"kstorage/internal/base/evidence"
	"kstorage/internal/kraft/metadata"
)

// This file has the cluster of one outage: the logs on its disks, and what a client sees of it.

// records is a set of acknowledged records. Each bit stands for a range of them.
type records uint8

const (
	emptyLog      records = 0b0000
	shortLog      records = 0b0001
	wholeLog      records = 0b0011
	divergedShort records = 0b0101 // an unclean election has passed over these two
	divergedLong  records = 0b1101
	allRecords    records = 0b1111
)

var (
	allLogs    = []records{emptyLog, shortLog, divergedShort, divergedLong, wholeLog} // the best one comes last
	linearLogs = []records{emptyLog, shortLog, wholeLog}
	logEnds    = map[records]Log{
		emptyLog:      {LastEpoch: NoEpoch},
		shortLog:      {EndOffset: 60, LastEpoch: 0},
		divergedShort: {EndOffset: 80, LastEpoch: 0},
		divergedLong:  {EndOffset: 150, LastEpoch: 0},
		wholeLog:      {EndOffset: 100, LastEpoch: 2},
	}
)

func (r records) isBetterThan(other records) bool {
	return slices.Index(allLogs, r) > slices.Index(allLogs, other)
}

// logs has the log of one partition on each broker.
type logs [3]records

func (l logs) on(brokers ...int32) (all records) {
	for _, broker := range brokers {
		all |= l[broker]
	}
	return all
}

// keptBy returns the records that are left under a leader, or without one.
func (l logs) keptBy(leader int32) records {
	if leader == metadata.NoLeader {
		return l.on(allBrokers...)
	}
	return l[leader]
}

// topics has the topic of each partition.
var topics = [2]string{"orders", "events"}

// outage is the Cluster of one case.
type outage struct {
	states states
	logs   [2]logs
	lost   string // the list of --lost-disks

	leaderEpochs [2]int32 // rise only when a partition goes offline, because a plan reads no others

	hidesSetting   bool    // the client cannot read UncleanKey
	isCombined     bool    // each node is a voter too
	onlyController [3]bool // the operator has stopped only the broker role there
}

func (o outage) String() string {
	return fmt.Sprintf("%v, logs %04b, --lost-disks %q, setting hidden %t, combined %t, only controllers %v",
		o.states.all(), o.logs, o.lost, o.hidesSetting, o.isCombined, o.onlyController)
}

// in returns the outage in other states. The running replicas truncate their logs to that of their leader. None
// catches up, because that could only save records.
func (o outage) in(next states) outage {
	before := o.states
	o.states = next
	for i, s := range next.all() {
		if s.isOffline() && !before[i].isOffline() {
			o.leaderEpochs[i]++
		}
		for broker, phase := range s.phases {
			if phase == serving && !s.isOffline() {
				o.logs[i][broker] &= o.logs[i][s.Leader]
			}
			o.onlyController[broker] = o.onlyController[broker] && phase.isDown()
		}
	}
	return o
}

// withReadLogs returns the outage without the logs that the client does not read.
func (o outage) withReadLogs() outage {
	for i, s := range o.states.all() {
		for broker, phase := range s.phases {
			if phase != serving || !s.isOffline() {
				o.logs[i][broker] = emptyLog
			}
		}
	}
	return o
}

func (o outage) fetches(broker int32) bool {
	return !o.states.phaseOf(broker).isDown() || o.onlyController[broker]
}

func (o outage) nodesUp() []int32 {
	return slices.DeleteFunc(slices.Clone(allBrokers), func(broker int32) bool { return !o.fetches(broker) })
}

func (o outage) hasQuorum() bool { return !o.isCombined || len(o.nodesUp()) >= 2 }

// partition returns what a client sees.
func (o outage) partition(i int, wantsEpochs bool) Partition {
	s := o.states[i]
	p := Partition{Topic: topics[i], Leader: s.Leader, ISR: s.ISR, ELR: s.ELR, LastKnownELR: s.LastKnownELR}
	p.TopicID = uuid.UUID{1, byte(i)}
	p.LeaderEpoch = o.leaderEpochs[i]
	p.WantsEpochs = wantsEpochs
	if !o.hidesSetting {
		p.AllowsUnclean = evidence.Is(s.isUnclean)
	}
	for _, broker := range s.Replicas.IDs() {
		r := Replica{Broker: broker, Running: s.phases[broker] == serving}
		if r.Running {
			r.Log = evidence.Of(logEnds[o.logs[i][broker]])
		} else {
			r.Fetches = o.fetches(broker)
			r.IsController = o.isCombined
		}
		p.Replicas = append(p.Replicas, r)
	}
	for i, r := range p.Replicas {
		if log, isRead := r.Log.Get(); isRead && !p.NeedsEpoch(r) {
			log.LastEpoch = NoEpoch
			p.Replicas[i].Log = evidence.Of(log)
		}
	}
	best, older := p.OlderLogs()
	for _, r := range older {
		r.IsPrefix = evidence.Is(o.logs[i][r.Broker]&^o.logs[i][best] == 0)
	}
	return p
}

var errNoQuorum = errors.New("no quorum")

func (o *outage) Survey(context.Context, Lost) (*Outage, error) {
	if !o.hasQuorum() {
		return nil, errNoQuorum
	}
	online := map[Key]metadata.Brokers{}
	found := &Outage{
		Online:   maps.All(online),
		Down:     without(allBrokers, o.nodesUp()),
		Starting: common(o.nodesUp(), o.states.brokersThat(func(p phase) bool { return p != serving })),
		Unclean:  map[string]Unclean{},
	}
	if o.isCombined {
		found.Voters = len(allBrokers)
		found.VotersUp = o.nodesUp()
	}
	for i, s := range o.states.all() {
		p := o.partition(i, false)
		found.Unclean[p.Topic] = Unclean{Allowed: p.AllowsUnclean}
		if s.isOffline() {
			found.Partitions = append(found.Partitions, p)
		} else {
			online[p.Key()] = s.ISR
		}
	}
	return found, nil
}

func indexOf(topic string) int { return slices.Index(topics[:], topic) }

func (o *outage) Look(_ context.Context, keys []Key) (map[Key]Partition, error) {
	return o.partitions(keys, false), nil
}

func (o *outage) LookAtEpochs(_ context.Context, keys []Key) (map[Key]Partition, error) {
	return o.partitions(keys, true), nil
}

func (o outage) partitions(keys []Key, wantsEpochs bool) map[Key]Partition {
	found := map[Key]Partition{}
	for _, key := range keys {
		found[key] = o.partition(indexOf(key.Topic), wantsEpochs)
	}
	return found
}

func (o *outage) LookAtLogs(ctx context.Context, keys []Key) (map[Key]Partition, error) {
	return o.Look(ctx, keys)
}

func (o *outage) Reorder(_ context.Context, assignments []Assignment) (Refusals, error) {
	for _, a := range assignments {
		o.states = o.states.afterIn(indexOf(a.Topic), event{kind: reorderReplicas, order: metadata.BrokersOf(a.Replicas...)})
	}
	return nil, nil
}

func (o *outage) Elect(_ context.Context, keys []Key) (Refusals, error) {
	for _, key := range keys {
		o.states = o.states.afterIn(indexOf(key.Topic), event{kind: electUnclean})
	}
	return nil, nil
}
