package election

import "slices"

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

// With returns the decisions that have one of these actions.
func (p Plan) With(actions ...Action) Plan {
	return p.where(func(d Decision) bool { return slices.Contains(actions, d.Action) })
}

// waiting returns the decisions whose partitions stay offline after the elections of the plan.
func (p Plan) waiting() Plan { return p.where(func(d Decision) bool { return !d.elects() }) }

func (p Plan) where(holds func(Decision) bool) (matching Plan) {
	for _, d := range p {
		if holds(d) {
			matching = append(matching, d)
		}
	}
	return matching
}

// IsUrgent reports whether the operator must act at once.
func (p Plan) IsUrgent() bool { return slices.ContainsFunc(p, Decision.isUrgent) }

// DifferingFirst returns the decisions, beginning with those in which the choice of the leader matters.
func (p Plan) DifferingFirst() Plan {
	equal := p.where(func(d Decision) bool { return !d.logsDiffer() })
	return slices.Concat(p.where(Decision.logsDiffer), equal)
}

// Brokers returns the brokers that the decisions name, in order.
func (p Plan) Brokers() []int32 { return p.collect(func(d Decision) []int32 { return d.Brokers }) }

// toStop returns the brokers that the steps stop, now or after the elections.
func (p Plan) toStop() []int32 {
	return p.With(StopBroker, StopFirst, StopEarlier, RepairDisk).Brokers()
}

// Leaders returns the brokers that the decisions elect, in order.
func (p Plan) Leaders() []int32 {
	return p.With(Elect, Reorder).collect(func(d Decision) []int32 { return []int32{d.Leader} })
}

// Survivors returns the brokers with the best logs, for whose sake the plan stops others.
func (p Plan) Survivors() []int32 {
	return p.With(StopBroker, StopFirst, StopEarlier).collect(func(d Decision) []int32 {
		return []int32{bestOf(d.seen.running()).Broker}
	})
}

// lostBrokers returns the brokers with a replica that is declared lost, in order.
func (p Plan) lostBrokers() []int32 {
	return p.collect(func(d Decision) []int32 { return d.BrokersIn(DeclaredLost) })
}

func (p Plan) brokersWhere(holds func(Replica) bool) []int32 {
	return p.collect(func(d Decision) []int32 {
		return brokersOf(slices.DeleteFunc(slices.Clone(d.seen.Replicas), func(r Replica) bool { return !holds(r) }))
	})
}

func (p Plan) collect(of func(Decision) []int32) (ids []int32) {
	for _, d := range p {
		ids = append(ids, of(d)...)
	}
	return sorted(ids)
}
