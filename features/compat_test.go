package features

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

func TestParseLevelsCollectsErrors(t *testing.T) {
	got, err := ParseLevels([]string{"b=2", "a=1", "b=3"})
	if err != nil || !slices.Equal(got, []Level{{"b", 2}, {"a", 1}, {"b", 3}}) {
		t.Errorf("got %v, %v", got, err)
	}
	got, err = ParseLevels([]string{"first", "a=1", "last"})
	if got != nil || !errors.As(err, new(*SyntaxError)) || strings.Count(err.Error(), "\n") != 1 {
		t.Errorf("got %v, %v; want two errors", got, err)
	}
}

func TestFirstLevelThatSupports(t *testing.T) {
	for want, supports := range map[string]func(MetadataVersion) bool{
		"3.7-IV0": MetadataVersion.SupportsControllerRegistration,
		"4.3-IV0": MetadataVersion.SupportsCordonedDirectories,
	} {
		first := Versions()[slices.IndexFunc(Versions(), supports)]
		if first.String() != want || !supports(LatestProduction) {
			t.Errorf("the first level is %v, want %s; %v: %t", first, want, LatestProduction, supports(LatestProduction))
		}
	}
}
