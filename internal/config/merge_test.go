package config

import (
	"bytes"
	"maps"
	"os"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"kstorage/internal/config/javaprops"
)

const mergeBase = "process.roles=broker\nnode.id=1\ncontroller.listener.names=C\ncontroller.quorum.voters=2@h:1\n"

func mergedSettings(t rapid.TB, in Input) map[string]string {
	c, err := Parse(in, os.LookupEnv)
	if err != nil {
		t.Fatal(err)
	}
	text, err := Merge(in, c)
	if err != nil || bytes.ContainsFunc(text, func(r rune) bool { return r > '~' }) {
		t.Fatalf("Merge = %q, %v; want ASCII", text, err)
	}
	lines, err := javaprops.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	settings := map[string]string{}
	for _, line := range lines {
		settings[line.Key] = line.Value
	}
	return settings
}

// No key or value can end its line, begin a comment, or add another setting.
func TestMergeKeepsAnyText(t *testing.T) {
	base := mergedSettings(t, Input{Content: []byte(mergeBase)})
	text := rapid.OneOf(rapid.String(), rapid.StringOf(rapid.RuneFrom([]rune("\\\n\r\t\f =:#!u0ä😀"))))
	rapid.Check(t, func(t *rapid.T) {
		key := strings.TrimSpace(strings.ReplaceAll(text.Draw(t, "key"), "=", "") + "plugin")
		value := text.Draw(t, "value")
		want := maps.Clone(base)
		want[key] = value
		got := mergedSettings(t, Input{Content: []byte(mergeBase), Overrides: []string{key + "=" + value}})
		if !maps.Equal(got, want) {
			t.Fatalf("got %q, want %q", got, want)
		}
	})
}

// Kafka must use the directories that format has checked, whether or not a byte order mark hides their line.
func TestMergeAfterByteOrderMark(t *testing.T) {
	old := t.TempDir()
	in := Input{Content: []byte("\ufefflog.dirs=new\nlog.dir=" + old + "\n" + mergeBase)}
	if got := mergedSettings(t, in)["log.dirs"]; got != "new" {
		t.Errorf("log.dirs of an empty node = %q, want new", got)
	}
	if err := os.WriteFile(old+"/meta.properties", []byte("node.id=1\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if got, ok := mergedSettings(t, in)["log.dirs"]; ok {
		t.Errorf("log.dirs of a node that is formatted in log.dir = %q, want none", got)
	}
}
