package election

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"kstorage/internal/kraft/metadata"
)

// Action is what an offline partition needs next.
type Action string

// The actions.
const (
	Elect       Action = "elect"       // an unclean election chooses the best log
	Reorder     Action = "reorder"     // the same, after a reordering has moved the best log to the front
	Later       Action = "later"       // one of those two, but the Files cannot take more partitions
	StartBroker Action = "startBroker" // a replica that is down may have the best log
	StopBroker  Action = "stopBroker"  // Kafka trusts a running replica, although another one has a better log
	StopEarlier Action = "stopEarlier" // running replicas come before the best log, and the order cannot change
	RepairDisk  Action = "repairDisk"  // a replica on a failed disk may have the best log
	ReadLogs    Action = "readLogs"    // the log of a running replica is unknown
	StartEmpty  Action = "startEmpty"  // all replicas are lost
)

// ReplicaState says what a plan knows about a replica.
type ReplicaState string

// The states of a replica.
const (
	Running      ReplicaState = "running"
	Unknown      ReplicaState = "unknown" // it runs, but its log could not be read
	Down         ReplicaState = "down"
	Failed       ReplicaState = "failed" // its broker runs, but its directory has failed
	DeclaredLost ReplicaState = "lost"
)

// ReplicaStatus is a replica in a Decision.
type ReplicaStatus struct {
	Broker int32        `json:"nodeId"`
	State  ReplicaState `json:"state"`
	Log    *Log         `json:"log,omitempty"`    // if it is Running
	Reason string       `json:"reason,omitempty"` // why it is Unknown
}

// Decision is the plan for one partition.
type Decision struct {
	Topic     string          `json:"topic"`
	Partition int32           `json:"partition"`
	Replicas  []ReplicaStatus `json:"replicas"` // in the order of the assignment
	Action    Action          `json:"action"`
	Leader    int32           `json:"leader"`  // the replica with the best log, or metadata.NoLeader if that is open
	Brokers   []int32         `json:"brokers"` // to start, to stop or to repair

	seen Partition // what the decision rests on
}

// Plan has a decision for each offline partition.
type Plan []Decision

// NewPlan compares the logs of offline partitions.
func NewPlan(partitions []Partition, lost Lost) Plan {
	plan := Plan{}
	for _, p := range partitions {
		plan = append(plan, decide(p, lost))
	}
	return plan
}

func decide(p Partition, lost Lost) Decision {
	d := Decision{Topic: p.Topic, Partition: p.ID, Leader: metadata.NoLeader, Brokers: []int32{}, seen: p}
	for _, r := range p.Replicas {
		d.Replicas = append(d.Replicas, statusOf(r, lost.has(r.Broker, p.Topic, p.ID)))
	}
	if len(d.brokersIn(Unknown)) > 0 {
		d.Action = ReadLogs
		return d
	}
	running := p.running()
	var best, winner Replica
	byOrder := true
	if len(running) > 0 {
		best = bestOf(running)
		winner, byOrder = p.winner(running)
	}
	winnerIsBest := compareReplicas(winner, best) == 0 && winner.InOfflineDirectory == best.InOfflineDirectory
	if winnerIsBest {
		best = winner
	}
	switch {
	case !winnerIsBest && !byOrder: // this comes first, because the controller may elect that replica by itself
		d.Action = StopBroker
		d.Brokers = []int32{winner.Broker}
	case len(d.brokersIn(Down)) > 0:
		d.Action = StartBroker
		d.Brokers = d.brokersIn(Down)
	case len(d.brokersIn(Failed)) > 0:
		d.Action = RepairDisk
		d.Brokers = d.brokersIn(Failed)
	case len(running) == 0:
		d.Action = StartEmpty
	case best.InOfflineDirectory:
		d.Action = ReadLogs
		at := slices.Index(d.assignment(), best.Broker)
		d.Replicas[at] = ReplicaStatus{Broker: best.Broker, State: Unknown, Reason: offlineDirectory}
	case p.FixedOrder && !winnerIsBest:
		d.Action = StopEarlier
		d.Brokers = brokersOf(running[:slices.Index(running, best)])
		slices.Sort(d.Brokers)
	case p.FixedOrder, !byOrder, p.Replicas[0] == best:
		d.Action = Elect
		d.Leader = best.Broker
	default: // also if only lost replicas come first, because their services may start them at any moment
		d.Action = Reorder
		d.Leader = best.Broker
	}
	return d
}

