package main

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"kstorage/features"
	"kstorage/internal/cli"
)

// freeText are settings that take text or a list of texts, so that no value has the wrong type. Kafka's tool refuses
// the recorded value for another rule. For another release than the newest, format leaves those rules to the server.
var freeText = []string{
	"control.plane.listener.name", "cordoned.log.dirs", "early.start.listeners", "group.consumer.assignors",
	"group.share.assignors", "max.connections.per.ip.overrides",
}

// TestWrongTypesAsEachRelease gives each setting the values that interop/record has given to each release's own tool.
func TestWrongTypesAsEachRelease(t *testing.T) {
	t.Parallel()
	for _, release := range features.Releases() {
		t.Run(release.String(), func(t *testing.T) {
			t.Parallel()
			recording, err := os.ReadFile(filepath.Join(goldenDir, "types", release.String()+".txt"))
			must(t, err)
			lines := slices.Collect(strings.Lines(string(recording)))
			if len(lines) < 600 {
				t.Fatalf("only %d lines are recorded", len(lines))
			}
			file := filepath.Join(t.TempDir(), "server.properties")
			for _, line := range lines {
				if strings.HasPrefix(line, "#") {
					continue
				}
				want, setting, _ := strings.Cut(strings.TrimSpace(line), " ")
				key, _, _ := strings.Cut(setting, "=")
				if slices.Contains(freeText, key) && release != features.NewestRelease() {
					want = "0"
				}
				writeStaticNode(t, file, setting)
				if err := planBeside(t, release, file); (err == nil) != (want == "0") {
					t.Errorf("%s: got %v, want the exit code %s; see internal/config/olderreleases.go", setting, err, want)
				}
			}
		})
	}
}

// planBeside is format --dry-run in the distribution of a release. It skips the parser of the arguments, which would
// take most of the time.
func planBeside(t *testing.T, release *features.Release, file string) error {
	w := testWorld()
	w.Stdout, w.Stderr = io.Discard, io.Discard
	w.CalledAs = besideJars
	w.Root = fstest.MapFS{"opt/kafka/libs/kafka-clients-" + release.String() + ".0.jar": {}}
	s := &session{cli.NewSession(w, program)}
	s.From = map[string]string{}
	given := cli.Option{From: "the test"}
	return s.format(t.Context(), &formatOptions{
		ConfigOptions: cli.ConfigOptions{ConfigFile: cli.Text{Option: given, Value: file}},
		clusterID:     cli.Text{Option: given, Value: "Wq9rPWnzQ4uv0sRyMKXc1w"},
		dryRun:        cli.Switch{On: true},
	})
}

// writeStaticNode writes the file of the recordings, with one more line.
func writeStaticNode(t *testing.T, file, line string) {
	base, err := os.ReadFile("../../internal/config/testdata/static.properties")
	must(t, err)
	must(t, os.WriteFile(file, []byte(strings.ReplaceAll(string(base), "$WORK", filepath.Dir(file))+line), 0o644))
}
