package replica

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"kstorage/features"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
)

// TestUnknownMetadata: an operator that starts an older release learns which one the cluster needs.
func TestUnknownMetadata(t *testing.T) {
	supported := fmt.Sprintf("it supports 7 (3.3-IV3) to %d (%[1]s), and 1262 (4.4-KIP1262)", features.LatestKafka)
	const runNewer = "upgrade kstorage to a release that supports the cluster's metadata.version"
	for _, test := range []struct {
		reason string
		values [][]byte
		what   string
		fix    string
	}{
		{"a level to come", [][]byte{level(1000)},
			"the cluster has metadata.version 1000, which is too new for this release: " + supported,
			runNewer},
		{"a level of Apache Kafka that was ours", [][]byte{level(35)},
			"the cluster has metadata.version 35, which is too new for this release: ",
			runNewer},
		{"a level of before", [][]byte{level(5)},
			"the cluster has metadata.version 5, which is too old for this release: " + supported,
			"upgrade metadata.version to 7 (3.3-IV3) with the release that the cluster runs now, then start this one"},
		{"a record to come", [][]byte{level(34), {1, 31, 0, 0}},
			"the cluster metadata, at metadata.version 34 (4.5-IV0), has a record that this release does not know: " +
				"unknown apiKey 31",
			runNewer},
		{"corruption", [][]byte{{1, 12, 0, 9}}, "", ""},
	} {
		t.Run(test.reason, func(t *testing.T) {
			l := metadata.NewLoader(metadata.SnapshotPolicy{}, 0)
			var reason error
			for i, v := range test.values {
				if reason == nil {
					reason = l.Replay(record.AppendBatch(nil, record.BatchHeader{BaseOffset: int64(i)}, record.Entry{Value: v}))
				}
			}
			err := explainUnknown(reason, "/m/__cluster_metadata-0", l.Image().MetadataVersion())
			if !errors.Is(err, reason) {
				t.Errorf("the cause is lost: %v", err)
			}
			e, ok := errors.AsType[*problem.Problem](err)
			switch {
			case test.what == "" && ok, test.what != "" && !ok:
				t.Errorf("%v", err)
			case ok && (!strings.HasPrefix(e.What, test.what) || e.Fix != test.fix ||
				!strings.Contains(e.Where, "of the metadata log /m/__cluster_metadata-0")):
				t.Errorf("%+v", e)
			}
		})
	}
}
