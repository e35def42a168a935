package format

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"kstorage/features"
)

// TestRefusalWithoutID: the refusal names the node's own server, and advises a level that keeps the chosen one.
func TestRefusalWithoutID(t *testing.T) {
	type row struct {
		change func(*Options)
		reason string
		level  features.MetadataVersion // that the hint offers instead of an id; 0: none
	}
	newest := features.NewestRelease()
	rows := []row{
		{change: func(o *Options) { o.Server = release("4.0.0") }, reason: "servers of Kafka 4.0 need a cluster id"},
		{
			change: func(o *Options) { o.Server, o.NewerServer = newest, &NewerServer{Release: "6.9"} },
			reason: fmt.Sprintf("servers of Kafka 6.9 need a cluster id at metadata.version %v", features.LatestKafka),
		},
	}
	for _, v := range features.Versions() {
		if v.SupportsClusterID() || !v.Includes(features.Baseline) {
			continue
		}
		level := v.WithClusterID()
		if !v.Production() {
			level = features.LatestKafka.WithClusterID()
		}
		rows = append(rows, row{
			change: func(o *Options) { o.Release, o.Unstable = v, true },
			reason: fmt.Sprintf("metadata.version %v needs a cluster id", v),
			level:  level,
		})
	}
	for _, want := range rows {
		o := Options{NodeID: 1, Broker: true, LogDirs: []string{t.TempDir()}}
		want.change(&o)
		_, err := New(o)
		refusal, ok := errors.AsType[*Refusal](err)
		if !ok || refusal.Reason != want.reason {
			t.Errorf("%v, want %s", err, want.reason)
			continue
		}
		first, second, _ := strings.Cut(refusal.Hint, "\n")
		alternative := ""
		if want.level != 0 {
			alternative = fmt.Sprintf("or pass --release-version %v, with which the cluster chooses an id itself", want.level)
		}
		if !strings.HasPrefix(first, "pass --cluster-id ") || second != alternative {
			t.Errorf("%s: the hint is %q", want.reason, refusal.Hint)
		}
	}
}
