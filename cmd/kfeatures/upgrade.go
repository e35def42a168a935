package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"kstorage/features"
	"kstorage/internal/tools/client"
	"kstorage/internal/tools/health"
)

// warnThatKafkaCannotJoin names the cost of 4.4-KIP1262, and the way back.
func (s *session) warnThatKafkaCannotJoin() {
	back := s.Connection().Kfeatures("downgrade", "--release-version", features.BaseOfKIP1262.Release(), "--wait")
	s.Warn(fmt.Sprintf("Apache Kafka cannot join a cluster at metadata.version %v; to go back, run %v",
		features.KIP1262, back))
}

// upgradeToNamed upgrades to levels that the user has named, after it has warned of the consequences.
func (s *session) upgradeToNamed(
	ctx context.Context, o *changeOptions, cluster *client.Cluster, wanted []features.Level,
) error {
	v, err := cluster.Features().ViewBeforeUpgrade(ctx, wanted)
	if err != nil {
		return s.report(ctx, o, cluster, wanted, nil, err)
	}
	s.WarnAll(v.Unseen)
	s.WarnAll(health.Consequences(v, wanted))
	return s.raise(ctx, o, cluster, v, wanted)
}

// raise is the last step of every upgrade: it sends the levels, and reports what has changed.
func (s *session) raise(
	ctx context.Context, o *changeOptions, cluster *client.Cluster, v *health.View, wanted []features.Level,
) error {
	refused, err := cluster.Features().Raise(ctx, v, wanted, o.dryRun.On)
	// Kafka's upgrade guide has this step for static quorums too, and its user has not asked for kraft.version by name.
	if i := slices.IndexFunc(refused, client.StaysStatic); i >= 0 && o.releaseVersion.IsSet() {
		s.Warn(fmt.Sprintf("%v is left out. %v", wanted[i], refused[i]))
		wanted = slices.Delete(wanted, i, i+1)
		refused = slices.Delete(refused, i, i+1)
	}
	isAccepted := err == nil && errors.Join(refused...) == nil
	hasExcludedKafka := client.ExcludesKafka([]features.Level{v.Level(features.MetadataVersionName)})
	if isAccepted && client.ExcludesKafka(wanted) && !hasExcludedKafka {
		s.warnThatKafkaCannotJoin()
	}
	return s.report(ctx, o, cluster, wanted, refused, err)
}

// upgradeToLatest is upgrade --latest.
func (s *session) upgradeToLatest(ctx context.Context, o *changeOptions, cluster *client.Cluster) error {
	plan, v, err := client.PlanLatest(ctx, cluster)
	if err != nil {
		return err
	}
	for _, p := range plan.Blockers {
		s.Warn(p.What + "; " + strings.ReplaceAll(p.Fix, "\n", "; "))
	}
	s.WarnAll(v.Unseen)
	s.WarnAll(plan.Warnings)
	if plan.Levels == nil {
		present := v.Level(features.MetadataVersionName)
		outcome := "There is nothing to upgrade"
		if len(plan.Blockers) > 0 {
			outcome = "The upgrade is blocked"
		}
		return s.printUpdate(s.updateDocument(o, nil, nil),
			fmt.Sprintf("%s: %s stays at %s.\n", outcome, present.Name, levelText(present.Name, present.Level)))
	}
	sortLevels(plan.Levels)
	return s.raise(ctx, o, cluster, v, plan.Levels)
}
