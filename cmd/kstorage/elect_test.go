package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"kstorage/internal/base/evidence"
	"kstorage/internal/cli"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/testing/tier"
	"kstorage/internal/tools/client"
	"kstorage/internal/tools/election"
)

// offlineOrders returns a partition that has 100 records on broker 1.
func offlineOrders(id int32, others ...election.Replica) election.Partition {
	log := evidence.Of(election.Log{EndOffset: 100, LastEpoch: election.NoEpoch})
	replicas := append([]election.Replica{{Broker: 1, Running: true, Log: log}}, others...)
	return election.Partition{Topic: "orders", ID: id, Leader: metadata.NoLeader, Replicas: replicas}
}

func TestTextOfElectionPlan(t *testing.T) {
	outage := &election.Outage{ClusterID: "C", Down: []int32{2, 4}}
	r := election.Result{Outage: outage, Plan: election.NewPlan([]election.Partition{
		offlineOrders(0, election.Replica{Broker: 2}),
		offlineOrders(1, election.Replica{Broker: 3, Failed: true}),
	}, election.Lost{})}
	steps := r.Plan.Steps(election.Invocation{Connection: []string{"--config", "F"}, Outage: r.Outage})
	s := &session{cli.NewSession(cli.Machine(), program)}
	got := s.electText(r, steps) + s.aftermathText(r.Outage, client.Shortfall{Below: []string{"events-0"}})
	want := `Cluster C has 2 offline partitions.

PARTITION  NEXT LEADER  END OF EACH BROKER'S LOG
orders-0   -            1: 100, 2: down
orders-1   -            1: 100, 3: failed
No next leader for orders-1: a disk has failed on broker 3.
No next leader for orders-0: broker 2 is down.

Next steps, one after the other:
 1. ` + steps[0].Text + `
      kstorage elect --config F
 3. Repair the failed disk of broker 3, which may have the longest log of 1 partition.

Instead of these steps, at the cost of records:
    Only if all data disks of broker 2 are lost, run this instead.
      kstorage elect --config F --lost-disks 2
    Only if the failed disk of broker 3 is lost, run this instead.
      kstorage elect --config F --lost-disks 3:orders:1
Brokers 2,4 are still down.
Still below min.insync.replicas: events-0. Writes with acks=all fail until more replicas catch up.
`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestTableHasOneRowForEachState(t *testing.T) {
	var partitions []election.Partition
	add := func(topic string, id int32, brokers ...int32) {
		p := election.Partition{Topic: topic, ID: id, Leader: metadata.NoLeader}
		for _, broker := range brokers {
			p.Replicas = append(p.Replicas, election.Replica{Broker: broker})
		}
		partitions = append(partitions, p)
	}
	for id := range int32(50) {
		add("__consumer_offsets", id, id%3+1, (id+1)%3+1, (id+2)%3+1)
	}
	add("events", 0, 2, 1)
	add("orders", 0, 3, 1, 2)
	add("orders", 1, 1, 2, 3)
	s := &session{cli.NewSession(cli.Machine(), program)}
	want := `PARTITION                                       NEXT LEADER  END OF EACH BROKER'S LOG
events-0                                        -            2: down, 1: down
orders-0,1, __consumer_offsets (50 partitions)  -            3: down, 1: down, 2: down
No next leader for events-0: brokers 1,2 are down.
No next leader for 52 partitions: brokers 1,2,3 are down.
`
	if got := s.planTable(election.NewPlan(partitions, election.Lost{})); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}

	// In a large cluster, Kafka's topic alone has more states than the table has rows.
	for id := range int32(50) {
		partitions[id].Replicas[0].Broker = 10 + id
	}
	got := s.planTable(election.NewPlan(partitions, election.Lost{}))
	if !strings.Contains(got, "\norders-0,1 ") || !strings.Contains(got, "--json also shows the other 32 partitions.") {
		t.Error(got)
	}
	if !strings.HasSuffix(got, "No next leader for 32 partitions that only --json shows.\n") {
		t.Error(got)
	}
}

