//go:build interop

package interop

import (
	"sync"
	"testing"
	"time"

	"kstorage/interop/sweep"
)

const (
	// searchSuccessLimit is for an event that must happen. Only a failing test waits that long.
	searchSuccessLimit = 2 * time.Minute
	// searchFailureLimit is for an event that may or must stay away. It is several times what a working cluster needs.
	// Its expiry never fails the test, so a starved machine can only miss a fault.
	searchFailureLimit = 15 * time.Second
	// searchClusters run at the same time. They mostly wait for timers, and -parallel is chosen for JVMs.
	searchClusters = 12
)

// searchSample runs without the sweep. It has each way, naming and kind of listener.
var searchSample = []searchCase{
	{wayStatic, ipsWithDNS, voterListeners{boundListener, onAllVoters}},
	{wayStatic, machineNames, voterListeners{advertisesLocalhost, onLastVoter}},
	{wayInitial, ipsWithoutDNS, voterListeners{advertisesNothing, onAllVoters}},
	{wayInitial, podNames, voterListeners{advertisesNothing, onAllVoters}},
	{wayAuto, bareNames, voterListeners{advertisesNothing, onAllVoters}},
	{wayAddController, serviceNames, voterListeners{advertisesListed, onAllVoters}},
	{wayStepFromVoter, ipsWithoutDNS, voterListeners{advertisesName, onAllVoters}},
	{wayStepFromVoter, serviceNames, voterListeners{advertisesName, onAllVoters}},
	{wayStepFromRunner, ipsWithVotersDNS, voterListeners{advertisesName, onLastVoter}},
	{wayStepFromBroker, ipsWithoutDNS, voterListeners{advertisesListed, onAllVoters}},
	{wayStep3, ipsWithoutDNS, voterListeners{advertisesNothing, onLastVoter}},
	{wayStep3, machineNames, voterListeners{advertisesNothing, onAllVoters}},
}

// TestAddressSearch requires that no way to a quorum replaces a voter's address unnoticed. Three kstorage voters and a
// broker run on machines of their own. A cluster survives if, after full stops, each voter leads once, and all four
// nodes start under it. The rules are:
//
//  1. If a cluster does not survive, a command of its way has refused or warned. For initial voters only format counts,
//     and for the step to a dynamic quorum only that --release-version has left it out.
//  2. If each voter advertises its listed address, no command objects, and the cluster survives.
//  3. On a node's machine, the step by name (--feature kraft.version=1) is never refused for a cluster that survives.
//
// A cluster goes through the full stops only if a rule depends on the result.
func TestAddressSearch(t *testing.T) {
	t.Parallel()
	requireMachines(t)
	cases := searchSample
	if sweep.Enabled(t) {
		cases = allSearchCases()
	}
	slots := make(chan struct{}, searchClusters)
	var running sync.WaitGroup
	for _, s := range cases {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			t.Run(s.name(), s.run)
		})
	}
	running.Wait()
}

// run checks rule 1. Together with searchCluster.objects, that also checks rule 2.
func (s searchCase) run(t *testing.T) {
	c := newSearchCluster(t, s)
	objected := c.followWay(t)
	switch {
	case objected:
		t.Log("result: a command has objected")
	case s.isUnguarded():
		t.Log("result: unguarded, as the manual states")
	default:
		if err := c.checkSurvival(t, searchSuccessLimit); err != nil {
			t.Fatalf("no command has objected, but the cluster does not survive: %v", err)
		}
		t.Log("result: the cluster survives")
	}
}

// requireNeededRefusal checks rule 3, after the step by name was refused.
func (c *searchCluster) requireNeededRefusal(t *testing.T) {
	c.forceStep(t)
	err := c.checkSurvival(t, searchFailureLimit)
	if err == nil {
		t.Fatal("the step by name was refused, but the cluster survives it")
	}
	t.Logf("the refusal was needed: %v", err)
}
