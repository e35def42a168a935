package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"kstorage/internal/base/problem"
	"kstorage/internal/tools/election"
	"kstorage/internal/tools/health"
)

// Elections is the election.Cluster of a running cluster. Each of its calls has all of Settings.Timeout, so that a run
// with many batches does not end between a reordering and its election.
type Elections struct {
	cluster  *Cluster
	looker   *surveyor     // has the view of the last look
	watch    *health.Watch // of the last survey
	surveyed *health.View  // the last survey
	target   Node          // has responded to the last look, so a change needs no search for a node

	mayStartBroker bool
}

// MayStartBroker reports whether the last Survey has found no leader, or a node that is down or starting. That Survey
// may have failed.
func (e *Elections) MayStartBroker() bool { return e.mayStartBroker }

// Elections returns the part that gives offline partitions a leader.
func (c *Cluster) Elections() *Elections {
	looker := &surveyor{
		Survey:  Survey{Registrations: true, AsksBrokers: true},
		cluster: c,
		task:    task{doing: "check the partitions", outlastsRestarts: true},
	}
	return &Elections{cluster: c, looker: looker}
}

// restartTimeout begins a call. It returns until when that call may wait for brokers that are starting or have just
// failed. Such a broker may stay as it is, and must not hold up the other partitions.
func (e *Elections) restartTimeout() (settleUntil time.Time) {
	timeout := e.cluster.options.Settings.Timeout
	e.cluster.deadline = time.Now().Add(timeout)
	return time.Now().Add(timeout / 3)
}

// Survey implements election.Cluster.
func (e *Elections) Survey(ctx context.Context, lost election.Lost) (*election.Outage, error) {
	settleUntil := e.restartTimeout()
	survey := Survey{Doing: "find the offline partitions", Partitions: true, Logs: true, Settings: true, AsksBrokers: true}
	var restarts health.Restarts
	unchecked := "" // why the wait goes on after settleUntil
	survey.Pending = func(v *health.View) string {
		// Before the command reports that each partition has a leader, no leader may be a process that has crashed.
		restarting := restarts.Pending(v, time.Now())
		if len(v.Offline) > 0 {
			restarting = ""
		}
		if time.Now().After(settleUntil) {
			unchecked = restarting
			return restarting
		}
		return cmp.Or(unsettled(v, lost), restarting)
	}
	v, leaderless, err := survey.Run(ctx, e.cluster)
	e.mayStartBroker = leaderless || (v != nil && mayStartBroker(v))
	// Behind a firewall, the ports of healthy brokers are closed too. So a timeout in that wait is only worth a warning.
	onlyUnchecked := unchecked != "" && v != nil && errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil
	if err != nil && !onlyUnchecked {
		return nil, err
	}
	if split := v.Split(); split != nil {
		return nil, split
	}
	if v.Partitions.IsUnknown() {
		return nil, &problem.Problem{What: "cannot " + survey.Doing, Where: v.Partitions.Reason()}
	}
	e.watch = v.Watch
	e.surveyed = v
	outage := e.cluster.outageIn(ctx, v)
	outage.Unchecked = unchecked
	return outage, nil
}

// unsettled returns why the plan for a view may be another one in a few seconds, or "".
func unsettled(v *health.View, lost election.Lost) string {
	addProcesses(v, v.Offline)
	plan := election.NewPlan(v.Offline, lost)
	if plan.IsUrgent() {
		return ""
	}
	if failed := v.FailedLeaders(); failed != nil {
		return failed[0]
	}
	down := plan.With(election.StartBroker, election.Wait).Brokers()
	if i := slices.IndexFunc(down, v.Watch.IsUp); i >= 0 {
		return fmt.Sprintf("broker %d fetches the metadata, but is not in service", down[i])
	}
	return unreadLog(v.Offline)
}

// unreadLog returns why the log of a running replica is unknown, or "".
func unreadLog(partitions []election.Partition) string {
	for _, p := range partitions {
		for _, r := range p.Replicas {
			if r.Running && r.Log.IsUnknown() {
				return fmt.Sprintf("broker %d does not describe its logs: %s", r.Broker, r.Log.Reason())
			}
		}
	}
	return ""
}
