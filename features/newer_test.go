package features

import (
	"errors"
	"slices"
	"testing"
)

func TestNamesOfNewerLevels(t *testing.T) {
	for _, c := range []struct {
		name         string
		newer, mayBe bool
	}{
		{"6.9", true, true}, {"6.10-IV0", true, true}, {"6.10.1", true, true}, {"6.10-IV12", true, true},
		{"6.11", true, false}, {"6.11-IV0", true, false}, {"6.10-KIP1262", true, false},
		{"4.4-IV3", false, false}, {"3.2-IV0", false, false}, {"45.0", false, false}, {"10.9", false, false},
		{"6.10-iv0", false, false}, {"6.10-IV", false, false}, {"6.10-IV01", false, false}, {"6.09", false, false},
		{"6.10.", false, false}, {"6", false, false}, {"", false, false},
	} {
		e := &UnknownVersionError{Release: c.name}
		for _, server := range []string{"6.10", "10.10.0-ccs"} {
			if e.Newer() != c.newer || e.MayBeIn(server) != c.mayBe {
				t.Errorf("%q: Newer is %v, and MayBeIn(%s) is %v", c.name, e.Newer(), server, e.MayBeIn(server))
			}
		}
		if e.MayBeIn("") || e.MayBeIn("6.10-ccs") {
			t.Errorf("%q may be in no server", c.name)
		}
	}
}

func TestUnstableLevelOfAFeature(t *testing.T) {
	level := Level{"streams.version", 1}
	row := NewestRelease().features
	stable := row[level.Name]
	t.Cleanup(func() { row[level.Name] = stable })
	row[level.Name] = newest{0, 1}

	for _, unstable := range []bool{false, true} {
		isNamed := slices.ContainsFunc(Claims(unstable), func(r Range) bool { return r.Name == level.Name })
		if isNamed != unstable || Supports(Claims(unstable), level) != unstable {
			t.Errorf("Claims(%v) = %v", unstable, Claims(unstable))
		}
		choice := Choice{Default: Baseline, Unstable: unstable}
		if r, err := Resolve(choice); err != nil || slices.Contains(r.Records, level) != unstable {
			t.Errorf("unstable %v: the defaults are %v, %v", unstable, r.Records, err)
		}
		choice.Features = []Level{level}
		_, err := Resolve(choice)
		if _, refused := errors.AsType[*UnstableLevelError](err); refused == unstable {
			t.Errorf("unstable %v: %v", unstable, err)
		}
	}
}

func TestNewerLevel(t *testing.T) {
	for v, want := range map[MetadataVersion]bool{Minimum - 1: false, LatestKafka: false, latestKafkaUnstable + 1: true} {
		if got := v.Newer(); got != want {
			t.Errorf("%v: %v", v, got)
		}
	}
}
