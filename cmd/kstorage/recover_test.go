package main

import (
	"strings"
	"testing"

	"kstorage/internal/storage/storedlog"
	"kstorage/internal/tools/recovery"
)

// TestPlanNamesOldControllers: they are in the order of their ids, as numbers.
func TestPlanNamesOldControllers(t *testing.T) {
	s := &recovery.Survey{Voters: []storedlog.Voter{{NodeID: 1}, {NodeID: 2}, {NodeID: 10}}}
	text := planText(&recovery.Result{Plan: &recovery.Plan{From: &storedlog.Copy{}}, Survey: s}, 1)
	if want := "an old disk of controllers 2,10 is found"; !strings.Contains(text, want) {
		t.Errorf("want %q in\n%s", want, text)
	}
}

func TestPlanNamesRestartedBrokersAndStrays(t *testing.T) {
	plan := &recovery.Plan{
		From: &storedlog.Copy{}, Restarted: []int32{4, 5}, Silent: []int32{6}, Strays: []string{"orders-0"},
	}
	text := planText(&recovery.Result{Plan: plan, Survey: &recovery.Survey{}}, 1)
	for _, want := range []string{"Brokers 4,5 have restarted", "If broker 6 has restarted", "orders-0", "a newer copy"} {
		if !strings.Contains(text, want) {
			t.Errorf("want %q in\n%s", want, text)
		}
	}
}
