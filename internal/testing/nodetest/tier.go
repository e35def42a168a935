package nodetest

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// proposalsPage names the scripts that show its statements. The path is relative to a package in cmd.
const proposalsPage = "../../docs/proposals.md"

// waits matches a command that starts a node, runs in the background, or has a timeout.
var waits = regexp.MustCompile(`(?m)^run |^[^#\n]*([ -]timeout[ =]\d| &(\w+&)?$)`)

// instant matches a timeout that nothing waits for: 0 is refused, and 1ns has always expired.
var instant = regexp.MustCompile(`(?m)--timeout[ =](0|1ns)( |$)`)

// scriptsOfTier returns the scripts in dir: all, or with -short those of the quick tier.
func scriptsOfTier(t *testing.T, dir string) (scripts []string) {
	t.Helper()
	all, err := filepath.Glob(filepath.Join(dir, "*.txtar"))
	must(t, err)
	proposals, err := os.ReadFile(proposalsPage)
	must(t, err)
	for _, path := range all {
		text, err := os.ReadFile(path)
		must(t, err)
		if !testing.Short() || isQuick(path, string(text), string(proposals)) {
			scripts = append(scripts, path)
		}
	}
	if len(scripts) == 0 {
		t.Fatalf("%s has no scripts", dir)
	}
	return scripts
}

// isQuick reports whether a script is in the quick tier. One that waits in real time needs a reason to be there.
func isQuick(path, text, proposals string) bool {
	_, name, _ := strings.Cut(strings.TrimSuffix(path, ".txtar"), "testdata/script/")
	commands, _, _ := strings.Cut(text, "\n-- ")
	commands = instant.ReplaceAllString(commands, "")
	showsProposal := strings.Contains(proposals, "`"+name+"`")
	readsReleasedData := strings.HasPrefix(name, "released/")
	return !waits.MatchString(commands) || showsProposal || readsReleasedData
}
