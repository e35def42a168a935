package health

import (
	"strings"
	"testing"

	"kstorage/features"
)

func TestUncheckedVoterWarnings(t *testing.T) {
	hideVoter := func(v *View) { *v.Node(3) = Node{ID: 3} }
	for name, test := range map[string]struct {
		level  string
		target features.MetadataVersion
		change func(*View)
		want   string
	}{
		"a voter is unknown":          {"3.6", features.Baseline, hideVoter, "cannot check the release of voter 3"},
		"all voters are known":        {"3.6", features.Baseline, func(*View) {}, ""},
		"every release has the level": {"3.6", oldestRelease, hideVoter, ""},
		"controllers register":        {"3.7", features.Baseline, hideVoter, ""},
		"the survey has failed": {"3.6", features.Baseline, func(v *View) { *v = View{Levels: v.Levels} },
			"cannot check the release of any standby controller"},
	} {
		v := upgradable()
		at(v, test.level)
		test.change(v)
		got, _, _ := strings.Cut(strings.Join(v.UncheckedVoterWarnings(test.target), "\n"), ":")
		if got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
