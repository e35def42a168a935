package client

import (
	"context"
	"fmt"
	"time"

	"kstorage/internal/base/parallel"
	"kstorage/internal/base/problem"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// UnregisterBrokerOnly deletes the registration of a broker, and leaves the node's controller as it is. It calls warn
// with what it could not see.
func (r Registrations) UnregisterBrokerOnly(ctx context.Context, id int32, dryRun bool, warn func(string)) error {
	t := task{doing: fmt.Sprintf("unregister broker %d", id)}
	survey := Survey{Doing: t.doing, Partitions: true, Settings: true, ExpectGone: &id, FormerBroker: &id}
	judge := lasting(func(v *health.View) *problem.Problem { return health.CanUnregisterBroker(v, id) })
	_, refusal, err := r.awaitVerdict(ctx, survey, warn, judge)
	if err != nil {
		return err
	}
	if refusal != nil || dryRun {
		return t.failed(finding(refusal))
	}
	err = r.unregisterBroker(ctx, id)
	if notRegistered(err) { // a broker may have repeated the request for a new leader
		return nil
	}
	return err
}

// lasting returns a judge that agrees only when judge has agreed for health.WatchTime. A broker that is starting is
// fenced too, and opens its ports last.
func lasting(judge unregisterJudge) unregisterJudge {
	var since time.Time
	return func(v *health.View) *problem.Problem {
		if refusal := judge(v); refusal != nil {
			since = time.Time{}
			return refusal
		}
		if since.IsZero() {
			since = time.Now()
		}
		if time.Since(since) < health.WatchTime {
			why := fmt.Sprintf("its broker must stay fenced for %v", health.WatchTime)
			return &problem.Problem{Where: why, Err: health.ErrTooEarly}
		}
		return nil
	}
}

// probeBroker connects to each address of a broker, and sends nothing.
func (s *surveyor) probeBroker(ctx context.Context, n *health.Node) {
	ctx, cancel := context.WithTimeout(ctx, s.timeFor(probeTimeout))
	defer cancel()
	n.BrokerProbes = parallel.Map(n.BrokerListeners, func(address string) health.Probe {
		p := health.Probe{NodeID: n.ID, Address: address, Outcome: health.NoResponse}
		if conn, err := s.cluster.options.Dial(ctx, address); err != nil {
			p.Outcome, p.Reason = dialOutcome(remote.ClassifyDial(err))
		} else {
			conn.Close()
		}
		return p
	})
}
