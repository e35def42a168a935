package client

import (
	"context"

	"kstorage/internal/tools/health"
)

// PlanLatest returns the plan that upgrade --latest carries out, and the view that it rests on. Unlike PreviewUpgrade,
// it fails if the addresses belong to several clusters, or if the cluster does not validate the levels.
//
// With wait or a timeout, it makes a blocked plan again once all voters have registered. A blocked plan is no failure,
// so the first one stands if that wait fails.
func PlanLatest(ctx context.Context, c *Cluster, wait bool) (*health.Plan, *health.View, error) {
	plan, v, err := planLatest(ctx, c)
	if err != nil {
		return nil, nil, err
	}
	isBlocked := plan.Levels == nil && len(plan.Blockers) > 0
	mayWait := wait || c.options.FullTimeout
	if !isBlocked || !mayWait || !awaitRegistrations(ctx, c, v) {
		return plan, v, nil
	}
	if newPlan, newView, err := planLatest(ctx, c); err == nil {
		return newPlan, newView, nil
	}
	return plan, v, nil
}

func planLatest(ctx context.Context, c *Cluster) (*health.Plan, *health.View, error) {
	v, _, err := UpgradeSurvey("find the newest release").Run(ctx, c)
	if err != nil {
		return nil, nil, err
	}
	if split := v.Split(); split != nil {
		return nil, nil, split
	}
	targets := health.LatestTargets(v)
	if err := c.Features().Validate(ctx, v, targets...); err != nil {
		return nil, nil, err
	}
	planner := health.Planner{View: v}
	return planner.Latest(targets), v, nil
}

// PreviewUpgrade returns the plan that kfeatures plan prints, and the view that it rests on. If release is nil, it
// plans upgrade --latest. A user that may only read gets a plan too, which says that the levels were not validated.
func PreviewUpgrade(ctx context.Context, c *Cluster, release *health.Target) (*health.Plan, *health.View, error) {
	v, _, err := UpgradeSurvey("plan the upgrade").Run(ctx, c)
	if err != nil {
		return nil, nil, err
	}
	targets := []*health.Target{release}
	if release == nil {
		targets = health.LatestTargets(v)
	}
	if err := c.Features().Validate(ctx, v, targets...); err != nil {
		for _, t := range targets {
			if !t.Accepted && t.Refusal == "" {
				t.Failure = UpdateReason(err).Error()
			}
		}
	}
	planner := health.Planner{View: v}
	if release == nil {
		return planner.Latest(targets), v, nil
	}
	return planner.Release(release), v, nil
}
