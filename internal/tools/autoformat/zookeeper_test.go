package autoformat

import (
	"cmp"
	"strings"
	"testing"

	"kstorage/features"
	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/storage/storedlog"
)

func TestAdviceForRollback(t *testing.T) {
	const ownID = 4
	for _, c := range []struct {
		name, level string
		registered  int32
		advises     bool
	}{
		{"the level allows a rollback", "3.9-IV0", ownID, true},
		{"the level rules it out", "4.4-IV2", ownID, false},
		{"that level is of a cluster without the broker", "4.4-IV2", ownID + 1, true},
	} {
		level, err := features.ParseVersion(c.level, false)
		if err != nil {
			t.Fatal(err)
		}
		image := metadata.NewImage()
		broker := metadata.Broker{ID: c.registered}
		finalized := &record.FeatureLevel{Name: features.MetadataVersionName, FeatureLevel: int16(level)}
		for _, r := range []record.Record{finalized, broker.Record(level)} {
			if err := image.Replay(r, image.Offset+1); err != nil {
				t.Fatal(err)
			}
		}
		n := joiningNode{node: &node{migration: storedlog.Migration{Stage: storedlog.LogMissing}}}
		n.Config = &config.Config{NodeID: ownID}
		refusal := n.judgeRollback(newClusterView(report{}, metadata.Outline{Image: image}, ownID))
		fix := n.withRollback(cmp.Or(refusal, &problem.Problem{Fix: "mount the disk"})).Fix
		if strings.Contains(fix, storedlog.FixRollback) != c.advises {
			t.Errorf("%s: %s", c.name, fix)
		}
	}
}
