package controller

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
)

// Upgrade types of an UpdateFeaturesRequest (KIP-584, KIP-778).
const (
	upgrade         int8 = 1
	safeDowngrade   int8 = 2
	unsafeDowngrade int8 = 3
)

// FeatureUpdate is the decision on an UpdateFeaturesRequest. Response is valid once the other fields are carried out.
// If it has an error, there is nothing to do.
type FeatureUpdate struct {
	Response *kmsg.UpdateFeaturesResponse
	// KRaftVersion is the level to which the consensus layer must raise kraft.version before Records are appended, or 0.
	// If it refuses, call FailKRaftVersion.
	KRaftVersion int16
	Records      []record.Record
}

// FailKRaftVersion refuses the request because the consensus layer refused the new kraft.version.
func (u *FeatureUpdate) FailKRaftVersion(code int16, reason string) {
	u.fail(code, fmt.Sprintf("Invalid upgrade of kraft.version to KRAFT_VERSION_%d because %s", u.KRaftVersion, reason))
}

func (u *FeatureUpdate) fail(code int16, reason string) {
	u.Records, u.KRaftVersion = nil, 0
	u.Response.ErrorCode = code
	u.Response.ErrorMessage = message("The update failed for all features since the following feature had an error: %s",
		reason)
	u.Response.Results = nil
}

// UpdateFeatures decides on an UpdateFeaturesRequest. It accepts all updates or none. The error messages are Kafka's,
// because its tools print them.
//
// The first level of metadata.version with ClusterIdRecord comes with that record, in the same batch. A controller that
// does not know the cluster id refuses the level (KIP-1262).
func (c *Controller) UpdateFeatures(q *kmsg.UpdateFeaturesRequest) FeatureUpdate {
	u := FeatureUpdate{Response: q.ResponseKind().(*kmsg.UpdateFeaturesResponse)}
	// The last update of a feature counts. Unlike Kafka: features are checked in the request's order, there in that of a
	// hash map.
	updates := map[string]kmsg.UpdateFeaturesRequestFeatureUpdate{}
	var names []string
	for _, f := range q.FeatureUpdates {
		if _, again := updates[f.Feature]; !again {
			names = append(names, f.Feature)
		}
		if q.Version == 0 { // version 0 has AllowDowngrade instead, which Kafka ignores
			f.UpgradeType = upgrade
		}
		updates[f.Feature] = f
		if q.Version < 2 {
			result := kmsg.NewUpdateFeaturesResponseResult()
			result.Feature, result.ErrorMessage = f.Feature, message("NONE")
			u.Response.Results = append(u.Response.Results, result)
		}
	}
	for _, name := range names {
		level, kind := updates[name].MaxVersionLevel, updates[name].UpgradeType
		if reason := c.checkUpdate(name, level, kind, updates); reason != "" {
			u.fail(kerr.InvalidUpdateVersion.Code, reason)
			return u
		}
		switch {
		case name != features.KRaftVersionName:
			u.Records = append(u.Records, c.featureRecords(name, level)...)
		case kind == upgrade:
			if level > c.kraftVersion {
				u.KRaftVersion = level
			}
			u.Records = append(u.Records, &record.NoOp{})
		}
	}
	c.reportPending(u.Response)
	if q.ValidateOnly {
		u.Records = nil
	}
	return u
}

// finalized returns the finalized level of a feature, which may be kraft.version.
func (c *Controller) finalized(name string) int16 {
	if name == features.KRaftVersionName {
		return c.kraftVersion
	}
	return c.image.FeatureLevel(name)
}

