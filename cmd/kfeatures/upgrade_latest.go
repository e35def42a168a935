package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"kstorage/features"
	"kstorage/internal/base/problem"
	"kstorage/internal/cli"
	"kstorage/internal/tools/client"
	"kstorage/internal/tools/health"
)

// upgradeToLatest is upgrade --latest.
func (s *session) upgradeToLatest(ctx context.Context, o *changeOptions, cluster *client.Cluster) error {
	minimum, err := s.parseMinimum(o.atLeast)
	if err != nil {
		return err
	}
	plan, v, err := client.PlanLatest(ctx, cluster, minimum)
	if err != nil {
		return err
	}
	if o.registersFirst(v, plan.Levels) {
		return s.afterRegistration(ctx, o, cluster, v, plan.Levels, func() error {
			return s.upgradeToLatest(ctx, o, cluster)
		})
	}
	present := v.Level(features.MetadataVersionName)
	if plan.FallsShort {
		s.WarnAll(v.Unseen)
		s.WarnAll(plan.Warnings)
		blocked := &problem.Problem{
			What: fmt.Sprintf("the upgrade to %v is blocked: %s", minimum, staysText(present)),
			Err:  problem.Join(plan.Blockers),
		}
		return errors.Join(blocked, blocked.Err)
	}
	for _, p := range plan.Blockers {
		s.Warn(p.Warning())
	}
	s.WarnAll(v.Unseen)
	s.WarnAll(plan.Warnings)
	if plan.Levels == nil {
		return s.reportUnchanged(ctx, o, cluster, plan, present)
	}
	sortLevels(plan.Levels)
	return s.raise(ctx, o, cluster, v, levelUpdate{wanted: plan.Levels, leftOut: plan.LeftOut})
}

// parseMinimum returns the value of --at-least, or 0 without that option. It refuses the levels that --latest never
// chooses.
func (s *session) parseMinimum(atLeast cli.Text) (features.MetadataVersion, error) {
	if !atLeast.IsSet() {
		return 0, nil
	}
	minimum, err := features.ParseVersion(atLeast.Value, true)
	if err != nil {
		e := cli.Usage("the value of --at-least is not a known release, such as %v: %q",
			features.NewestRelease(), atLeast.Value)
		e.Fix = s.FixLevel(err, nil)
		return 0, e
	}
	if minimum.SupportsClusterID() || !minimum.Production() {
		e := cli.Usage("the value of --at-least cannot be %v, because --latest never chooses that level", minimum)
		e.Fix = fmt.Sprintf("to upgrade to it, pass --release-version %v instead of both options", minimum)
		return 0, e
	}
	return minimum, nil
}

func staysText(present features.Level) string {
	return fmt.Sprintf("%s stays at %s", present.Name, levelText(present.Name, present.Level))
}

// reportUnchanged ends an upgrade --latest that raises nothing. Without --at-least, scripts rely on its exit code 0, so
// a failed wait is only a warning.
func (s *session) reportUnchanged(
	ctx context.Context, o *changeOptions, cluster *client.Cluster, plan *health.Plan, present features.Level,
) error {
	s.warnOfLeftOut(plan.LeftOut)
	document := s.updateDocument(o, nil, nil, plan.LeftOut)
	isBlocked := len(plan.Blockers) > 0
	text := "There is nothing to upgrade: " + staysText(present) + ".\n"
	if isBlocked {
		text = "The upgrade is blocked: " + staysText(present) + ".\n"
	}
	if isBlocked && o.atLeast.IsSet() {
		text = "Only a newer release is blocked: " + staysText(present) + ".\n"
	}
	text += leftOutText(plan.LeftOut, o.dryRun.On)
	if plan.StillOff != "" {
		text += plan.StillOff + "\n"
	}
	waits := o.wait.On && (o.atLeast.IsSet() || !isBlocked)
	if !waits {
		return s.printUpdate(document, text)
	}
	if !s.JSON { // the document has the result of the wait, so it comes last
		if err := s.printUpdate(document, text); err != nil {
			return err
		}
	}
	if o.atLeast.IsSet() {
		// This run may repeat one that has raised the level, and whose wait has failed. It must not pass more easily.
		return s.wait(ctx, o, cluster, []features.Level{present}, document)
	}
	return s.printReported(cluster, document, s.confirm(ctx, cluster, present))
}

// confirm returns the nodes if all report the present level, and else warns. An earlier run may have raised the level,
// and have ended before every node reported it.
func (s *session) confirm(ctx context.Context, cluster *client.Cluster, present features.Level) client.WaitResult {
	reported, err := cluster.Features().Confirm(ctx, []features.Level{present})
	if err != nil {
		s.Warn(strings.ReplaceAll(err.Error(), "\n", "; "))
	}
	s.warnOfSkipped(reported)
	return reported
}
