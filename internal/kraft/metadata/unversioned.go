package metadata

import (
	"slices"

	"kstorage/features"
	"kstorage/internal/base/problem"
)

// confluentVersionName is the feature that Confluent Server finalizes in place of metadata.version.
const confluentVersionName = "confluent.metadata.version"

// UnsupportedServer returns a problem if the finalized levels are those of Confluent Server, else nil. Such a cluster
// has no metadata.version, but is neither new nor old, so the advice for those would be wrong.
func UnsupportedServer(finalized []features.Level) *problem.Problem {
	has := func(name string) bool {
		return slices.ContainsFunc(finalized, func(l features.Level) bool { return l.Name == name && l.Level > 0 })
	}
	if has(features.MetadataVersionName) || !has(confluentVersionName) {
		return nil
	}
	return &problem.Problem{
		What:  "the cluster runs Confluent Server, which is not supported",
		Where: "it has finalized " + confluentVersionName + " instead of metadata.version",
		Fix:   "keep its metadata as it is, and use Confluent's own tools and controllers: see COMPAT.md",
	}
}

// FixOldVersion is the way out for a cluster that CheckVersion refuses.
const FixOldVersion = "run Kafka 3.9 on all nodes, raise the level, and wait until they have caught up:\n" +
	"kafka-features.sh --bootstrap-server HOST:PORT upgrade --metadata 3.9"

// CheckVersion returns a *problem.Problem if the image has a cluster, but no metadata.version. Kafka before 3.3 wrote
// none, and Kafka 3.9 runs such a cluster at 3.0-IV1 until the operator raises the level. The log of an upgraded
// cluster passes through this state, so the caller checks the newest image only.
//
// The image of a new cluster is empty, also after an interrupted bootstrap: the first batch has the metadata.version,
// and an unfinished transaction does not count.
func (i *Image) CheckVersion() error {
	topics, _ := i.Topics()
	if i.MetadataVersion() != 0 || topics+tablesOf(i).brokers.Len()+tablesOf(i).configs.Len()+tablesOf(i).acls.Len() == 0 {
		return nil
	}
	if unsupported := UnsupportedServer(i.FinalizedFeatures()); unsupported != nil {
		return unsupported
	}
	return &problem.Problem{
		What:  "the cluster still has the metadata.version of Kafka 3.2 or older, which only Kafka 3.x can run",
		Where: "the cluster metadata has brokers or topics, but no FeatureLevelRecord for metadata.version",
		Fix: FixOldVersion + "\nif the other voters have the new level and a leader, this node is only behind, " +
			"and you can replace its metadata instead: see docs/replace-a-disk.md",
	}
}