// checkUpdate returns why a feature may not be set to a level, "" if it may. The order of the checks is Kafka's.
func (c *Controller) checkUpdate(
	name string, level int16, kind int8, updates map[string]kmsg.UpdateFeaturesRequestFeatureUpdate,
) string {
	refuse := func(format string, args ...any) string {
		return fmt.Sprintf("Invalid update version %d for feature %s. %s", level, name, fmt.Sprintf(format, args...))
	}
	if kind != upgrade && kind != safeDowngrade && kind != unsafeDowngrade {
		return refuse("The controller does not support the given upgrade type.")
	}
	if level < 0 {
		return refuse("A feature version cannot be less than 0.")
	}
	if name == features.ClusterIDName {
		withID := cmp.Or(c.image.MetadataVersion().WithClusterID(), features.LatestKafka.WithClusterID())
		return refuse("Nodes only announce this feature. To store the cluster id in the metadata, "+
			"upgrade with --release-version %v.", withID)
	}
	if reason := c.unsupported(name, level); reason != "" {
		return refuse("%s", reason)
	}
	// Levels are not totally ordered: 4.4-KIP1262 and 4.5-IV0 are two successors of 4.4-IV2.
	wanted, current := features.Level{Name: name, Level: level}, features.Level{Name: name, Level: c.finalized(name)}
	lowers, raises := !wanted.Includes(current), !current.Includes(wanted)
	switch {
	case lowers && raises:
		return refuse("%v and %v do not include each other.", current, wanted)
	case lowers && kind == upgrade:
		return refuse("Can't downgrade the version of this feature without setting the upgrade type to either " +
			"safe or unsafe downgrade.")
	case raises && kind != upgrade:
		return refuse("Can't downgrade to a newer version.")
	case name == features.KRaftVersionName && lowers:
		return refuse("Can't downgrade the version of this feature.")
	case name == features.KRaftVersionName:
		return ""
	case name == features.MetadataVersionName && lowers && !c.dropsClusterID(level):
		return downgradeLoss(features.MetadataVersion(level), features.MetadataVersion(current.Level), kind)
	case name == features.MetadataVersionName:
		if reason := c.clusterIDObstacle(features.MetadataVersion(level)); reason != "" {
			return refuse("%s", reason)
		}
		return ""
	}
	if _, ok := features.Lookup(name); !ok {
		return refuse("Feature %s not found.", name)
	}
	required, err := features.Requirements(wanted)
	if err != nil {
		return refuse("%v", err)
	}
	for _, r := range required {
		have := features.Level{Name: r.Name, Level: c.image.FeatureLevel(r.Name)}
		if other, ok := updates[r.Name]; ok {
			have.Level = other.MaxVersionLevel
		}
		if !have.Includes(r) {
			return refuse("%s could not be set to %d because it depends on %s level %d", name, level, r.Name, r.Level)
		}
	}
	return ""
}

// downgradeLoss returns why metadata.version may not be lowered, "" if no level in between has changed the metadata.
func downgradeLoss(level, current features.MetadataVersion, kind int8) string {
	for _, v := range features.Versions() {
		if current.Includes(v) && !level.Includes(v) && v.DidMetadataChange() {
			reason := "Refusing to perform the requested downgrade because it might delete metadata information."
			if kind == unsafeDowngrade {
				reason = "Unsafe metadata downgrade is not supported in this version."
			}
			return fmt.Sprintf("Unsupported metadata.version downgrade from %d to %d. %s", current, level, reason)
		}
	}
	return ""
}

func (c *Controller) dropsClusterID(level int16) bool {
	return c.image.MetadataVersion().DropsClusterID(features.MetadataVersion(level))
}

// clusterIDObstacle returns why a level that adds or drops the ClusterIdRecord may not be finalized, "" if it may.
func (c *Controller) clusterIDObstacle(level features.MetadataVersion) string {
	if c.dropsClusterID(int16(level)) {
		return c.downgradeObstacle()
	}
	if !level.SupportsClusterID() || c.image.MetadataVersion().SupportsClusterID() {
		return ""
	}
	if c.ClusterID() == "" {
		return "This controller does not know the id of the cluster, which has to be committed with it."
	}
	for _, id := range c.image.ReplicaBrokers() {
		if c.image.Broker(id) == nil {
			return fmt.Sprintf("Broker %d has replicas of %d partition(s), and is not known to support this level: "+
				"Kafka brokers cannot join at it.", id, c.image.Replicas(id))
		}
	}
	// Unlike Kafka: every voter must be registered. A voter that exits at the new record is lost to the quorum.
	return c.unregistered(c.voters)
}

