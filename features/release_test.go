package features

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestParseRelease(t *testing.T) {
	for _, tt := range []struct{ version, want string }{
		{"4.0.0", "4.0"}, {"4.0.1", "4.0"}, {"4.0", "4.0"}, {"3.9.1", "3.9"}, {"4.4.0", "4.4"}, {"4.3.12", "4.3"},
		{"3.8.1", ""}, {"4.99.0", ""}, {"4", ""}, {"", ""}, {"4.0.", ""}, {"4.0.x", ""}, {"4.0.+1", ""}, {"4.0.0.0", ""},
		{"4.0-IV3", ""}, {" 4.0", ""}, {"4.0.0-ccs", ""},
	} {
		r, err := ParseRelease(tt.version)
		if tt.want == "" {
			if !errors.As(err, new(*UnknownReleaseError)) {
				t.Errorf("%q: %v, %v", tt.version, r, err)
			}
		} else if err != nil || r.String() != tt.want {
			t.Errorf("%q: %v, %v", tt.version, r, err)
		}
	}
}

// The servers of a release support its default levels, and all levels that the servers of the release before supported.
func TestReleases(t *testing.T) {
	for i := range releases {
		r := &releases[i]
		for _, unstable := range []bool{false, true} {
			got, err := Resolve(Choice{Default: r.DefaultVersion(unstable), Unstable: unstable, Server: r})
			if err != nil || got.MetadataVersion != r.DefaultVersion(unstable) {
				t.Errorf("%v, unstable %v: %+v, %v", r, unstable, got, err)
			}
			for _, l := range got.Records {
				if l.Name != MetadataVersionName && l.Level > r.features[l.Name].level(unstable) {
					t.Errorf("%v, unstable %v: its servers do not support %v", r, unstable, l)
				}
			}
		}
		if v := r.DefaultVersion(false); !v.Production() || v.Release() != r.name {
			t.Errorf("%v: default %v", r, v)
		}
		if i == 0 {
			continue
		}
		before := &releases[i-1]
		if before.DefaultVersion(false) >= r.DefaultVersion(false) ||
			before.DefaultVersion(true) > r.DefaultVersion(true) { // a release may add no unstable level
			t.Errorf("%v is not newer than %v", r, before)
		}
		if !before.Before(r) || r.Before(before) {
			t.Errorf("Before does not put %v before %v", before, r)
		}
		for name, n := range before.features {
			if f, ok := Lookup(name); !ok || r.features[name].production < n.production || n.unstable > f.LatestLevel() {
				t.Errorf("%v: %s is at %+v, in %v at %+v", r, name, r.features[name], before, n)
			}
		}
	}
}

func TestWhatServersDoNotTake(t *testing.T) {
	for _, tt := range []struct {
		name, version string
		choice        Choice
		want          string
	}{
		{"a newer level", "4.0", Choice{Release: 27},
			"metadata.version=27 (4.1-IV1) is too new for servers of Kafka 4.0; " +
				"they support up to metadata.version=25 (4.0-IV3)"},
		{"a feature that came later", "4.0", Choice{Default: 25, Features: []Level{{"share.version", 0}}},
			"Unsupported feature: share.version. Supported features are: " +
				"eligible.leader.replicas.version, group.version, kraft.version, transaction.version"},
		{"a newer level of a feature", "4.3", Choice{Default: 30, Features: []Level{{"share.version", 2}}},
			"share.version=2 is too new for servers of Kafka 4.3; they support up to share.version=1"},
		{"a requirement of that release", "4.0", Choice{Release: 14},
			"kraft.version=1 requires metadata.version=21 (3.9-IV0) or higher, not metadata.version=14 (3.6-IV2)"},
		{"static voters do not have that requirement", "4.0", Choice{Release: 14, StaticVoters: true}, ""},
		{"an invalid metadata.version is the only error", "4.0",
			Choice{Release: 99, Features: []Level{{"eligible.leader.replicas.version", 1}}},
			text(&UnknownLevelError{Level{MetadataVersionName, 99}})},
		{"a requirement that a later release dropped", "4.1", Choice{Release: 14},
			""},
		{"an unknown level", "4.0", Choice{Default: 25, Features: []Level{{"group.version", 9}}},
			"group.version has no level 9; its levels are 0 to 1"},
	} {
		c := tt.choice
		var err error
		c.Server, err = ParseRelease(tt.version)
		if err != nil {
			t.Fatal(err)
		}
		_, err = Resolve(c)
		if got := text(err); got != tt.want {
			t.Errorf("%s: %s\nwant %s", tt.name, got, tt.want)
		}
	}
}

