package client

import (
	"strings"
	"testing"
	"testing/synctest"
)

func TestDryRunWarnsOnceForEachAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var warnings []string
		change := VoterChange{DryRun: true, Warn: func(text string) { warnings = append(warnings, text) }}
		unreachable := func() *Cluster { return newTalk(t, network{}, "c1:1,c2:1", true).Cluster }
		_, addErr := Addition{VoterChange: change, Controller: Controller{NodeID: 2}}.Run(t.Context(), unreachable())
		_, removeErr := Removal{VoterChange: change, NodeID: 2}.Run(t.Context(), unreachable())
		if addErr != nil || removeErr != nil || len(warnings) != 4 {
			t.Fatalf("got %v, %v and the warnings %q", addErr, removeErr, warnings)
		}
		for i, address := range []string{"c1:1", "c2:1", "c1:1", "c2:1"} {
			if !strings.HasSuffix(warnings[i], "controller 2: "+address+": connection refused") {
				t.Errorf("warning %d is %q", i, warnings[i])
			}
		}
	})
}
