package client

import (
	"context"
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
	// Through a broker, only a node's own response shows that it is a kstorage broker, which stays fenced.
	survey := Survey{Doing: "confirm that the quorum is healthy", Partitions: q.Partitions, Settings: q.Partitions}
	if q.Partitions {
		survey.Doing = "confirm that the cluster is healthy"
	}
	changes := health.VoterChanges{Timeout: c.Remaining()}
	changing := ""
	if q.Wait {
		survey.Settings = true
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
	if status.Healthy && changing != "" {
		status.Healthy = false
		status.Reason = changing
	}
	return Verdict{Good: status.Healthy && err == nil, Status: status, Warnings: unseenOf(v)}, err
}

// StopQuestion asks whether a node can stop.
type StopQuestion struct {
	NodeID        int32
	MinISR        int  // min.insync.replicas in the files of the brokers; 0: ask the brokers
	AllowDowntime bool // accept that a quorum of one or two voters has no leader meanwhile
	Wait          bool // wait for a good verdict, up to the timeout

	Report health.Requirements // for Verdict.Status, which does not decide
}

// Ask surveys the cluster and judges it.
func (q StopQuestion) Ask(ctx context.Context, c *Cluster) (Verdict, error) {
	survey := Survey{
		Doing:      fmt.Sprintf("confirm that node %d can stop", q.NodeID),
		Partitions: true, Settings: true, Stopping: &q.NodeID, MinISRSet: q.MinISR > 0,
	}
	if q.Wait {
		survey.Pending = func(v *health.View) string {
			if stop, err := health.CanStop(v, q.NodeID, q.MinISR); err == nil && !stop.Allowed {
				return stop.Reason
			}
			return ""
		}
	}
	v, leaderless, err := survey.Run(ctx, c)
	if v == nil && !leaderless {
		return Verdict{}, err
	}
	stop, unknownNode := health.CanStop(v, q.NodeID, q.MinISR)
	if unknownNode != nil {
		return Verdict{}, unknownNode
	}
	return Verdict{
		Good:     stop.Allowed && err == nil,
		Status:   health.NewStatus(v, q.Report),
		Stop:     stop,
		Warnings: slices.Concat(stop.Warnings, unseenOf(v)),
	}, err
}

func unseenOf(v *health.View) []string {
	if v == nil {
		return nil
	}
	return v.Unseen
}
