package format

import (
	"testing"

	"kstorage/internal/base/kafkaid"
	"kstorage/internal/testing/crashdisk"
)

func TestNewClusterID(t *testing.T) {
	first, second := NewClusterID(), NewClusterID()
	if id, err := kafkaid.Parse(first); err != nil || kafkaid.String(id) != first || first == second {
		t.Errorf("got %q and %q", first, second)
	}
}

func TestLineBreakIsRefusedOnlyForANewCluster(t *testing.T) {
	for _, id := range []string{"a\nb", "a\rb"} {
		d := crashdisk.New()
		first := standaloneOptions("/d1")
		first.ClusterID, first.IgnoreFormatted = &id, true
		if err := formatOn(d, first); !refused(BadClusterID)(err) {
			t.Errorf("%q for a new cluster: %v", id, err)
		}
		joining := first
		joining.Standalone, joining.NoInitialControllers = false, true
		if err := formatOn(d, joining); err != nil {
			t.Errorf("%q for a node that joins: %v", id, err)
		}
		if err := formatOn(d, first); err != nil {
			t.Errorf("%q for a formatted node: %v", id, err)
		}
	}
}
