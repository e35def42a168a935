package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"kstorage/internal/testing/nodetest"
)

// TestReleasedDirectories runs the scripts of testdata/script/released on copies of the log directories that earlier
// releases wrote.
func TestReleasedDirectories(t *testing.T) {
	self, err := os.Executable()
	must(t, err)
	dirs, err := filepath.Glob("../../testdata/released/*/*/d1")
	if err != nil || len(dirs) == 0 {
		t.Fatalf("no directories: %v", err)
	}
	for _, d1 := range dirs {
		dir := filepath.Dir(d1)
		t.Run(strings.TrimPrefix(dir, "../../testdata/released/"), func(t *testing.T) {
			t.Parallel()
			scripts, vars := "formatted", []string(nil)
			if filepath.Base(dir) != "formatted" {
				scripts, vars = "started", releasedVars(t, dir)
			}
			commands := map[string]func(*testscript.TestScript, bool, []string){"exits": exits, "unchanged": unchanged}
			nodetest.Run(t, self, "../../testdata/script/released/"+scripts, false, commands, func(e *testscript.Env) {
				e.Vars = append(e.Vars, vars...)
				e.Setenv(nodetest.PowerDropped, "1")
				if err := os.CopyFS(e.WorkDir, os.DirFS(dir)); err != nil {
					e.T().Fatal(err)
				}
			})
		})
	}
}

// releasedVars returns what the scripts expect of a directory: the LEVEL of metadata.version, and the END offset and
// the EPOCH that the release's own dump shows.
func releasedVars(t *testing.T, dir string) []string {
	dump, err := os.ReadFile(filepath.Join(dir, "log.jsonl"))
	must(t, err)
	var last struct {
		Batch struct{ LastOffset, PartitionLeaderEpoch int }
	}
	for line := range strings.Lines(string(dump)) {
		must(t, json.Unmarshal([]byte(line), &last))
	}
	level := "1262"
	if filepath.Base(dir) == "kafka-level" {
		level = "33"
	}
	return []string{
		"LEVEL=" + level,
		"END=" + strconv.Itoa(last.Batch.LastOffset+1),
		"EPOCH=" + strconv.Itoa(last.Batch.PartitionLeaderEpoch),
	}
}
