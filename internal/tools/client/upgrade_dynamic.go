package client

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"kstorage/features"
	"kstorage/internal/base/nss"
	"kstorage/internal/config/addressing"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// This file gathers the evidence for the step from a static quorum to a dynamic one. health.DynamicStep judges it.

// addStep sets View.Step, if one of the levels makes the quorum dynamic. A failure leaves the addresses unknown. Raise
// asks again before it sends that level.
func (c *Cluster) addStep(ctx context.Context, v *health.View, levels []features.Level, request health.StepRequest) {
	if slices.ContainsFunc(levels, v.MakesDynamic) {
		v.Step, _ = c.askStep(ctx, request)
	}
}

// askStep finds out what the step would do now. Beside an error, it returns what it has seen.
func (c *Cluster) askStep(ctx context.Context, request health.StepRequest) (health.DynamicStep, error) {
	step := health.DynamicStep{Request: request}
	t := task{doing: "check the addresses that the voters advertise"}
	err := c.retry(ctx, t, func(ctx context.Context) error {
		q, err := c.Quorum().askCommitted(ctx)
		if err != nil {
			return err
		}
		step.Listener, step.Entries = q.Entries()
		step.Advertised, err = c.askAdvertised(ctx, t, q)
		if err != nil || step.Obstacle() != "" {
			return err
		}
		unreached := c.tryReplacements(ctx, step.Replacements())
		if remote.Expired(ctx) { // connections have failed for lack of time, which says nothing about the addresses
			return pendingf("not all voters have responded yet: %w", context.DeadlineExceeded)
		}
		step.Unreached = unreached
		return nil
	})
	return step, err
}

// tryReplacements returns DynamicStep.Unreached.
func (c *Cluster) tryReplacements(ctx context.Context, replaced []addressing.Replacement) map[int32]string {
	unreached := map[int32]string{}
	var lock sync.Mutex
	var attempts sync.WaitGroup
	for _, r := range replaced {
		attempts.Go(func() {
			why := c.whyUnreached(ctx, r)
			lock.Lock()
			defer lock.Unlock()
			unreached[r.NodeID] = why
		})
	}
	attempts.Wait()
	return unreached
}

// whyUnreached returns "" unless this machine connects to the entry of a voter, but not to its advertised address.
func (c *Cluster) whyUnreached(ctx context.Context, r addressing.Replacement) string {
	if c.connectWithin(ctx, r.Listed, probeTimeout) != nil {
		return ""
	}
	// A failure refuses the step, so a name gets the time to resolve although the first DNS server is silent.
	limit := c.options.Settings.ConnectTimeout
	isHurried := c.Remaining()/4 < limit
	err := c.connectWithin(ctx, r.Advertised, limit)
	gap := nss.Find(err)
	mayResolveForJava := gap != nil && len(gap.Modules) > 0
	if err == nil || mayResolveForJava {
		return ""
	}
	why := "this machine cannot connect: " + remote.ClassifyDial(err).Reason
	if isHurried && errors.Is(err, context.DeadlineExceeded) {
		why += "; " + fixWaitLonger
	}
	return why
}

// connectWithin opens a connection, and closes it. It leaves most of the timeout to the upgrade.
func (c *Cluster) connectWithin(ctx context.Context, address string, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, min(limit, c.Remaining()/4))
	defer cancel()
	conn, err := c.options.Dial(ctx, address)
	if err == nil {
		conn.Close()
	}
	return err
}
