package security

import (
	"strings"
	"testing"
)

// refusedRules are those that Kafka accepts.
var refusedRules = map[string]string{
	"RULE:^CN=(.*?),.*$/$2/":      "without the number of a group", // Kafka then writes $2
	"RULE:^CN=[^,&&[^a]]*,.*$/x/": "a set inside of [ ]",
	"RULE:^CN=[[a-z]]*,.*$/x/":    "a set inside of [ ]",
	"RULE:^(?=CN).*$/x/":          "(?=",
	"RULE:^CN=(?>node),.*$/x/":    "(?>",
	"RULE:^CN=.*+$/x/":            "*+",
}

func TestRules(t *testing.T) {
	for _, row := range recorded(t, "rules.txt") {
		text, name, want := row[0], row[1], row[2]
		got := "-"
		rs, err := parseRules(text)
		if part := refusedRules[text]; part != "" {
			if err == nil || !strings.Contains(err.Error(), part) {
				t.Errorf("%s: error %v, expected %s", text, err, part)
			}
			continue
		}
		if err == nil {
			if principal, ok := rs.principal(name); ok {
				got = principal
			}
		}
		if strings.ContainsAny(name, "\n\r\v") {
			want = name // by DEFAULT; Kafka has a pattern for some of them
		}
		if got != want {
			t.Errorf("%s of %+q: %+q, %v; Kafka has %+q", text, name, got, err, want)
		}
	}
}

func FuzzRules(f *testing.F) {
	for _, row := range recorded(f, "rules.txt") {
		f.Add(row[0], row[1])
	}
	f.Fuzz(func(_ *testing.T, text, name string) {
		if rs, err := parseRules(text); err == nil && !strings.Contains(text, "{") && len(name) <= maxNameBytes {
			rs.principal(name)
		}
	})
}

// Java's (?i) is for ASCII alone, so no other name may gain a principal by it.
func TestRulesIgnoreCase(t *testing.T) {
	rs, err := parseRules("RULE:(?i)^cn=(kafka|müller)$/admin/")
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{
		"CN=KAFKA": true, "CN=MüLLER": true, "CN=MÜLLER": false, "CN=\u212aafka": false,
	} {
		if _, got := rs.principal(name); got != want {
			t.Errorf("%+q: %t", name, got)
		}
	}
	for _, pattern := range []string{"(?i)[ü]", `(?i)\xfc`, `(?i)\Qü\E`, "(?iu)a", "(?U)a"} {
		if _, err := parseRules("RULE:" + pattern + "/x/"); err == nil {
			t.Errorf("%s is accepted", pattern)
		}
	}
}
