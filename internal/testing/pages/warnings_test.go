package pages

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// warning matches a line with a warning of a command, or of a node's log.
	warning = regexp.MustCompile(`\bWARNING\b|\blevel=WARN\b`)

	// mention matches the first words of a warning in the text of a page. Fewer than three would fit many warnings.
	mention = regexp.MustCompile("`((?:WARNING:|level=WARN)(?:\\s+[^\\s`…]+){3,})(?:\\s+…)?`")
)

// checkWarnings fails with -update too, so that no warning gets into a page before its author has seen it.
func checkWarnings(t *testing.T, page string, s step, output string) {
	t.Helper()
	for _, line := range hiddenWarnings(page, s.output, output) {
		t.Errorf("%s: the page neither shows nor mentions this warning:\n%s", s.where, line)
	}
}

// hiddenWarnings returns the warnings in the output of a step that would surprise the reader. The reader expects a
// warning that the step's block of output shows, or whose first words the page quotes.
func hiddenWarnings(page string, shown *block, output string) (hidden []string) {
	for line := range strings.Lines(output) {
		if warning.MatchString(line) && !shows(shown, line) && !mentions(page, line) {
			hidden = append(hidden, strings.TrimSpace(line))
		}
	}
	return hidden
}

func shows(b *block, printed string) bool {
	if b == nil {
		return false
	}
	return slices.ContainsFunc(strings.Split(b.text, "\n"), func(line string) bool {
		return canonicalLine(line) == canonicalLine(printed)
	})
}

func mentions(page, printed string) bool {
	return slices.ContainsFunc(mention.FindAllStringSubmatch(page, -1), func(quote []string) bool {
		words := strings.Join(strings.Fields(quote[1]), " ")
		return strings.Contains(canonicalLine(printed), canonicalLine(words))
	})
}

func canonicalLine(line string) string { return canonical(line, ids{})[0] }

func TestHiddenWarnings(t *testing.T) {
	const (
		silent = "WARNING: the address kafka2:9093 does not respond\n"
		logged = "time=2026-01-02T03:04:05Z level=WARN msg=\"Voter silent\" voter=2\n"
		result = "Healthy.\n"
	)
	for _, test := range []struct {
		name, prose, shown, printed string
		hidden                      int
	}{
		{"no warning", "", "", result, 0},
		{"a block without output", "", "", silent + result, 1},
		{"left out with dots", "", "...\n" + result, silent + result, 1},
		{"a line of a node's log", "", "...\n", logged, 1},
		{"shown", "", silent + "...\n", silent + result, 0},
		{"one of two shown", "", silent + "...\n", silent + logged, 1},
		{"shown for another node", "", strings.Replace(silent, "kafka2", "kafka3", 1) + "...\n", silent, 1},
		{"quoted", "It prints `WARNING: the address\nkafka2:9093 …` at first.", "", silent, 0},
		{"quoted from the log", "It logs `level=WARN msg=\"Voter silent\" voter=2`.", "", logged, 0},
		{"another one quoted", "It prints `WARNING: the level is unstable`.", "", silent, 1},
		{"too few words quoted", "It prints `WARNING: the`, or `WARNING: the address …`.", "", silent, 1},
		{"only a part quoted", "If it `does not respond`, wait.", "", silent, 1},
	} {
		page := test.prose + "\n```sh\nkstorage status\n```\n"
		if test.shown != "" {
			page += "```text\n" + test.shown + "```\n"
		}
		hidden := hiddenWarnings(page, stepsOf("page.md", page)[0].output, test.printed)
		if len(hidden) != test.hidden {
			t.Errorf("%s: %q are hidden, want %d", test.name, hidden, test.hidden)
		}
	}
}
