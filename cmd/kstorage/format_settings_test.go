package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"kstorage/internal/testing/tier"
)

// TestAutoPassesTheSettingsOfEachRelease runs --auto with each default and each limit that a real server accepts.
// internal/config/testdata/Releases.java has recorded them.
func TestAutoPassesTheSettingsOfEachRelease(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const testdata = "../../internal/config/testdata/"
	base, err := os.ReadFile(testdata + "static.properties") // a lone voter, so a dry run connects to no node
	must(t, err)
	work := t.TempDir()
	file := filepath.Join(work, "server.properties")
	// A line runs once, because its verdict does not depend on the release. The first one names no directory.
	done := map[string]bool{"metadata.log.dir=": true}
	recordings, _ := filepath.Glob(testdata + "releases/*-values.jsonl")
	if len(recordings) == 0 {
		t.Fatal("no release is recorded")
	}
	for _, recording := range recordings {
		release, _, _ := strings.Cut(filepath.Base(recording), "-")
		lines := acceptedLines(t, recording)
		if len(lines) < 700 {
			t.Errorf("only %d values are recorded for Kafka %s", len(lines), release)
		}
		for _, line := range lines {
			if done[line] {
				continue
			}
			done[line] = true
			must(t, os.WriteFile(file, []byte(strings.ReplaceAll(string(base), "$WORK", work)+line), 0o644))
			var out strings.Builder
			w := testWorld()
			w.Root = nil
			w.Stdout, w.Stderr = &out, &out
			if run([]string{"format", "--auto", "--dry-run", "--kafka-version", release, "--config", file}, w) != 0 {
				t.Errorf("Kafka %s accepts %s\n%s", release, line, &out)
			}
		}
		t.Logf("Kafka %s: %d values, %d distinct ones so far", release, len(lines), len(done))
	}
}

// acceptedLines returns the recorded values as lines of a server.properties.
func acceptedLines(t *testing.T, file string) (lines []string) {
	text, err := os.ReadFile(file)
	must(t, err)
	for record := range strings.Lines(string(text)) {
		var setting struct {
			Key    string
			Values []string
		}
		must(t, json.Unmarshal([]byte(record), &setting))
		for _, value := range setting.Values {
			lines = append(lines, fmt.Sprintf("%s=%s", setting.Key, value))
		}
	}
	return lines
}
