package health

import (
	"testing"

	"kstorage/features"
)

func TestNeedsRegistration(t *testing.T) {
	for name, test := range map[string]struct {
		level  string
		target features.MetadataVersion
		want   bool
	}{
		"a standby may lack the level":   {"3.6", features.Baseline, true},
		"the level with the cluster id":  {"3.3", features.KIP1262, true},
		"every release has the level":    {"3.6", oldestRelease, false},
		"the controllers register":       {"3.7-IV0", features.Baseline, false},
		"the cluster has its id already": {"4.4-KIP1262", features.KIP1262, false},
	} {
		v := upgradable()
		at(v, test.level)
		if got := v.NeedsRegistration(ReleaseTarget(test.target).Levels); got != test.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
