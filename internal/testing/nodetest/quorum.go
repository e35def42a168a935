package nodetest

import (
	"fmt"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/errorcode"
	"kstorage/internal/testing/cluster"
)

// upgradeFeature raises the level of a feature.
func upgradeFeature(addresses []string, feature string, level int16) error {
	q := kmsg.NewPtrUpdateFeaturesRequest()
	u := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	const upgrade = 1
	u.Feature, u.MaxVersionLevel, u.UpgradeType = feature, level, upgrade
	q.FeatureUpdates = append(q.FeatureUpdates, u)
	return cluster.Ask(addresses, q, accepted)
}

// registerController registers a controller that supports levels of one feature only.
func registerController(addresses []string, id int32, feature string, min, max int16) error {
	q := kmsg.NewPtrControllerRegistrationRequest()
	q.ControllerID, q.IncarnationID = id, uuid.New()
	f := kmsg.NewControllerRegistrationRequestFeature()
	f.Name, f.MinSupportedVersion, f.MaxSupportedVersion = feature, min, max
	q.Features = append(q.Features, f)
	return cluster.Ask(addresses, q, accepted)
}

// accepted ends with the answer of the active controller.
func accepted(r kmsg.Response) (bool, error) {
	code := errorcode.Of(r)
	if code == 0 {
		return true, nil
	}
	return code != kerr.NotController.Code, fmt.Errorf("%s: %+v", errorcode.Name(code), r)
}
