package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"kstorage/features"
	"kstorage/internal/config"
)

// listCase is a run of a release's own tool, as interop/record has recorded it.
type listCase struct {
	isRefused  bool
	node       string // the name of a file beside the recording
	key, value string // the line that was added to that file
}

// TestListsAsEachRelease gives each list an empty value, an empty entry, and text before an address.
func TestListsAsEachRelease(t *testing.T) {
	t.Parallel()
	for _, release := range features.Releases() {
		t.Run(release.String(), func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			file := filepath.Join(dir, "server.properties")
			for _, c := range recordedLists(t, release) {
				node, err := os.ReadFile(filepath.Join(goldenDir, "lists", c.node+".properties"))
				must(t, err)
				line := c.key + "=" + c.value
				must(t, os.WriteFile(file, []byte(strings.ReplaceAll(string(node)+line, "$WORK", dir)), 0o644))
				switch err := planBeside(t, release, file); {
				case err != nil && !c.isRefused:
					t.Errorf("%s with %s: Kafka formats; see internal/config/olderreleases.go: %v", c.node, line, err)
				case err == nil && c.isRefused && !c.isLeftToServer(t, release):
					t.Errorf("%s with %s: Kafka refuses, and format passes", c.node, line)
				}
			}
		})
	}
}

// isLeftToServer reports whether the release refuses the case for a rule that format knows only of the newest release.
func (c listCase) isLeftToServer(t *testing.T, release *features.Release) bool {
	firstStrict, err := features.ParseRelease("4.2")
	must(t, err)
	switch strings.TrimPrefix(c.key, "listener.name.internal.") {
	case "controller.listener.names", "group.consumer.assignors", "group.coordinator.rebalance.protocols",
		"group.share.assignors":
		return release.Before(firstStrict)
	case "sasl.enabled.mechanisms":
		// The empty list is valid, but lacks the mechanism between brokers.
		isEmpty := c.value == "" || (c.value == "," && release.Before(firstStrict))
		return isEmpty && release != features.NewestRelease()
	}
	return false
}

// A list that a recording lacks could be missing from addedSettings, and cause a needless refusal.
func TestEachListIsRecorded(t *testing.T) {
	t.Parallel()
	const listType = 7 // as in DescribeConfigs
	file, err := config.Load(filepath.Join(goldenDir, "lists", "combined.properties"), nil)
	must(t, err)
	for _, release := range features.Releases() {
		cases := recordedLists(t, release)
		for _, e := range (config.Node{File: file}).Settings() {
			if e.Type == listType && !slices.ContainsFunc(cases, func(c listCase) bool { return c.key == e.Name }) {
				t.Errorf("the recording of Kafka %v lacks %s: run the command in its first line", release, e.Name)
			}
		}
	}
}

func recordedLists(t *testing.T, release *features.Release) (cases []listCase) {
	recording, err := os.ReadFile(filepath.Join(goldenDir, "lists", release.String()+".txt"))
	must(t, err)
	for line := range strings.Lines(string(recording)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		fields := strings.SplitN(strings.TrimSuffix(line, "\n"), " ", 3)
		key, value, _ := strings.Cut(fields[2], "=")
		cases = append(cases, listCase{isRefused: fields[0] != "0", node: fields[1], key: key, value: value})
	}
	return cases
}
