package election

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
)

// carryOut elects the leaders of one batch. It skips a partition that has changed since the plan. later has the
// batches that follow.
func (r *run) carryOut(ctx context.Context, batch, later Plan) error {
	reordered, err := r.reorder(ctx, batch)
	if err != nil {
		return err
	}
	keys, electErr := r.stillPlanned(ctx, batch, reordered)
	if ctx.Err() != nil { // no election was requested, so there is no winner to check
		return ctx.Err()
	}
	if keys != nil {
		electErr = r.elect(ctx, keys) // a request whose response is lost may have elected leaders
	}
	now, err := r.cluster.Look(ctx, batch.keys())
	if err != nil {
		return errors.Join(electErr, err, uncheckedLeaders(batch))
	}
	if wrong := wrongLeaders(batch, now); wrong != nil {
		return errors.Join(wrong, r.checkUntouched(ctx, later), electErr)
	}
	for _, d := range batch {
		if p, exists := now[d.seen.Key()]; exists && p.Leader != metadata.NoLeader {
			d.Leader = p.Leader
			r.Elected = append(r.Elected, d)
		}
	}
	r.restore(ctx, batch, reordered, now)
	return electErr
}

// orders has the assignments that a run has put in place.
type orders map[Key][]int32

func (r *run) reorder(ctx context.Context, batch Plan) (orders, error) {
	now, err := r.cluster.Look(ctx, batch.keys())
	if err != nil {
		return nil, err
	}
	var assignments []Assignment
	for _, d := range batch {
		p, exists := now[d.seen.Key()]
		mayReorder := exists && d.isSameOutage(p) && p.hasOrder(d.assignment()) && !p.FixedOrder && !d.seen.FixedOrder
		if mayReorder && !p.hasOrder(d.bestFirst()) {
			assignments = append(assignments, Assignment{p.Key(), d.bestFirst()})
		}
	}
	if assignments == nil {
		return nil, nil
	}
	refusals, err := r.cluster.Reorder(ctx, assignments)
	r.Reordered += len(assignments) - len(refusals)
	if err != nil {
		return nil, err
	}
	r.warnOf(refusals, "reorder the replicas of")
	maps.Copy(r.refused, refusals)
	reordered := orders{}
	for _, a := range assignments {
		if refusals[a.Key] == nil {
			reordered[a.Key] = a.Replicas
		}
	}
	return reordered, nil
}

// stillPlanned is the last check before an election. It returns the partitions that pass.
func (r *run) stillPlanned(ctx context.Context, batch Plan, reordered orders) ([]Key, error) {
	now, err := r.cluster.LookAtLogs(ctx, batch.keys())
	if err != nil {
		return nil, err
	}
	for _, p := range now {
		r.confirmed.noteReturns(p)
	}
	var keys []Key
	for _, d := range batch {
		key := d.seen.Key()
		order, isOurs := reordered[key]
		if !isOurs {
			order = d.assignment()
		}
		if p, exists := now[key]; exists && p.hasOrder(order) && d.stillHolds(p) {
			keys = append(keys, key)
		}
	}
	return keys, nil
}

func (r *run) elect(ctx context.Context, keys []Key) error {
	refusals, err := r.cluster.Elect(ctx, keys)
	r.warnOf(refusals, "elect a leader for")
	return err
}

// stillHolds reports whether an election would now choose the planned leader, and for the same reasons. A lost replica
// may have started meanwhile, if the winner has all its records. A reading stays surpassed while no log changes.
func (d Decision) stillHolds(p Partition) bool {
	p.FixedOrder = true
	again := decide(p, Lost{brokers: d.declared})
	ends := again.endOffsets()
	for broker, planned := range d.endOffsets() {
		if end, isRead := ends[broker]; !isRead || end != planned {
			return false
		}
	}
	wasWarned := len(without(again.diverged(), d.diverged())) == 0
	return d.isSameOutage(p) && again.Action == Elect && again.Leader == d.Leader && wasWarned
}

func (d Decision) endOffsets() map[int32]int64 {
	ends := map[int32]int64{}
	for _, r := range d.Replicas {
		if r.Log != nil {
			ends[r.Broker] = r.Log.EndOffset
		}
	}
	return ends
}

// isSameOutage reports whether a partition has had no leader since the plan.
func (d Decision) isSameOutage(p Partition) bool {
	return p.Leader == metadata.NoLeader && p.LeaderEpoch == d.seen.LeaderEpoch
}

func (p *Partition) hasOrder(order []int32) bool { return slices.Equal(brokersOf(p.Replicas), order) }

// restore leaves the best log first in a partition that is still offline, for whichever election comes next. Only the
// preferred leader depends on the order, so a failure is a warning.
func (r *run) restore(ctx context.Context, batch Plan, reordered orders, now map[Key]Partition) {
	var assignments []Assignment
	for _, d := range batch {
		p, exists := now[d.seen.Key()]
		hasOurOrder := exists && p.hasOrder(reordered[p.Key()]) && !p.FixedOrder
		if hasOurOrder && p.Leader != metadata.NoLeader {
			assignments = append(assignments, Assignment{p.Key(), d.assignment()})
		}
	}
	if assignments == nil {
		return
	}
	refusals, err := r.cluster.Reorder(ctx, assignments)
	r.warnOf(refusals, "restore the preferred leader of")
	if err != nil {
		r.Warnings = append(r.Warnings, fmt.Sprintf("%s may keep another preferred leader: %v",
			problem.Counted(len(assignments), "partition"), err))
		return
	}
	r.Reordered -= len(assignments) - len(refusals)
}

// warnOf adds a warning for each reason. doing completes "refuses to".
func (r *run) warnOf(refusals Refusals, doing string) {
	byReason := map[string][]string{}
	for key, err := range refusals {
		byReason[err.Error()] = append(byReason[err.Error()], key.String())
	}
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		slices.Sort(byReason[reason])
		names := problem.Abbreviate(byReason[reason], 3)
		r.Warnings = append(r.Warnings, fmt.Sprintf("the controller refuses to %s %s: %s", doing, names, reason))
	}
}

func (p Plan) keys() (keys []Key) {
	for _, d := range p {
		keys = append(keys, d.seen.Key())
	}
	return keys
}