// NotRegistered is in the message of each refusal that ends when a voter registers. No error code distinguishes them.
const NotRegistered = "has not registered"

// unregistered returns a refusal that names the first unregistered controller, or "". Its feature ranges are unknown.
func (c *Controller) unregistered(ids []int32) string {
	for _, id := range ids {
		if id != c.cfg.NodeID && !c.isRegistered(id) {
			return fmt.Sprintf("controller %d %s, and may not support this feature", id, NotRegistered)
		}
	}
	return ""
}

// unsupported returns a refusal that names a node without support for the level, or "". It checks this node, the
// registered brokers and the other controllers. A node supports a feature that it does not name only at level 0.
func (c *Controller) unsupported(name string, level int16) string {
	reason := func(role string, id int32, ranges []features.Range) string {
		r := features.RangeOf(ranges, name)
		switch {
		case features.Supports(ranges, features.Level{Name: name, Level: level}):
			return ""
		case r.Min == 0 && r.Max == 0:
			return fmt.Sprintf("%s %d does not support this feature.", role, id)
		case r.Min == r.Max:
			return fmt.Sprintf("%s %d only supports versions %d", role, id, r.Min)
		}
		return fmt.Sprintf("%s %d only supports versions %d-%d", role, id, r.Min, r.Max)
	}
	if why := reason("Local controller", c.cfg.NodeID, c.cfg.Supported); why != "" {
		return why
	}
	for _, b := range c.image.Brokers() {
		if why := reason("Broker", b.ID, b.Features); why != "" {
			return why
		}
	}
	if !c.image.MetadataVersion().SupportsControllerRegistration() {
		return ""
	}
	for _, other := range c.image.Controllers() {
		if other.ID == c.cfg.NodeID {
			continue
		}
		if why := reason("Controller", other.ID, other.Features); why != "" {
			return why
		}
	}
	removed := func(id int32) bool { return !c.isVoter(id) }
	return c.unregistered(slices.DeleteFunc(slices.Clone(c.cfg.StaticVoters), removed))
}

// featureRecords returns the record that sets a level, and the records that must accompany it.
func (c *Controller) featureRecords(name string, level int16) []record.Record {
	records := []record.Record{featureLevel(name, level)}
	switch {
	case name == features.MetadataVersionName &&
		features.MetadataVersion(level).SupportsClusterID() && !c.image.MetadataVersion().SupportsClusterID():
		records = append(records, clusterID(c.ClusterID()))
	case name == features.MetadataVersionName && c.dropsClusterID(level):
		records = append(records, c.markPending()...)
	case name == metadata.EligibleReplicasFeature && level > c.image.FeatureLevel(name):
		records = append(c.unifyMinInSyncReplicas(), records...)
	}
	if name == features.MetadataVersionName && features.MetadataVersion(level).SupportsControllerUnregistration() {
		records = append(records, c.deleteTombstones()...)
	}
	return records
}

// unifyMinInSyncReplicas makes min.insync.replicas one value for all brokers, which eligible leader replicas need
// (KIP-966).
func (c *Controller) unifyMinInSyncReplicas() []record.Record {
	var records []record.Record
	if _, ok := c.image.Config(config.OfServer, "", minInSyncReplicas); !ok {
		records = append(records, c.minInSyncDefault())
	}
	for _, broker := range c.image.Configured(config.OfServer, minInSyncReplicas) { // also of brokers that are gone
		if broker != "" {
			records = append(records, configResource{config.OfServer, broker}.record(setting{minInSyncReplicas, nil}))
		}
	}
	return records
}

// minInSyncDefault sets min.insync.replicas for all brokers.
func (c *Controller) minInSyncDefault() record.Record {
	value := strconv.Itoa(c.cfg.Settings.Int(minInSyncReplicas))
	return configResource{config.OfServer, ""}.record(setting{minInSyncReplicas, &value})
}

func featureLevel(name string, level int16) record.Record {
	return &record.FeatureLevel{Name: name, FeatureLevel: level}
}

func clusterID(id string) record.Record {
	return &record.ClusterID{ClusterID: id}
}
