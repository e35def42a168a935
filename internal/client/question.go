package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"kstorage/internal/health"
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
		Doing: "confirm that the quorum is healthy", Probes: true,
		Registrations: coversBrokers, Partitions: q.Partitions, AsksBrokers: coversBrokers,
		Settings: coversBrokers || q.Wait, // only its own settings show that a node is about to join the voters
	}
	if coversBrokers {
		survey.Doing = "confirm that the cluster is healthy"
	}
	changes := health.VoterChanges{Timeout: c.Remaining()}
	changing := ""
	if q.Wait {
		survey.Pending = func(v *health.View) string {
			changing = changes.Pending(v, time.Now())
			if status := health.NewStatus(v, q.Requirements); !status.Healthy {
				return status.Reason
			}
			return changing
		}
	}
	v, leaderless, err := survey.Run(ctx, c)
	if v == nil && !leaderless {
		return Verdict{}, err
	}
	status := health.NewStatus(v, q.Requirements)
	if leaderless {
		status.Reason = whyLeaderless(err)
	}
	if status.Healthy && changing != "" {
		status.Healthy = false
		status.Reason = changing
	}
	return Verdict{
		Good:     status.Healthy && err == nil,
		Status:   status,
		Warnings: slices.Concat(status.Warnings, unseenOf(v)),
	}, err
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
	request := health.StopRequest{NodeID: q.NodeID, MinISR: q.MinISR, AllowDowntime: q.AllowDowntime}
	survey := Survey{
		Doing:  fmt.Sprintf("confirm that node %d can stop", q.NodeID),
		Probes: true, Partitions: true, Settings: true, Stopping: &q.NodeID,
		AsksBrokers: q.MinISR == health.NotSet, // the option is the way out for a client that reaches only some
	}
	if q.Wait {
		survey.Pending = pendingStop(request, c.Remaining())
	}
	v, leaderless, err := survey.Run(ctx, c)
	if v == nil && !leaderless {
		return Verdict{}, err
	}
	stop, unknownNode := health.CanStop(v, request)
	if unknownNode != nil {
		return Verdict{}, unknownNode
	}
	status := health.NewStatus(v, q.Report)
	if leaderless {
		status.Reason = whyLeaderless(err)
		stop.Reason = status.Reason
	}
	return Verdict{
		Good:     stop.Allowed && err == nil,
		Status:   status,
		Stop:     stop,
		Warnings: slices.Concat(stop.Warnings, status.Warnings, unseenOf(v)),
	}, err
}

// pendingStop returns the condition of Survey.Pending: it waits as long as the verdict may turn into a yes.
func pendingStop(request health.StopRequest, timeout time.Duration) func(*health.View) string {
	changes := health.VoterChanges{Timeout: timeout}
	return func(v *health.View) string {
		changing := changes.Pending(v, time.Now())
		stop, err := health.CanStop(v, request)
		switch {
		case err != nil || stop.Allowed:
			return ""
		case stop.NeedsMoreVoters:
			return changing
		}
		return stop.Reason
	}
}

func whyLeaderless(err error) string {
	if localhost, ok := errors.AsType[*localhostError](err); ok {
		return localhost.text
	}
	return health.NoLeader
}

func unseenOf(v *health.View) []string {
	if v == nil {
		return nil
	}
	return v.Unseen
}
