package pasted

import (
	"slices"
	"testing"
)

func TestFind(t *testing.T) {
	for output, want := range map[string][]string{
		"use kstorage recover: see the page":                    nil,
		"to see them, run: kstorage status":                     {"kstorage status"},
		"run kfeatures -c 'a b.x' plan. Then wait":              {"kfeatures -c 'a b.x' plan"},
		"(kafka-storage.sh status -b h:1,h:2), then":            {"kafka-storage.sh status -b h:1,h:2"},
		"kstorage is new so run kstorage info -c F":             {"kstorage info -c F"},
		"kstorage info -c F && kstorage start -c F":             {"kstorage info -c F", "kstorage start -c F"},
		`  "fix": "stop it\nkstorage info -c F\nstart it",`:     {"kstorage info -c F"},
		`level=WARN msg="Run: kstorage quorum -b '' x" error=E`: {"kstorage quorum -b '' x"},
	} {
		if got := find(output); !slices.Equal(got, want) {
			t.Errorf("%s has the commands %q, want %q", output, got, want)
		}
	}
}