const offlineDirectory = "the controller has its replica in an offline log directory; restart the broker if that lasts"

func (d Decision) assignment() []int32 { return brokersOf(d.seen.Replicas) }

// bestFirst returns the assignment for the election. If the winner fails in the last moment, the next best log wins.
func (d Decision) bestFirst() []int32 {
	others := slices.DeleteFunc(d.seen.running(), func(r Replica) bool { return r.Broker == d.Leader })
	slices.SortStableFunc(others, func(a, b Replica) int { return compareReplicas(b, a) })
	return slices.Concat([]int32{d.Leader}, brokersOf(others), d.brokersIn(DeclaredLost))
}

// hasBestLog reports whether the log of a broker was read, and no other one is better.
func (d Decision) hasBestLog(broker int32) bool {
	running := d.seen.running()
	at := slices.Index(brokersOf(running), broker)
	return at >= 0 && compareReplicas(running[at], bestOf(running)) == 0
}

func (d Decision) logsDiffer() bool {
	return slices.ContainsFunc(d.brokersIn(Running), func(broker int32) bool { return !d.hasBestLog(broker) })
}

func statusOf(r Replica, isLost bool) ReplicaStatus {
	log, known := r.Log.Get()
	switch {
	case r.Running && known:
		return ReplicaStatus{Broker: r.Broker, State: Running, Log: &log}
	case r.Running:
		return ReplicaStatus{Broker: r.Broker, State: Unknown, Reason: r.Log.Reason()}
	case isLost:
		return ReplicaStatus{Broker: r.Broker, State: DeclaredLost}
	case r.Failed:
		return ReplicaStatus{Broker: r.Broker, State: Failed}
	}
	return ReplicaStatus{Broker: r.Broker, State: Down}
}

func (d Decision) elects() bool { return d.Action == Elect || d.Action == Reorder }

func (d Decision) brokersIn(state ReplicaState) (ids []int32) {
	for _, r := range d.Replicas {
		if r.State == state {
			ids = append(ids, r.Broker)
		}
	}
	return ids
}

// With returns the decisions that have one of these actions.
func (p Plan) With(actions ...Action) Plan {
	return slices.DeleteFunc(slices.Clone(p), func(d Decision) bool { return !slices.Contains(actions, d.Action) })
}

// DifferingFirst returns the decisions, beginning with those in which the choice of the leader matters.
func (p Plan) DifferingFirst() Plan {
	differing := Plan{}
	var equal Plan
	for _, d := range p {
		if d.logsDiffer() {
			differing = append(differing, d)
		} else {
			equal = append(equal, d)
		}
	}
	return append(differing, equal...)
}

// Code returns the value of --confirm, or "" if the plan has no election. It does not depend on the order of the
// replicas, so it still holds after a run that has only reordered them.
func (p Plan) Code(clusterID string) string {
	var lines []string
	for _, d := range p.With(Elect, Reorder) {
		lines = append(lines, fmt.Sprintln(d.seen.TopicID, d.Partition, d.seen.LeaderEpoch, d.Leader))
	}
	if lines == nil {
		return ""
	}
	slices.Sort(lines)
	sum := sha256.Sum256([]byte(strings.Join(lines, "") + clusterID))
	return hex.EncodeToString(sum[:8])
}

// Brokers returns the brokers that the decisions ask to start, to stop or to repair, in order.
func (p Plan) Brokers() []int32 { return p.collect(func(d Decision) []int32 { return d.Brokers }) }

// Leaders returns the brokers that the decisions elect, in order.
func (p Plan) Leaders() []int32 {
	return p.With(Elect, Reorder).collect(func(d Decision) []int32 { return []int32{d.Leader} })
}

// Survivors returns the brokers with the best logs, for whose sake the plan stops others.
func (p Plan) Survivors() []int32 {
	return p.With(StopBroker, StopEarlier).collect(func(d Decision) []int32 {
		return []int32{bestOf(d.seen.running()).Broker}
	})
}

// LostBrokers returns the brokers with a replica that is declared lost, in order.
func (p Plan) LostBrokers() []int32 {
	return p.collect(func(d Decision) []int32 { return d.brokersIn(DeclaredLost) })
}

func (p Plan) collect(of func(Decision) []int32) (ids []int32) {
	for _, d := range p {
		ids = append(ids, of(d)...)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}
