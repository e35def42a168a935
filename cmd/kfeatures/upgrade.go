package main

import (
	"context"
	"fmt"
	"slices"

	"kstorage/features"
	"kstorage/internal/tools/client"
	"kstorage/internal/tools/health"
)

// versionIn returns the metadata.version among the levels, or 0.
func versionIn(levels []features.Level) features.MetadataVersion {
	return features.MetadataVersion(health.LevelOf(levels, features.MetadataVersionName).Level)
}

// howKafkaCanJoin returns the advice for leaving a level with ClusterIdRecord.
func (s *session) howKafkaCanJoin(level features.MetadataVersion) string {
	release := level.WithoutClusterID().Release()
	command := s.Connection().Kfeatures("downgrade", "--release-version", release, "--wait")
	return fmt.Sprintf("to let Kafka %s or newer join, run %v", release, command)
}

// fixUpgradeWithoutID returns the way out of an upgrade from a level with ClusterIdRecord to one of Kafka's, or "".
func (s *session) fixUpgradeWithoutID(present, wanted features.MetadataVersion) string {
	withID := wanted.WithClusterID()
	switch {
	case present.DropsClusterID(wanted):
		return fmt.Sprintf("the cluster is at %v, which is above %v; %s", present, wanted, s.howKafkaCanJoin(present))
	case present.SupportsClusterID() && withID != wanted && withID > present:
		return fmt.Sprintf("the cluster has its id in the metadata, so pass --release-version %v", withID)
	}
	return ""
}

// fixUpgradeOfKafka explains why Kafka nodes block a level with ClusterIdRecord, or returns "". The refusal has only a
// range of numbers, as if a newer Kafka would do.
func (s *session) fixUpgradeOfKafka(o *changeOptions, u levelUpdate) string {
	isByKafka := func(refusal error) bool { return client.BlockedByKafka(refusal, o.releaseVersion.IsSet()) }
	if !client.ExcludesKafka(u.wanted) || !slices.ContainsFunc(u.Refused, isByKafka) {
		return ""
	}
	return fmt.Sprintf("only kstorage nodes support metadata.version %v; to see the levels that this cluster supports, "+
		"run: %v", versionIn(u.wanted), s.Connection().Kfeatures("plan"))
}

// kafkaCannotJoin names the cost of such a level.
func (s *session) kafkaCannotJoin(level features.MetadataVersion) string {
	return fmt.Sprintf("Apache Kafka cannot join a cluster at metadata.version %v; %s", level, s.howKafkaCanJoin(level))
}

// warnIfKafkaCannotJoin warns of an upgrade that reaches such a level. It also warns if the outcome is unknown,
// because a repeated command may find that level in place, and then does not warn.
func (s *session) warnIfKafkaCannotJoin(u levelUpdate) {
	if client.ExcludesKafka(u.before) || !client.ExcludesKafka(u.wanted) {
		return
	}
	i := slices.Index(u.wanted, health.LevelOf(u.wanted, features.MetadataVersionName))
	switch {
	case u.MaybeDone:
		s.Warn("the upgrade may have been committed, and " + s.kafkaCannotJoin(versionIn(u.wanted)))
	case u.Err == nil && u.Refused[i] == nil:
		s.Warn(s.kafkaCannotJoin(versionIn(u.wanted)))
	}
}

// upgradeToNamed upgrades to levels that the user has named, after it has warned of the consequences.
func (s *session) upgradeToNamed(
	ctx context.Context, o *changeOptions, cluster *client.Cluster, wanted []features.Level,
) error {
	request := health.ByName
	if o.releaseVersion.IsSet() {
		request = health.WithRelease
	}
	v, err := cluster.Features().ViewBeforeUpgrade(ctx, wanted, request)
	if err != nil {
		return s.report(ctx, o, cluster, undecided(wanted, err))
	}
	s.WarnAll(v.Unseen)
	s.WarnAll(health.NewerWarnings(v.Levels))
	s.WarnAll(health.Consequences(v, wanted))
	s.WarnAll(v.UncheckedVoterWarnings(versionIn(wanted)))
	return s.raise(ctx, o, cluster, v, wanted)
}

// raise is the last step of every upgrade: it sends the levels, and reports what has changed.
func (s *session) raise(
	ctx context.Context, o *changeOptions, cluster *client.Cluster, v *health.View, wanted []features.Level,
) error {
	raise := client.Raise{Levels: wanted, ValidateOnly: o.dryRun.On, Warn: s.Warn}
	u := levelUpdate{before: v.Levels, wanted: wanted, Outcome: raise.Run(ctx, cluster, v)}
	// Kafka's upgrade guide has this step for static quorums too, and its user has not asked for kraft.version by name.
	if i := slices.IndexFunc(u.Refused, client.StaysStatic); i >= 0 && o.releaseVersion.IsSet() {
		s.Warn(fmt.Sprintf("%v is left out. %v", u.wanted[i], u.Refused[i]))
		u.wanted = slices.Delete(u.wanted, i, i+1)
		u.Refused = slices.Delete(u.Refused, i, i+1)
	}
	s.warnIfKafkaCannotJoin(u)
	return s.report(ctx, o, cluster, u)
}
