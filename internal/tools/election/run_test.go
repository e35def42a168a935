package election

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
)

// racingCluster has one partition, which changes between two calls of Run. Packages guards and interop have real
// controllers, but cannot choose that moment.
type racingCluster struct {
	partition Partition
	calls     int
	at        moment
	change    func(*Partition)
	failsAt   moment // this call returns errRequest
	refuses   bool   // each reordering
	lookErr   error  // once the partition has a leader
	electErr  error  // comes after the election has taken effect
}

// moment is the number of the call before which a partition changes.
type moment int

const (
	beforeSurvey moment = iota + 1
	afterSurvey
	beforeReordering
	afterReordering
	afterLastCheck
	afterElection
	beforeRestoring
	beforeLastSurvey
)

var errRequest = errors.New("the request has failed")

// failure returns the error of the current call.
func (c *racingCluster) failure() error {
	if moment(c.calls) == c.failsAt {
		return errRequest
	}
	return nil
}

func (c *racingCluster) call() Partition {
	c.calls++
	if moment(c.calls) == c.at {
		c.change(&c.partition)
	}
	p := c.partition
	p.Replicas = slices.Clone(p.Replicas)
	return p
}

func (c *racingCluster) Survey(context.Context, Lost) (*Outage, error) {
	if p := c.call(); p.Leader == metadata.NoLeader {
		return &Outage{Partitions: []Partition{p}}, c.failure()
	}
	return &Outage{}, c.failure()
}

func (c *racingCluster) Look(context.Context, []Key) (map[Key]Partition, error) {
	p := c.call()
	if p.Leader != metadata.NoLeader && c.lookErr != nil {
		return nil, c.lookErr
	}
	return map[Key]Partition{p.Key(): p}, c.failure()
}

func (c *racingCluster) LookAtEpochs(ctx context.Context, keys []Key) (map[Key]Partition, error) {
	return c.Look(ctx, keys)
}

func (c *racingCluster) LookAtLogs(ctx context.Context, keys []Key) (map[Key]Partition, error) {
	return c.Look(ctx, keys)
}

func (c *racingCluster) Reorder(_ context.Context, assignments []Assignment) (Refusals, error) {
	p := c.call()
	if c.refuses {
		return Refusals{p.Key(): errors.New("no such broker is registered")}, nil
	}
	c.partition.Replicas = nil
	for _, broker := range assignments[0].Replicas {
		c.partition.Replicas = append(c.partition.Replicas, p.Replicas[slices.Index(brokersOf(p.Replicas), broker)])
	}
	return nil, c.failure()
}

func (c *racingCluster) Elect(context.Context, []Key) (Refusals, error) {
	p := c.call()
	lead(p.running()[0].Broker)(&c.partition)
	return nil, c.electErr
}

func lead(broker int32) func(*Partition) {
	return func(p *Partition) {
		p.Leader = broker
		p.LeaderEpoch++
	}
}

func become(r Replica) func(*Partition) {
	return func(p *Partition) { p.Replicas[slices.Index(brokersOf(p.Replicas), r.Broker)] = r }
}

// confirm makes a plan in which broker 3 is lost, and confirms it.
func (c *racingCluster) confirm(t *testing.T) (Result, error) {
	lost := mustParse(t, "3")
	return Run(t.Context(), c, lost, NewPlan([]Partition{c.partition}, lost).Code(""), func(int, int) {})
}

