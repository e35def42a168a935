package main

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
)

func TestWhyRefused(t *testing.T) {
	const version, kraft, group = features.MetadataVersionName, features.KRaftVersionName, "group.version"
	supported := []features.Range{{Name: version, Min: 7, Max: 33}, {Name: kraft, Max: 1}, {Name: group, Max: 1}}
	tests := []struct {
		name, command, feature string
		present, wanted        int16
		want                   string // a part of the reason; "" if the levels show none
	}{
		{"an upgrade that the levels allow", upgrade, version, 25, 33, ""},
		{"an upgrade to the level with the cluster id", upgrade, version, 33, 1262, ""},
		{"the downgrade from that level", downgrade, version, 1262, 33, ""},
		{"a downgrade that loses nothing", downgrade, version, 25, 23, ""},
		{"the present level", downgrade, kraft, 1, 1, ""},
		{"a feature that is off, and that the node lacks", disable, "share.version", 0, 0, ""},
		{"a downgrade from a level of a newer Kafka", downgrade, version, 40, 33, ""},
		{"an upgrade that lowers", upgrade, version, 33, 25, "is at 4.4-IV2, which is above 4.0-IV3"},
		{"a downgrade that raises", downgrade, group, 0, 1, "is at 0, which is below 1"},
		{"a downgrade to the level with the cluster id", downgrade, version, 33, 1262, "which is below 4.4-KIP1262"},
		{"a downgrade that loses metadata", downgrade, version, 25, 22, "cannot go below 4.0-IV1"},
		{"the same from the level with the cluster id", downgrade, version, 1262, 32, "cannot go below 4.4-IV2"},
		{"a level above the range", upgrade, version, 1262, 99, "only the levels from 3.3-IV3 to 4.4-IV2"},
		{"metadata.version 0", disable, version, 33, 0, "cannot be turned off"},
		{"kraft.version 0", disable, kraft, 1, 0, "cannot become static again"},
		{"a feature that the node lacks", upgrade, "share.version", 0, 1, "has no feature share.version"},
		{"a feature that no release has", disable, "queue.version", 0, 0, "has no feature queue.version"},
	}
	for _, tt := range tests {
		present := features.Level{Name: tt.feature, Level: tt.present}
		wanted := features.Level{Name: tt.feature, Level: tt.wanted}
		got := whyRefused(present, wanted, features.RangeOf(supported, tt.feature), tt.command == upgrade)
		if !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestUnmetRequirement(t *testing.T) {
	elr := features.Level{Name: "eligible.leader.replicas.version", Level: 1}
	// Level 40 is a newer Kafka's, and Confluent Server has none.
	for level, isTooLow := range map[int16]bool{21: true, 22: true, 23: false, 40: false, 1262: false, 0: false} {
		got := unmetRequirement(elr, []features.Level{{Name: features.MetadataVersionName, Level: level}})
		if (got != "") != isTooLow {
			t.Errorf("at metadata.version %d: %q", level, got)
		}
	}
}

// The result of a refused update does not wait long for the request that only its advice needs.
func TestNodesHangAfterRefusal(t *testing.T) {
	onFakeTime(t, func(t *testing.T, q *quorum) {
		var hasRefused atomic.Bool
		for id, n := range q.nodes {
			n.Respond = func(r kmsg.Request) kmsg.Response {
				if hasRefused.Load() {
					<-q.ctx.Done()
					return nil
				}
				if r.Key() != kmsg.UpdateFeatures.Int16() {
					return q.respond(id, r)
				}
				hasRefused.Store(true)
				return &kmsg.UpdateFeaturesResponse{ErrorCode: kerr.InvalidUpdateVersion.Code, ErrorMessage: new("No.")}
			}
		}
		got := q.line("--bootstrap-controller %s upgrade --feature group.version=10 --timeout 10m", q.addresses(1, 2, 3))
		if got.exit != 1 || got.stdout != "Could not upgrade group.version to 10. No.\n" || got.took > 3*time.Second {
			t.Errorf("%+v", got)
		}
	})
}
