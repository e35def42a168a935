package client

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"kstorage/internal/base/nss"
	"kstorage/internal/base/problem"
	"kstorage/internal/tools/health"
)

// Verdict is the result of a question about a cluster. Its Status is nil if the client saw too little for any verdict.
// An error may come with a verdict, which is then not Good.
type Verdict struct {
	Good     bool // the cluster is healthy, or the node can stop
	Status   *health.Status
	Stop     *health.Stop // only for a StopQuestion
	Warnings []string
}

// HealthQuestion asks whether a cluster is healthy.
type HealthQuestion struct {
	health.Requirements
	Wait bool // wait for a good verdict and a final voter set, up to the timeout
}

// Ask surveys the cluster and judges it.
func (q HealthQuestion) Ask(ctx context.Context, c *Cluster) (Verdict, error) {
	coversBrokers := q.Partitions || q.Brokers > 0
	survey := Survey{
		Doing:         "confirm that the quorum is healthy",
		Probes:        true,
		Registrations: coversBrokers,
		Partitions:    q.Partitions,
		Voters:        q.Voters,
		AsksBrokers:   coversBrokers,
		Shared:        coversBrokers,
		Settings:      coversBrokers || q.Wait, // only its own settings show that a node is about to join the voters
	}
	if coversBrokers {
		survey.Doing = "confirm that the cluster is healthy"
	}
	changes := health.VoterChanges{Timeout: c.Remaining()}
	var restarts health.Restarts
	changing := ""
	if q.Wait {
		survey.Pending = func(v *health.View) string {
			changing = cmp.Or(changes.Pending(v, time.Now()), restarts.Pending(v, time.Now()))
			if status := health.NewStatus(v, q.Requirements); !status.Healthy {
				return status.Reason
			}
			return changing
		}
	}
	v, leaderless, err := survey.run(ctx, c)
	if leaderless {
		status, err := leaderlessStatus(ctx, c, err)
		return Verdict{Status: status}, err
	}
	if v == nil {
		return Verdict{}, err
	}
	status := health.NewStatus(v, q.Requirements)
	if status.Healthy && changing != "" {
		status.Healthy = false
		status.Reason = changing
	}
	verdict := Verdict{
		Good:     status.Healthy && err == nil,
		Status:   status,
		Warnings: slices.Concat(status.Warnings, v.Unseen, c.routeWarnings(ctx, v)),
	}
	return verdict, err
}

// StopQuestion asks whether a node can stop.
type StopQuestion struct {
	NodeID        int32
	MinISR        int  // min.insync.replicas in the files of the brokers, or health.NotSet to ask the brokers
	AllowDowntime bool // accept that a quorum of one or two voters has no leader meanwhile
	Wait          bool // wait for a good verdict, up to the timeout

	Report health.Requirements // for Verdict.Status, which does not decide
}

// Ask surveys the cluster and judges it.
func (q StopQuestion) Ask(ctx context.Context, c *Cluster) (Verdict, error) {
	request := health.StopRequest{
		NodeID: q.NodeID, MinISR: q.MinISR, AllowDowntime: q.AllowDowntime, WithoutVoterList: c.options.WithoutVoterList,
	}
	survey := Survey{
		Doing:       fmt.Sprintf("confirm that node %d can stop", q.NodeID),
		Probes:      true,
		Partitions:  true,
		Settings:    true,
		Shared:      true,
		Stopping:    &q.NodeID,
		AsksBrokers: q.MinISR == health.NotSet, // the option is the way out for a client that reaches only some
	}
	if q.Wait {
		survey.Pending = pendingStop(request, c.Remaining())
	}
	v, leaderless, err := survey.run(ctx, c)
	if leaderless {
		status, err := leaderlessStatus(ctx, c, err)
		stop, _ := health.CanStop(nil, request) // only a view can show that an id is unknown
		stop.Reason = status.Reason
		return Verdict{Status: status, Stop: stop}, err
	}
	if v == nil {
		return Verdict{}, err
	}
	stop, unknownNode := health.CanStop(v, request)
	if unknownNode != nil {
		return Verdict{}, unknownNode
	}
	status := health.NewStatus(v, q.Report)
	return Verdict{
		Good:     stop.Allowed && err == nil,
		Status:   status,
		Stop:     stop,
		Warnings: slices.Concat(stop.Warnings, status.Warnings, v.Unseen),
	}, err
}

// pendingStop returns the condition of Survey.Pending: it waits as long as the verdict may turn into a yes.
func pendingStop(request health.StopRequest, timeout time.Duration) func(*health.View) string {
	changes := health.VoterChanges{Timeout: timeout}
	return func(v *health.View) string {
		changing := changes.Pending(v, time.Now())
		stop, err := health.CanStop(v, request)
		switch {
		case err != nil || stop.Allowed || stop.NeedsRepair:
			return ""
		case stop.NeedsMoreVoters:
			return changing
		}
		return stop.Reason
	}
}

// leaderlessStatus returns the status of a cluster in which no leader responds, and the error to report in place of
// the survey's.
func leaderlessStatus(ctx context.Context, c *Cluster, surveyErr error) (*health.Status, error) {
	status := health.NewStatus(nil, health.Requirements{})
	if why, hasLeader := misdirected(surveyErr); hasLeader {
		status.Reason = why
		return status, surveyErr
	}
	if !c.options.Controllers { // a broker does not name the controllers
		return status, surveyErr
	}
	status.AddCensus(takeCensus(ctx, c))
	outage := status.Outage
	if gap := nss.Find(surveyErr); gap != nil && outage.Cause == health.AllSilent { // Kafka may be running well
		status.Reason = "not checked, because " + gap.Reason()
	}
	if outage.Cause == health.LeaderUnusable && outage.MayHaveWrongAddresses {
		addFix(surveyErr, health.FixAddressesInLog)
	}
	if outage.Cause == health.AllSilent || outage.Cause == health.LeaderUnusable { // the survey has the exact reason
		return status, surveyErr
	}
	if fix := c.fixLoopbackListener(ctx); fix != "" {
		outage.Fix = fix + "\nif there is still no leader then: " + outage.Fix
	}
	return status, &problem.Problem{What: outage.What, Fix: outage.Fix, Err: surveyErr}
}
