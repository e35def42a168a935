package node

import (
	"slices"
	"testing"

	"kstorage/features"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/server/replica"
)

// What ApiVersions says of features: kraft.version only where the node knows its cluster, for no leader is to make a
// voter of one that does not; the epoch of a controller's is where they changed, of a broker's that of its image.
func TestVersions(t *testing.T) {
	levels := []features.Level{{Name: "metadata.version", Level: 33}}
	noOp := &record.NoOp{}
	m := loaded(t, finalized("metadata.version", 33))
	value, err := noOp.AppendValue(nil)
	if err == nil {
		err = m.Replay(record.AppendBatch(nil, record.BatchHeader{BaseOffset: 1}, record.Entry{Value: value}))
	}
	if err != nil {
		t.Fatal(err)
	}
	none, unleveled := metadata.NewImage(), loaded(t, noOp).Image()
	for _, tt := range []struct {
		reason            string
		v                 replica.View
		controller        int64
		broker            int64
		kraft, identified bool
	}{
		{"at the start", replica.View{Image: none}, -1, -1, false, false},
		{"a cluster without an id yet", replica.View{Image: unleveled}, -1, -1, false, false},
		{"a cluster", replica.View{Image: m.Image(), Levels: levels, ClusterID: "x"}, 0, 1, true, true},
		{"a cluster that has the id of before", replica.View{Image: none, ClusterID: "x"}, -1, -1, true, true},
	} {
		t.Run(tt.reason, func(t *testing.T) {
			n := &node{views: viewsOf(tt.v)}
			n.settings.Controller.Supported = features.Claims(false)
			controller, broker := n.versions(), n.brokerVersions()
			if controller.FinalizedEpoch != tt.controller || broker.FinalizedEpoch != tt.broker {
				t.Errorf("epochs %d and %d", controller.FinalizedEpoch, broker.FinalizedEpoch)
			}
			if controller.ClusterID != "" || (broker.ClusterID != "") != tt.identified {
				t.Errorf("identities %q and %q", controller.ClusterID, broker.ClusterID)
			}
			isKRaft := func(f features.Range) bool { return f.Name == features.KRaftVersionName }
			if slices.ContainsFunc(controller.SupportedFeatures, isKRaft) != tt.kraft {
				t.Errorf("supported: %v", controller.SupportedFeatures)
			}
		})
	}
}