func text(err error) string {
	if err == nil {
		return ""
	}
	return strings.TrimSpace(err.Error())
}

func TestConfluentVersions(t *testing.T) {
	for version, want := range map[string]string{"7.9.4": "3.9", "8.0": "4.0", "8.2.0": "4.2", "8.1.1-ccs": "4.1"} {
		if r, err := ParseRelease(version); err != nil || r.String() != want {
			t.Errorf("ParseRelease(%q) = %v, %v; want %s", version, r, err, want)
		}
	}
	want := "Confluent Platform 7.8.1 has Apache Kafka 3.8, which is not a known release; " +
		"the known ones are 3.9 to " + NewestRelease().name
	if _, err := ParseRelease("7.8.1"); err == nil || err.Error() != want {
		t.Errorf("ParseRelease(7.8.1) = %v", err)
	}
}

func TestNewerRelease(t *testing.T) {
	for version, want := range map[string]bool{
		"4.99.0": true, "4.10": true, "5.0": true, "8.99.0": true, "9.0.0-ce": true,
		"3.8.1": false, "7.8.0": false, "6.2.0-ccs": false, "latest": false,
	} {
		if got := (&UnknownReleaseError{version}).Newer(); got != want {
			t.Errorf("%s: Newer() = %v", version, got)
		}
	}
}

func TestNewestReleaseHasAllLevels(t *testing.T) {
	r := NewestRelease()
	if r.DefaultVersion(false) != LatestKafka || r.DefaultVersion(true) != latestKafkaUnstable {
		t.Errorf("the table of releases ends with %v, but the levels reach %v", r, LatestKafka)
	}
	for _, f := range registry {
		if l := (Level{f.name, f.LatestLevel()}); !r.Supports(l, true) {
			t.Errorf("the row of %v in the table of releases lacks %v", r, l)
		}
	}
}

func TestCapabilitiesOfReleases(t *testing.T) {
	const before44 = 5
	for i, r := range Releases() {
		if r.ReadsZeroCheckpoint() != (i >= before44) || r.ReadsProtocolVersion() != (r.name == "3.9") {
			t.Errorf("%v: zero checkpoint %v, protocol version %v", r, r.ReadsZeroCheckpoint(), r.ReadsProtocolVersion())
		}
	}
}

// A new release of Kafka must not change this test: see "Feature levels and cluster ids" in docs/design.md.
func TestUnknownServerGetsTheLevelsOf44(t *testing.T) {
	const want = "[metadata.version=33 (4.4-IV2) eligible.leader.replicas.version=1 group.version=1 " +
		"share.version=2 streams.version=1 transaction.version=2]"
	got, err := Resolve(Choice{Default: DefaultVersion(true, false)})
	if err != nil || fmt.Sprint(got.Records) != want {
		t.Errorf("the levels are %v, %v; want %s", got.Records, err, want)
	}
}

func TestReleaseSupports(t *testing.T) {
	for l, want := range map[Level]bool{
		{MetadataVersionName, 21}: true, {MetadataVersionName, 22}: false,
		{KRaftVersionName, 1}: true, {"group.version", 1}: false,
	} {
		if got := OldestRelease().Supports(l, false); got != want {
			t.Errorf("%v: %v", l, got)
		}
	}
}
