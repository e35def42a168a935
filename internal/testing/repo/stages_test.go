package repo

import (
	"regexp"
	"strings"
	"testing"
)

// A stage that is missing from the list of the script, or from that of the workflow, would never run.
func TestEachStageRuns(t *testing.T) {
	inRoot(t)
	var stages []string
	for _, match := range regexp.MustCompile(`(?m)^stage_(\w+)\(\)`).FindAllStringSubmatch(readFile(t, ".ci/run"), -1) {
		stages = append(stages, strings.ReplaceAll(match[1], "_", "-"))
	}
	for path, list := range map[string]string{
		".ci/run":                    "stages=(" + strings.Join(stages, " ") + ")",
		".github/workflows/test.yml": "stage: [" + strings.Join(stages, ", ") + "]",
	} {
		if !strings.Contains(readFile(t, path), list) {
			t.Errorf("%s lacks the line %s", path, list)
		}
	}
}
