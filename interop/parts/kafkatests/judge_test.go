package kafkatests

import (
	"reflect"
	"slices"
	"testing"
)

func TestExpectedFileParses(t *testing.T) {
	if _, err := parseExpectations(expectedText); err != nil {
		t.Fatal(err)
	}
}

func TestParseExpectations(t *testing.T) {
	got, err := parseExpectations("# Head.\n\n# Why.\n# More.\nboth fail: a: b\n  A.x\n  A.x#2\n\n" +
		"# Why.\nboth flake: c\n  B.y\n")
	want := expectations{"A": {"x": {bothFail, "a: b"}, "x#2": {bothFail, "a: b"}}, "B": {"y": {bothFlake, "c"}}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
	for name, text := range map[string]string{
		"no reason":    "both fail: a\n  A.x",
		"no test":      "# Why.\nboth fail: a",
		"no symptom":   "# Why.\nboth fail\n  A.x",
		"unknown mark": "# Why.\nfails: a\n  A.x",
		"no class":     "# Why.\nboth fail: a\n  x",
		"listed twice": "# Why.\nboth fail: a\n  A.x\n  A.x",
	} {
		if _, err := parseExpectations(text); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

func TestJudge(t *testing.T) {
	const unlisted mark = ""
	for name, c := range map[string]struct {
		tested  controller
		mark    mark
		outcome outcome
		trace   string
		want    string
	}{
		"pass":                       {kstorage, unlisted, passed, "", ""},
		"failure":                    {kstorage, unlisted, failed, "a symptom", unexpectedFailure},
		"expected failure":           {kstorage, kstorageFails, failed, "a symptom", ""},
		"failure of another kind":    {kstorage, kstorageFails, failed, "a timeout", otherFailure},
		"repaired":                   {kstorage, kstorageFails, passed, "", unexpectedPass},
		"disabled since":             {kstorage, kstorageFails, disabled, "", staleEntry},
		"only on combined nodes":     {kstorage, bothFlake, combined, "", staleEntry},
		"flaky test passes":          {kstorage, bothFlake, passed, "", ""},
		"flaky test fails":           {kstorage, bothFlake, failed, "a symptom", ""},
		"flaky test fails otherwise": {kstorage, bothFlake, failed, "a timeout", otherFailure},
		"Kafka passes":               {kafka, kstorageFails, passed, "", ""},
		"Kafka fails too":            {kafka, kstorageFails, failed, "a symptom", unexpectedFailure},
		"Kafka fails as listed":      {kafka, bothFail, failed, "a symptom", ""},
		"Kafka passes after all":     {kafka, bothFail, passed, "", unexpectedPass},
	} {
		entries := map[string]expectation{}
		if c.mark != unlisted {
			entries["x"] = expectation{c.mark, "symptom"}
		}
		var want []surprise
		if c.want != "" {
			want = []surprise{{"x", c.want}}
		}
		if got := judge(c.tested, []result{{"x", c.outcome, c.trace}}, entries); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}
