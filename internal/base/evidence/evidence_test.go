package evidence

import "testing"

func TestFactHasExactlyOneState(t *testing.T) {
	type states struct {
		yes, no, unknown bool
		reason           string
	}
	for name, c := range map[string]struct {
		fact Fact
		want states
	}{
		"zero":    {Fact{}, states{unknown: true, reason: notChecked}},
		"yes":     {Yes(), states{yes: true}},
		"no":      {No(), states{no: true}},
		"unknown": {Unknown("node %d is silent", 2), states{unknown: true, reason: "node 2 is silent"}},
	} {
		got := states{c.fact.IsYes(), c.fact.IsNo(), c.fact.IsUnknown(), c.fact.Reason()}
		if got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestKnownZeroDiffersFromUnknown(t *testing.T) {
	if _, known := Of(0).Get(); !known {
		t.Error("a known 0 is unknown")
	}
	var unset Value[int]
	if _, known := unset.Get(); known || !unset.IsUnknown() || unset.Reason() != notChecked {
		t.Errorf("the zero value is %+v", unset)
	}
}
