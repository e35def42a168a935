package main

import (
	"fmt"
	"strings"

	urfave "github.com/urfave/cli/v2"

	"kstorage/features"
	"kstorage/internal/cli"
	"kstorage/internal/client"
	"kstorage/internal/health"
)

// raise upgrades to levels that the user has named, after it has warned of the consequences.
func (s *session) raise(ctx *urfave.Context, cluster *client.Cluster, wanted []features.Level) ([]error, error) {
	v, err := cluster.Features().ViewBeforeUpgrade(ctx.Context, wanted)
	if err != nil {
		return nil, err
	}
	s.warn(v.Unseen, health.Consequences(v, wanted))
	return cluster.Features().Raise(ctx.Context, v, wanted, ctx.Bool(dryRun))
}

func (s *session) upgradeToLatest(ctx *urfave.Context, cluster *client.Cluster) error {
	v, _, err := client.UpgradeSurvey("find the newest release").Run(ctx.Context, cluster)
	if err != nil {
		return err
	}
	if split := v.Split(); split != nil {
		return split
	}
	targets := health.LatestTargets(v)
	if err := cluster.Features().Validate(ctx.Context, v, targets...); err != nil {
		return err
	}
	plan := health.Planner{View: v, Connection: cli.Connection(ctx)}.Latest(targets)
	for _, p := range plan.Blockers {
		s.Warn(p.What + "; " + strings.ReplaceAll(p.Fix, "\n", "; "))
	}
	s.warn(v.Unseen, plan.Warnings)
	if plan.Levels == nil {
		present := v.Level(features.MetadataVersionName)
		outcome := "There is nothing to upgrade"
		if len(plan.Blockers) > 0 {
			outcome = "The upgrade is blocked"
		}
		return s.Result(s.updateDocument(ctx, nil, nil, nil),
			fmt.Sprintf("%s: %s stays at %s.\n", outcome, present.Name, levelText(present.Name, present.Level)))
	}
	sortLevels(plan.Levels)
	refused, err := cluster.Features().Update(ctx.Context, plan.Levels, client.Upgrade, ctx.Bool(dryRun))
	return s.report(ctx, cluster, plan.Levels, refused, err)
}
