package election

import (
	"context"
	"slices"

	"kstorage/internal/base/problem"
)

// A survey reads no epoch of the only running log with records, because that needs more requests and permissions. This
// file adds the epoch where such a log becomes a reading, or is compared with one.

func (r Replica) lacksEpoch() bool {
	log, _ := r.Log.Get()
	return r.hasRecords() && log.LastEpoch == NoEpoch
}

// lackingEpochs returns the partitions that need such an epoch.
func (p Plan) lackingEpochs(carried readings) []Key {
	stopped := p.With(StopBroker, StopFirst, StopEarlier).Brokers()
	return p.waiting().where(func(d Decision) bool {
		isCarried := func(r Replica) bool {
			_, exists := carried.of(&d.seen, r)
			return exists
		}
		hasReading := slices.ContainsFunc(d.seen.Replicas, isCarried)
		return slices.ContainsFunc(d.seen.Replicas, func(r Replica) bool {
			return r.lacksEpoch() && (hasReading || slices.Contains(stopped, r.Broker))
		})
	}).keys()
}

// addEpochs completes the partitions of the run's plan, and plans again. It does not delay an urgent stop. If a broker
// does not name an epoch, the plan waits for the stopped replica, as it does without a reading.
func (r *run) addEpochs(ctx context.Context) {
	keys := r.Plan.lackingEpochs(r.Lost.readings)
	if keys == nil || r.Plan.IsUrgent() {
		return
	}
	now, err := r.cluster.LookAtEpochs(ctx, keys)
	if err != nil {
		r.Warnings = append(r.Warnings, noEpochWarning(keys, problem.Line(err)))
		return
	}
	reason := "a partition has changed meanwhile"
	for _, p := range r.Outage.Partitions {
		again := now[p.Key()]
		p.takeEpochs(again)
		for _, replica := range again.running() {
			if replica.Log.IsUnknown() {
				reason = replica.Log.Reason()
			}
		}
	}
	r.Plan = NewPlan(r.Outage.Partitions, r.Lost)
	if left := r.Plan.lackingEpochs(r.Lost.readings); left != nil {
		r.Warnings = append(r.Warnings, noEpochWarning(left, reason))
	}
}

func noEpochWarning(keys []Key, reason string) string {
	return "cannot read the leader epochs of " + abbreviate(keys) +
		", so the log of a stopped broker cannot be compared: " + reason
}

// takeEpochs takes the epochs from a later look at the same logs.
func (p *Partition) takeEpochs(later Partition) {
	for i, r := range p.Replicas {
		at := slices.Index(brokersOf(later.Replicas), r.Broker)
		if at < 0 || !r.lacksEpoch() || later.LeaderEpoch != p.LeaderEpoch {
			continue
		}
		log, _ := r.Log.Get()
		if again, isRead := later.Replicas[at].Log.Get(); isRead && again.EndOffset == log.EndOffset {
			p.Replicas[i].Log = later.Replicas[at].Log
		}
	}
}
