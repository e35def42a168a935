package main

import "testing"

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
