package nodetest

import (
	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/testing/cluster"
)

// upgradeFeature raises the level of a feature.
func upgradeFeature(addresses []string, feature string, level int16) error {
	q := kmsg.NewPtrUpdateFeaturesRequest()
	u := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	const upgrade = 1
	u.Feature, u.MaxVersionLevel, u.UpgradeType = feature, level, upgrade
	q.FeatureUpdates = append(q.FeatureUpdates, u)
	return cluster.Ask(addresses, q, cluster.Accepted)
}

// registerController registers a controller that supports levels of one feature only.
func registerController(addresses []string, id int32, feature string, min, max int16) error {
	q := kmsg.NewPtrControllerRegistrationRequest()
	q.ControllerID, q.IncarnationID = id, uuid.New()
	f := kmsg.NewControllerRegistrationRequestFeature()
	f.Name, f.MinSupportedVersion, f.MaxSupportedVersion = feature, min, max
	q.Features = append(q.Features, f)
	return cluster.Ask(addresses, q, cluster.Accepted)
}
