//go:build interop

package interop

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	exception = regexp.MustCompile(`\b[A-Z][A-Za-z]+Exception\b`)
	watermark = regexp.MustCompile(`(?m)^HighWatermark: .*$`)
)

// compareQuorum describes a Kafka quorum with kstorage quorum and kafka-metadata-quorum, over listeners of each
// security protocol. If a listener refuses them, both name the same exception.
func (s secured) compareQuorum(t *testing.T) {
	describe := func(w way) (ours, theirs result) {
		args := append(slices.Clone(w.args), "describe", "--status")
		return kstorage(t, lab.scratch, nil, append([]string{"quorum"}, args...)...), kafkaTool(t, quorumTool, args...)
	}
	masked := func(r result) string { return watermark.ReplaceAllString(r.stdout, "HighWatermark: _") }
	for _, w := range s.ways() {
		ours, theirs := describe(w)
		got := masked(ours)
		if ours.exit != 0 || theirs.exit != 0 || got != masked(theirs) ||
			!strings.Contains(got, "LeaderId:               1\n") {
			t.Errorf("%s:\n%s\n%s", w.name, ours, theirs)
		}
	}
	for _, w := range s.refused {
		ours, theirs := describe(w.way)
		name := exception.FindString(theirs.stderr)
		if ours.exit != 1 || theirs.exit != 1 || ours.stdout != "" || name == "" ||
			exception.FindString(ours.stderr) != name || !w.reason.MatchString(ours.stderr) {
			t.Errorf("%s: want a refusal with %q:\n%s\n%s", w.name, w.reason, ours, theirs)
		}
	}
}