func TestCountsBelowTheTableCoverHiddenRows(t *testing.T) {
	var plan election.Plan
	for id := range int32(30) {
		d := election.Decision{Leader: metadata.NoLeader, Action: election.StartBroker, Brokers: []int32{1}}
		d.Replicas = []election.ReplicaStatus{{Broker: 1}, {Broker: 10 + id}}
		plan = append(plan, d)
	}
	s := &session{cli.NewSession(cli.Machine(), program)}
	const want = "--json also shows the other 10 partitions.\nNo next leader for 30 partitions: broker 1 is down.\n"
	if got := s.planTable(plan); !strings.HasSuffix(got, want) {
		t.Error(got)
	}
}

// interruptingCluster presses Ctrl-C at the last check of the second batch. A real cluster cannot choose that moment.
type interruptingCluster struct {
	election.Cluster
	partitions []election.Partition
}

type partitionsByKey = map[election.Key]election.Partition

func (c interruptingCluster) Survey(context.Context, election.Lost) (*election.Outage, error) {
	return &election.Outage{Partitions: c.partitions, Down: []int32{2}}, nil
}

func (c interruptingCluster) Look(_ context.Context, keys []election.Key) (partitionsByKey, error) {
	found := partitionsByKey{}
	for _, key := range keys {
		found[key] = c.partitions[key.ID]
	}
	return found, nil
}

func (c interruptingCluster) LookAtLogs(ctx context.Context, keys []election.Key) (partitionsByKey, error) {
	if keys[0].ID == 0 {
		return c.Look(ctx, keys)
	}
	self, _ := os.FindProcess(os.Getpid())
	if err := self.Signal(os.Interrupt); err != nil {
		return nil, err
	}
	<-ctx.Done()
	return nil, ctx.Err()
}

func (c interruptingCluster) Elect(_ context.Context, keys []election.Key) (election.Refusals, error) {
	for _, key := range keys {
		c.partitions[key.ID].Leader = 1
	}
	return nil, nil
}

// This test is not parallel, because the signal goes to the whole process.
func TestInterruptedElection(t *testing.T) {
	var c interruptingCluster
	for id := range int32(1500) {
		c.partitions = append(c.partitions, offlineOrders(id))
	}
	var stderr strings.Builder
	world := cli.Machine()
	world.Stderr = &stderr
	s := &session{cli.NewSession(world, program)}
	_, err := s.runElections(t.Context(), c, election.Lost{}, election.NewPlan(c.partitions, election.Lost{}).Code(""))
	s.Fail(err)
	want := `Electing leaders: 1000 of 1500 partitions done.
WARNING: ` + election.StartWarning + `
kstorage: interrupted: this run has elected broker 1 for 1000 partitions
  fix:   run this command again; it finds out what is left to do
`
	if stderr.String() != want {
		t.Errorf("got\n%s\nwant\n%s", &stderr, want)
	}
}

func TestLongListOfLostReplicasPassesShellAndParser(t *testing.T) {
	tier.Long(t)
	var lost election.Lost
	for i := range 3000 {
		lost.AddReplica(3, fmt.Sprintf("%0249d", i), 0) // the longest name of a topic
	}
	for id := range int32(30_000) {
		lost.AddReplica(4, "orders", id)
	}
	sh := exec.CommandContext(t.Context(), "sh")
	sh.Stdin = strings.NewReader(`env printf '%s\n' ` + election.Command([]string{"--config", "F"}, lost).String())
	words, err := sh.Output()
	must(t, err)
	s := &session{cli.NewSession(cli.Machine(), program)}
	args, err := s.grammar().Canonical(strings.Fields(string(words))[1:], func(string) (string, bool) { return "", false })
	must(t, err)
	_, rest, _ := strings.Cut(strings.Join(args.Argv, " "), "--lost-disks=")
	parsed, err := election.ParseLost(strings.Fields(rest)[0])
	must(t, err)
	if parsed.String() != lost.String() {
		t.Error("the command declares other replicas")
	}
}
