package client

import (
	"cmp"
	"context"
	"errors"

	"kstorage/features"
	"kstorage/internal/tools/health"
)

// PlanLatest returns the plan that upgrade --latest carries out, and the view that it rests on. Unlike PreviewUpgrade,
// it fails if the addresses belong to several clusters, or if the cluster does not validate the levels. minimum is the
// value of --at-least, or 0.
//
// With FullTimeout, it makes new plans while it awaits voters: see health.Holdup. A blocked plan is no failure,
// so the last one stands if that wait fails. Only addresses that turn out to be several clusters are still an error.
func PlanLatest(
	ctx context.Context, c *Cluster, minimum features.MetadataVersion,
) (*health.Plan, *health.View, error) {
	survey := UpgradeSurvey("find the newest release")
	v, _, err := survey.Run(ctx, c)
	if err != nil {
		return nil, nil, err
	}
	plan, err := planLatest(ctx, c, v, minimum)
	if err != nil || !c.options.FullTimeout || awaited(c, v, plan) == "" {
		return plan, v, err
	}
	var planErr error
	survey.Pending = func(newView *health.View) string {
		var newPlan *health.Plan
		newPlan, planErr = planLatest(ctx, c, newView, minimum)
		if planErr != nil {
			return ""
		}
		plan, v = newPlan, newView
		return awaited(c, v, plan)
	}
	last, _, err := survey.Run(ctx, c)
	if last != nil && last.Split() != nil {
		return nil, nil, last.Split()
	}
	if err := cmp.Or(planErr, err); err != nil && !errors.Is(err, context.DeadlineExceeded) {
		plan.Warnings = append(plan.Warnings, "the wait for the voters has ended early: "+reasons(err))
	}
	if errors.Is(err, context.DeadlineExceeded) {
		for _, p := range plan.Blockers {
			markGaveUp(p)
		}
	}
	return plan, v, nil
}

// awaited returns what a plan waits for, or "". A plan that can raise the levels to an older release keeps half of the
// timeout for that.
func awaited(c *Cluster, v *health.View, plan *health.Plan) string {
	needsTheRest := plan.Levels != nil && c.Remaining() < c.options.Settings.Timeout/2
	if plan.Awaited == "" || needsTheRest {
		return ""
	}
	return plan.Awaited + releaseHint(v)
}

func planLatest(
	ctx context.Context, c *Cluster, v *health.View, minimum features.MetadataVersion,
) (*health.Plan, error) {
	if split := v.Split(); split != nil {
		return nil, split
	}
	targets := health.LatestTargets(v)
	if err := c.Features().Validate(ctx, v, targets...); err != nil {
		return nil, err
	}
	if minimum != 0 {
		return v.PlanAtLeast(minimum, targets), nil
	}
	return v.PlanLatest(targets), nil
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
	if release == nil {
		return v.PlanLatest(targets), v, nil
	}
	c.addStep(ctx, v, release.Levels)
	return v.PlanRelease(release), v, nil
}
