package main

import (
	"fmt"
	"strings"
	"testing"
)

func TestChoosePlatforms(t *testing.T) {
	for name, want := range map[string]string{
		"":             "[linux/amd64 linux/arm64 darwin/amd64 darwin/arm64]",
		"linux/amd64":  "[linux/amd64]",
		"darwin/arm64": "[darwin/arm64]",
	} {
		got, err := choosePlatforms(name)
		if err != nil || fmt.Sprint(got) != want {
			t.Errorf("%q: %v, %v, want %s", name, got, err, want)
		}
	}
	for _, name := range []string{"linux", "linux/386", "linux-amd64", "linux/amd64 linux/arm64"} {
		got, err := choosePlatforms(name)
		if err == nil || !strings.Contains(err.Error(), "linux/amd64, linux/arm64, darwin/amd64, darwin/arm64") {
			t.Errorf("%q: %v, %v, want an error that lists the platforms", name, got, err)
		}
	}
}

func TestVersion(t *testing.T) {
	for description, want := range map[string]string{
		"v1.2.3":                       "1.2.3",
		"v1.2.3-dirty":                 "1.2.3+dirty",
		"v1.2.3-rc.1":                  "1.2.3-rc.1",
		"v1.2.3-14-g0123456789ab":      "1.2.3+14.g0123456789ab",
		"v1.2.3-rc.1-14-g0123456789ab": "1.2.3-rc.1+14.g0123456789ab",
		"0123456789ab":                 "0.0.0+905.g0123456789ab", // no release yet
		"0123456789ab-dirty":           "0.0.0+905.g0123456789ab.dirty",
	} {
		if got := version(description, "905"); got != want {
			t.Errorf("%s: %s, want %s", description, got, want)
		}
	}
}
