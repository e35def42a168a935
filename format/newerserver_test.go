package format

import (
	"slices"
	"testing"

	"kstorage/features"
)

func TestLevelsOfANewerServer(t *testing.T) {
	const (
		newer     = "Kafka 9.9 is newer than this release of kstorage"
		noEffect  = ". This run writes no feature level. Upgrade kstorage"
		isRefused = "refused"
	)
	bootstraps := ". The bootstrap metadata gets metadata.version " + features.LatestKafka.String() + ". Upgrade kstorage"
	unknownFeature := features.Level{Name: "future.version", Level: 1}
	unknownLevel := features.Level{Name: "group.version", Level: 99}
	unknownVersion := features.Level{Name: features.MetadataVersionName, Level: 99}
	controller := func(o *Options) {}
	broker := func(o *Options) {
		o.Controller = false
		o.Standalone = false
	}
	for _, c := range []struct {
		name      string
		role      func(*Options)
		formatted bool
		levels    []features.Level
		version   string // NewerServer.Version
		want      string // the only warning, "" for none, or isRefused
	}{
		{name: "a restart with known levels", role: controller, formatted: true},
		{name: "a new broker", role: broker, want: newer + noEffect},
		{name: "a new cluster", role: controller, want: newer + bootstraps},
		{name: "a new cluster at an unknown release", role: controller, version: "9.9",
			want: newer + ", which does not support metadata.version 9.9" + bootstraps},
		{name: "a restart with unknown levels", role: controller, formatted: true,
			levels: []features.Level{unknownFeature, unknownLevel},
			want:   newer + ", which does not support future.version=1 or group.version=99" + noEffect},
		{name: "a new broker with an unknown version", role: broker, levels: []features.Level{unknownVersion},
			want: newer + ", which does not support metadata.version=99" + noEffect},

		{name: "an unknown feature to write", role: controller, levels: []features.Level{unknownFeature}, want: isRefused},
		{name: "an unknown level to write", role: controller, levels: []features.Level{unknownLevel}, want: isRefused},
		{name: "an unknown version to write", role: controller, levels: []features.Level{unknownVersion}, want: isRefused},
		{name: "an unknown kind of quorum", role: controller, formatted: true,
			levels: []features.Level{{Name: features.KRaftVersionName, Level: 99}}, want: isRefused},
		{name: "a level without a name", role: broker, levels: []features.Level{{Level: 1}}, want: isRefused},
		{name: "a negative level of an unknown feature", role: broker,
			levels: []features.Level{{Name: "future.version", Level: -1}}, want: isRefused},
		{name: "a level of kstorage", role: broker,
			levels: []features.Level{{Name: features.MetadataVersionName, Level: 1262}}, want: isRefused},
		{name: "an unknown feature that is disabled", role: broker, levels: []features.Level{{Name: "future.version"}},
			want: newer + ", which does not support future.version=0" + noEffect},
		{name: "an unknown version without a cluster id", levels: []features.Level{unknownVersion}, want: isRefused,
			role: all(broker, withoutID, func(o *Options) { o.Server = nil })},
		{name: "a restart that names known levels", role: controller, formatted: true,
			levels: []features.Level{{Name: features.MetadataVersionName, Level: 33}, {Name: "group.version", Level: 1}}},
		{name: "a negative level", role: broker, levels: []features.Level{{Name: "group.version", Level: -1}},
			want: isRefused},
		{name: "an unknown level without a newer server", role: func(o *Options) { o.NewerServer = nil }, formatted: true,
			levels: []features.Level{unknownFeature}, want: isRefused},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := standaloneOptions("/d1")
			o.ClusterID = new(otherID)
			o.IgnoreFormatted = true
			d := diskWith(t, nil)
			if c.formatted {
				if err := mustPlan(t, o, d).Apply(); err != nil {
					t.Fatal(err)
				}
			}
			o.NewerServer = &NewerServer{Release: "9.9", Version: c.version}
			o.Server = features.NewestRelease()
			o.Features = c.levels
			if c.version != "" {
				o.Release = features.LatestKafka
			}
			c.role(&o)
			p, err := newPlan(o, d)
			if (err != nil) != (c.want == isRefused) {
				t.Fatalf("got the error %v", err)
			}
			want := slices.DeleteFunc([]string{c.want}, func(text string) bool { return text == "" })
			if err == nil && !slices.Equal(p.Warnings, want) {
				t.Errorf("got %q, want %q", p.Warnings, want)
			}
		})
	}
}
