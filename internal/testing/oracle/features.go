package oracle

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
)

var featureKinds = []kind{
	{"features", 4, (*Traffic).updateFeatures},
	{"features", 1, (*Traffic).registerController},
	{"features", 1, (*Traffic).unregisterController},
}

// updateFeatures changes the level of a feature: mostly to a higher one, if that is possible.
func (t *Traffic) updateFeatures() kmsg.Request {
	q := kmsg.NewPtrUpdateFeaturesRequest()
	q.Version = int16(t.random.IntN(3))
	q.TimeoutMillis = timeoutMillis
	q.ValidateOnly = q.Version > 0 && t.oneIn(5)
	f := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	names := []string{features.MetadataVersionName, "nonsense"}
	for _, feature := range features.All() {
		if feature.Name() != features.KRaftVersionName {
			names = append(names, feature.Name())
		}
	}
	f.Feature = pick(t, names...)
	f.MaxVersionLevel = t.image.FeatureLevel(f.Feature) + pick[int16](t, 1, 1, 1, 2, 0, -1, -2)
	if f.UpgradeType = 1; q.Version > 0 && t.oneIn(3) {
		f.UpgradeType = pick[int8](t, 0, 2, 2, 3, 4)
	}
	q.FeatureUpdates = append(q.FeatureUpdates, f)
	return q
}

func (t *Traffic) registerController() kmsg.Request {
	q := kmsg.NewPtrControllerRegistrationRequest()
	q.ControllerID = pick[int32](t, 1, 1, 7)
	q.IncarnationID = [16]byte{15: byte(t.random.IntN(3))}
	l := kmsg.NewControllerRegistrationRequestListener()
	l.Name, l.Host, l.Port = "CONTROLLER", "localhost", 9093
	q.Listeners = append(q.Listeners, l)
	for _, r := range features.Claims(false) {
		if r.Name == features.ClusterIDName || t.oneIn(50) {
			continue
		}
		f := kmsg.NewControllerRegistrationRequestFeature()
		f.Name, f.MinSupportedVersion, f.MaxSupportedVersion = r.Name, r.Min, r.Max
		q.Features = append(q.Features, f)
	}
	return q
}

func (t *Traffic) unregisterController() kmsg.Request {
	q := kmsg.NewPtrUnregisterControllerRequest()
	q.ControllerID = pick[int32](t, 1, 7, 7, 8)
	return q
}