func TestChangesDuringRun(t *testing.T) {
	const none = metadata.NoLeader
	old := []int32{3, 2, 4, 1}
	ours := []int32{1, 4, 2, 3}
	move := func(p *Partition) { p.FixedOrder = true }
	ledByEmpty := func(p *Partition) {
		p.LeaderEpoch += 2
		p.ISR = metadata.BrokersOf(2)
	}
	swap := func(p *Partition) { slices.Reverse(p.Replicas[2:]) }
	for _, c := range []struct {
		name   string
		at     moment
		change func(*Partition)
		leader int32
		order  []int32
		wrong  bool
	}{
		{name: "nothing changes", leader: 1, order: old},
		{"the cluster has healed", beforeSurvey, lead(3), 3, old, false},
		{"it has healed and failed again", beforeSurvey, lead(none), none, old, false},
		{"a leader comes and goes before the reordering", afterSurvey, lead(none), none, old, false},
		{"a reassignment begins", afterSurvey, move, none, old, false},
		{"a reassignment has ended", afterSurvey, swap, none, []int32{3, 2, 1, 4}, false},
		{"the topic is created again", afterSurvey, func(p *Partition) { p.TopicID[0]++ }, none, old, false},
		{"the winner is fenced", afterReordering, become(down(1)), none, ours, false},
		{"the winner's log shrinks", afterReordering, become(running(1, 8, 4)), none, ours, false},
		{"another log cannot be read", afterReordering, become(unreadable(4)), none, ours, false},
		{"the lost broker returns with its disk", afterReordering, become(running(3, 10, 4)), none, ours, false},
		{"the lost broker is starting", afterReordering, become(starting(3)), none, ours, false},
		{"it has returned with a diverged log", beforeSurvey, become(running(3, 99, 3)), none, old, false},
		{"it returns with a diverged log", afterReordering, become(running(3, 99, 3)), none, ours, false},
		{"the lost broker returns empty", afterReordering, become(empty(3)), 1, old, false},
		{"a leader comes and goes", afterReordering, lead(none), none, ours, false},
		{"another order is in place", afterReordering, swap, none, []int32{1, 4, 3, 2}, false},
		{"the controller elects the best log", afterReordering, lead(1), 1, old, false},
		{"the controller elects the lost replica", afterReordering, lead(3), 3, ours, true},
		{"the winner is fenced in the last moment", afterLastCheck, become(down(1)), 4, ours, true},
		{"a wrong leader comes and goes", afterReordering, ledByEmpty, none, ours, true},
		{"the new leader fails", afterElection, lead(none), none, ours, false},
		{"a reassignment follows", afterElection, move, 1, ours, false},
		{"another order follows", afterElection, swap, 1, []int32{1, 4, 3, 2}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			cluster := &racingCluster{at: c.at, change: c.change}
			cluster.partition = offline(down(3), empty(2), running(4, 5, 4), running(1, 9, 4))
			result, err := cluster.confirm(t)
			if p := cluster.partition; p.Leader != c.leader || !p.hasOrder(c.order) {
				t.Errorf("broker %d leads %v, want %d and %v", p.Leader, brokersOf(p.Replicas), c.leader, c.order)
			}
			if (slices.Equal(c.order, ours) && result.Reordered != 1) || (slices.Equal(c.order, old) && result.Reordered != 0) {
				t.Errorf("the result counts %d reordered partitions", result.Reordered)
			}
			if c.leader == none && len(result.Elected) > 0 {
				t.Errorf("the result reports the elections %+v, want none", result.Elected)
			}
			if done := c.leader != none && !c.wrong; result.Done() != done || (err != nil) != c.wrong {
				t.Fatalf("done: %t, error: %v", result.Done(), err)
			}
			if p, _ := errors.AsType[*problem.Problem](err); c.wrong && !strings.Contains(p.Fix, "files of broker 1 ") {
				t.Error(p.Fix)
			}
		})
	}
}

func TestRefusedReordering(t *testing.T) {
	c := &racingCluster{partition: offline(down(3), running(1, 9, 4), empty(2)), refuses: true}
	if result, err := c.confirm(t); !result.Done() || c.partition.Leader != 1 {
		t.Errorf("the first running replica is the best: %+v, %v", result, err)
	}
	c = &racingCluster{partition: offline(down(3), empty(2), running(1, 9, 4)), refuses: true}
	result, err := c.confirm(t)
	if !slices.Equal(result.Plan.With(StopEarlier).Brokers(), []int32{2}) || len(result.Warnings) != 1 {
		t.Errorf("an empty replica comes first: %+v, %v", result, err)
	}
}

