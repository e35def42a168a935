package main

import (
	"fmt"
	"slices"

	"kstorage/features"
	"kstorage/internal/tools/client"
	"kstorage/internal/tools/health"
)

// An upgrade to 4.4-KIP1262 is the same request as any other. The leader adds the ClusterIdRecord to it, in
// featureRecords of internal/kraft/controller/features.go. So this program only explains the consequences.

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
		return fmt.Sprintf("the cluster id is committed to the metadata log; to keep it there, pass --release-version %v",
			withID)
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
		"run: %v", health.VersionIn(u.wanted), s.Connection().Kfeatures("plan"))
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
		s.Warn("the upgrade may have been committed, and " + s.kafkaCannotJoin(health.VersionIn(u.wanted)))
	case u.Err == nil && u.Refused[i] == nil:
		s.Warn(s.kafkaCannotJoin(health.VersionIn(u.wanted)))
	}
}
