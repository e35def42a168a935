package election

import (
	"slices"

	"kstorage/internal/kraft/metadata"
)

// Action is what an offline partition needs next.
type Action string

// The actions.
const (
	Elect       Action = "elect"       // an unclean election chooses the best log
	Reorder     Action = "reorder"     // the same, after a reassignment has moved the best log to the front
	Later       Action = "later"       // one of those two, but one request cannot take more partitions
	StartBroker Action = "startBroker" // a replica that is down may have the best log
	StopBroker  Action = "stopBroker"  // Kafka trusts a running replica, although another one has a better log
	RepairDisk  Action = "repairDisk"  // a replica on a failed disk may have the best log
	ReadLogs    Action = "readLogs"    // the log of a running replica is unknown
	StartEmpty  Action = "startEmpty"  // all replicas are lost
)

// maxElections is the number of partitions that Kafka's controller changes for one request.
const maxElections = 10_000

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
}

// Plan has a decision for each offline partition.
type Plan []Decision

// NewPlan compares the logs of offline partitions.
func NewPlan(partitions []Partition, lost Lost) Plan {
	plan := Plan{}
	held := heldBrokers(partitions, lost)
	elections := 0
	for _, p := range partitions {
		d := decide(&p, lost, held)
		if d.elects() {
			elections++
		}
		if d.elects() && elections > maxElections {
			d.Action = Later
		}
		plan = append(plan, d)
	}
	return plan
}

// heldBrokers returns the brokers that cannot start with their lost replicas before the election.
func heldBrokers(partitions []Partition, lost Lost) map[int32]bool {
	held := map[int32]bool{}
	for _, p := range partitions {
		for _, r := range p.Replicas {
			if len(p.Replicas) > 1 && lost.has(r.Broker, p.Topic, p.ID) && p.holds(r.Broker) {
				held[r.Broker] = true
			}
		}
	}
	return held
}

func decide(p *Partition, lost Lost, held map[int32]bool) Decision {
	d := Decision{Topic: p.Topic, Partition: p.ID, Leader: metadata.NoLeader, Brokers: []int32{}}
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
		best = slices.MaxFunc(running, compareReplicas)
		winner, byOrder = p.winner(running)
	}
	winnerIsBest := compareReplicas(winner, best) >= 0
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
	case !byOrder, winnerIsBest && !d.canBeOvertaken(winner.Broker, held):
		d.Action = Elect
		d.Leader = winner.Broker
	default:
		d.Action = Reorder
		d.Leader = best.Broker
	}
	return d
}

// canBeOvertaken reports whether a lost replica before the winner could start between the plan and the election.
func (d Decision) canBeOvertaken(winner int32, held map[int32]bool) bool {
	assignment := d.assignment()
	before := assignment[:slices.Index(assignment, winner)]
	return slices.ContainsFunc(before, func(broker int32) bool { return !held[broker] })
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

// Brokers returns the brokers that the decisions ask to start, to stop or to repair, in order.
func (p Plan) Brokers() []int32 { return p.collect(func(d Decision) []int32 { return d.Brokers }) }

// Leaders returns the brokers that the decisions elect, in order.
func (p Plan) Leaders() []int32 {
	return p.With(Elect, Reorder).collect(func(d Decision) []int32 { return []int32{d.Leader} })
}

// LostBrokers returns the brokers with a replica that is declared lost, in order.
func (p Plan) LostBrokers() []int32 {
	return p.collect(func(d Decision) []int32 { return d.brokersIn(DeclaredLost) })
}

func (p Plan) collect(brokersOf func(Decision) []int32) (ids []int32) {
	for _, d := range p {
		ids = append(ids, brokersOf(d)...)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}