// The operator has confirmed the election of broker 1, and of no other.
func TestBetterLogThatReturnsNeedsANewPlan(t *testing.T) {
	c := &racingCluster{refuses: true, at: afterReordering, change: become(running(3, 10, 4))}
	c.partition = offline(down(3), running(1, 9, 4))
	if _, err := c.confirm(t); err != nil || c.partition.Leader != metadata.NoLeader {
		t.Errorf("broker %d leads, %v, want no election", c.partition.Leader, err)
	}
}

func TestFailedRequestEndsTheRun(t *testing.T) {
	const none = metadata.NoLeader
	for at, leader := range map[moment]int32{
		beforeSurvey: none, afterSurvey: none, beforeReordering: none, afterReordering: none, beforeLastSurvey: 1,
	} {
		c := &racingCluster{partition: offline(empty(2), running(1, 9, 4)), failsAt: at}
		result, err := c.confirm(t)
		if !errors.Is(err, errRequest) || result.Done() || c.partition.Leader != leader {
			t.Errorf("call %d: leader %d, %v, want %d, %v", at, c.partition.Leader, err, leader, errRequest)
		}
	}
}

func TestFailureToRestoreTheOrderIsAWarning(t *testing.T) {
	c := &racingCluster{partition: offline(empty(2), running(1, 9, 4)), failsAt: beforeRestoring}
	result, err := c.confirm(t)
	warns := strings.Contains(strings.Join(result.Warnings, "\n"), errRequest.Error())
	if err != nil || !warns || result.Reordered != 1 {
		t.Errorf("%+v, %v, want one reordered partition, and a warning", result, err)
	}
}

// The empty broker 2 wins. The cluster has only one partition, so that also stands for the later batch.
func TestWrongLeaderLeadsToACheckOfLaterBatches(t *testing.T) {
	const laterLook moment = 4
	for failsAt, want := range map[moment]string{0: "instead of broker 4", laterLook: "cannot check"} {
		c := &racingCluster{partition: offline(running(1, 9, 4), empty(2)), failsAt: failsAt}
		batch := NewPlan([]Partition{c.partition}, Lost{})
		later := NewPlan([]Partition{offline(running(4, 9, 4), empty(2))}, Lost{})
		lead(2)(&c.partition)
		r := &run{cluster: c}
		if err := r.carryOut(t.Context(), batch, later); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

func TestLostResponseOfElection(t *testing.T) {
	c := &racingCluster{partition: offline(empty(2), running(1, 9, 4)), electErr: context.DeadlineExceeded}
	if _, err := c.confirm(t); !errors.Is(err, c.electErr) || !c.partition.hasOrder([]int32{2, 1}) {
		t.Errorf("%+v, %v", c.partition, err)
	}
}

func TestUncheckedLeader(t *testing.T) {
	c := &racingCluster{partition: offline(empty(2), running(1, 9, 4)), lookErr: context.DeadlineExceeded}
	_, err := c.confirm(t)
	if p, _ := errors.AsType[*problem.Problem](err); p == nil || !strings.Contains(p.Fix, "best logs are on broker 1:") {
		t.Error(err)
	}
}

func TestWinnerIsNeverLost(t *testing.T) {
	c := &racingCluster{partition: offline(running(3, 9, NoEpoch)), at: afterSurvey, change: become(down(3))}
	if result, err := c.confirm(t); result.Done() || len(result.Plan.With(StartBroker)) != 1 {
		t.Errorf("%+v, %v", result, err)
	}
}

func TestDone(t *testing.T) {
	if result, err := (&racingCluster{partition: offline(down(3))}).confirm(t); !result.Done() || len(result.Plan) != 1 {
		t.Errorf("no replica has survived: %+v, %v", result, err)
	}
	if result, _ := (&racingCluster{partition: offline(down(3), down(2))}).confirm(t); result.Done() {
		t.Error("a replica may have survived")
	}
	if (Result{Outage: &Outage{FailedLeaders: []string{"broker 3 is down"}}}).Done() {
		t.Error("a leader has failed")
	}
}
