package main

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"strings"
	"testing"
	"time"

	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/nodetest"
	"kstorage/internal/testing/tier"
)

var newQuorums = flag.Uint64("new-quorums", 3, "the rounds of TestUpgradeOfNewQuorum for each kind of quorum")

// A script formats, starts and upgrades three voters, with no pause or loop between these steps.
func TestUpgradeOfNewQuorum(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	program := kstorage(t)
	for round := range *newQuorums {
		t.Run(fmt.Sprint("static/", round), func(t *testing.T) {
			t.Parallel()
			q := cluster.NewQuorum(nodetest.Scratch(t), 3)
			formatStatic(t, program, q)
			startAndUpgrade(t, program, q, make([]time.Duration, 3))
		})
		t.Run(fmt.Sprint("dynamic/", round), func(t *testing.T) {
			t.Parallel()
			q := cluster.NewQuorum(nodetest.Scratch(t), 3)
			must(t, q.Format(program, "-t", cluster.ID, "-r", "4.4"))
			const latest = 2 * time.Second
			between := time.Duration(rand.New(rand.NewPCG(round, 1)).Int64N(int64(latest)))
			startAndUpgrade(t, program, q, []time.Duration{0, between, latest})
		})
	}
}

func formatStatic(t *testing.T, program string, q cluster.Quorum) {
	var voters []string
	for _, n := range q {
		voters = append(voters, fmt.Sprintf("%d@%s", n.ID, n.Address))
	}
	for _, n := range q {
		must(t, n.Configure("controller.quorum.bootstrap.servers=", "controller.quorum.voters="+strings.Join(voters, ",")))
		out, err := exec.Command(program, "format", "-c", n.Config(), "-t", cluster.ID, "-r", "4.4").CombinedOutput()
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
}

// startAndUpgrade runs the upgrade, and meanwhile starts each voter after its delay. The delays must not fall.
func startAndUpgrade(t *testing.T, program string, q cluster.Quorum, delays []time.Duration) {
	cluster.KillAfter(t, q...)
	upgraded := make(chan outcome, 1)
	go func() {
		upgraded <- line("--bootstrap-controller %s upgrade --release-version 4.4-KIP1262 --wait --timeout 30s",
			strings.Join(q.Addresses(), ","))
	}()
	start := time.Now()
	for i, n := range q {
		time.Sleep(time.Until(start.Add(delays[i])))
		must(t, n.Start(program))
	}
	got := <-upgraded
	want := fmt.Sprintf("The cluster id %s is committed to the metadata log.\n"+
		"Reported by every controller: 1 at %s, 2 at %s, 3 at %s.\n", cluster.ID, q[0].Address, q[1].Address, q[2].Address)
	if got.exit != 0 || !strings.HasSuffix(got.stdout, want) {
		t.Errorf("%+v", got)
	}
}
