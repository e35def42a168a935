//go:build interop

package interop

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// way is how kfeatures and kafka-features reach a cluster.
type way struct {
	name string
	args []string // in front of the command
}

func toBroker(n *node) way {
	return way{fmt.Sprintf("broker %d", n.id), []string{"--bootstrap-server", n.brokerAddress()}}
}

func toControllers(nodes ...*node) way { return way{"controllers", controllerAdmin(nodes...)} }

// step is a command that kfeatures and kafka-features run one after the other. The results must be the same: it is no
// error to set a feature to the level that it has already.
type step struct {
	way     way
	command string // with blanks between the arguments
	exit    int
	want    string // part of standard output
	after   string // levels that both tools then show, NAME=LEVEL with blanks between them
}

// play runs the steps. The two tools take turns at being first.
func play(t *testing.T, steps ...step) {
	t.Helper()
	for i, s := range steps {
		args := slices.Concat(s.way.args, strings.Fields(s.command))
		theirs := func() result { return kafkaTool(t, featureTool, args...) }
		ours := func() result { return kfeatures(t, args...) }
		var want, got result
		if i%2 == 0 {
			got, want = ours(), theirs()
		} else {
			want, got = theirs(), ours()
		}
		checkSame(t, got, want)
		if want.exit != s.exit || !strings.Contains(want.stdout, s.want) {
			t.Errorf("%s: want exit %d and %q: %s", s.way.name, s.exit, s.want, want)
		}
		if s.after != "" {
			checkLevels(t, s.way, s.after)
		}
	}
}

// checkLevels waits until kfeatures shows levels, because they reach a broker a moment later. Then it compares how
// both tools describe the cluster.
func checkLevels(t *testing.T, w way, levels string) {
	t.Helper()
	args := append(slices.Clone(w.args), "describe")
	var got result
	eventually(t, "the levels by "+w.name, func() error {
		got = kfeatures(t, args...)
		for _, level := range strings.Fields(levels) {
			name, value, _ := strings.Cut(level, "=")
			line := regexp.MustCompile(`(?m)^Feature: ` + name + ` .*FinalizedVersionLevel: ` + value + ` `)
			if !line.MatchString(got.stdout) {
				return fmt.Errorf("%s should be at %s: %s", name, value, got)
			}
		}
		return nil
	})
	checkSame(t, got, kafkaTool(t, featureTool, args...))
}

var (
	slow   = regexp.MustCompile(`(?m)^(kfeatures: )?waiting (for|up to) .*\n`) // kfeatures shows progress
	warned = regexp.MustCompile(
		`(?m)^WARNING: (Apache Kafka cannot join |.*( be undone|acks=all: | 2 fails| stored)).*\n`)
	committedID = regexp.MustCompile(`(?m)^The cluster id \S+ is committed .*\n`)
	epoch       = regexp.MustCompile(`(?m)Epoch: \d+$`)
	failed      = regexp.MustCompile(`(?m)^\d+ out of \d+ operation\(s\) failed\.$`)
)

// checkSame compares what kfeatures did with what kafka-features did.
func checkSame(t *testing.T, ours, theirs result) {
	t.Helper()
	got, want := epoch.ReplaceAllString(ours.stdout, "Epoch: _"), epoch.ReplaceAllString(theirs.stdout, "Epoch: _")
	want = strings.ReplaceAll(want, "UNKNOWN 1262 ", "4.4-KIP1262  ") // Kafka has no name for this level
	got = committedID.ReplaceAllString(got, "")
	silent := slow.ReplaceAllString(warned.ReplaceAllString(ours.stderr, ""), "") == ""
	if ours.exit != theirs.exit || got != want || silent != (theirs.stderr == "") ||
		failed.FindString(ours.stderr) != failed.FindString(theirs.stderr) {
		t.Errorf("the tools don't agree:\n%s\n%s", ours, theirs)
	}
}
