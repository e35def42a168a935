package health

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"
)

func TestUnreachableVoters(t *testing.T) {
	type outcomes = map[int32]Outcome
	for name, test := range map[string]struct {
		outcomes
		change    func(*View)
		unhealthy bool
		canStop   []int32
		warning   string
	}{
		"all respond":                {canStop: ids(1, 2, 3)},
		"a follower refuses":         {outcomes: outcomes{3: Refused}, unhealthy: true, canStop: ids(3)},
		"both followers refuse":      {outcomes: outcomes{2: Refused, 3: Refused}, unhealthy: true, canStop: ids(2, 3)},
		"a handshake fails":          {outcomes: outcomes{3: Rejected}, unhealthy: true, canStop: ids(3)},
		"a connection times out":     {outcomes: outcomes{3: NoConnection}, canStop: ids(3), warning: "voter 3 fetches"},
		"a handshake times out":      {outcomes: outcomes{3: NoResponse}, canStop: ids(3), warning: "voter 3 fetches"},
		"the leader refuses":         {outcomes: outcomes{1: Refused}, unhealthy: true, canStop: ids(1)},
		"the leader and another one": {outcomes: outcomes{1: Refused, 2: Refused}, unhealthy: true, canStop: ids(2)},
		"a firewall hides all": {outcomes: outcomes{1: Refused, 2: NoConnection, 3: Refused},
			canStop: ids(1, 2, 3), warning: "reaches none of the voters"},
		"the client does not fit": {outcomes: outcomes{1: Rejected, 2: Rejected, 3: Rejected},
			canStop: ids(1, 2, 3), warning: "checked only that the voters accept connections"},
		"it fits a follower only": {outcomes: outcomes{1: Rejected, 3: Rejected}, canStop: ids(1, 2, 3)},
		"it does not fit, and a voter refuses": {outcomes: outcomes{1: Rejected, 2: Rejected, 3: Refused},
			unhealthy: true, canStop: ids(3), warning: "checked only"},
		"only a follower gets further than the leader": {outcomes: outcomes{1: NoResponse, 2: Rejected, 3: Rejected},
			canStop: ids(2, 3), warning: "voter 2 fetches"},
		"no address is known": {change: func(v *View) { v.Probes = nil },
			canStop: ids(1, 2, 3), warning: "does not show this client the addresses"},
		"one address is not known": {change: func(v *View) { v.Probes = v.Probes[:2] },
			canStop: ids(3), warning: "voter 3 advertises no address"},
		"a follower advertises localhost": {change: func(v *View) { v.Probes[2].Address = "localhost:9093" },
			unhealthy: true, canStop: ids(3)},
		"it advertises another port of localhost": {change: func(v *View) { v.Probes[2].Address = "localhost:9094" },
			canStop: ids(1, 2, 3)},
		"it advertises the leader": {change: func(v *View) { v.Probes[2].Address = v.Probes[0].Address },
			unhealthy: true, canStop: ids(3)},
		"a second listener is behind a load balancer": {canStop: ids(1, 2, 3), change: func(v *View) {
			for _, id := range ids(1, 2, 3) {
				v.Probes = append(v.Probes, Probe{NodeID: id, Listener: "ADMIN", Address: "all:9094", Outcome: Responded})
			}
		}},
		"a second listener is closed to the client": {canStop: ids(1, 2, 3), change: func(v *View) {
			v.Probes = append(v.Probes, Probe{NodeID: 3, Listener: "OTHER", Address: "c3:9094", Outcome: Refused})
		}},
	} {
		v := cluster{voters: ids(1, 2, 3), outcomes: test.outcomes}.view()
		if test.change != nil {
			test.change(v)
		}
		status := NewStatus(v, Requirements{})
		warnings := status.Warnings
		var canStop []int32
		for id := int32(1); id <= 3; id++ {
			stop, _ := CanStop(v, StopRequest{NodeID: id})
			warnings = append(warnings, stop.Warnings...)
			if stop.Allowed {
				canStop = append(canStop, id)
			} else if !strings.Contains(stop.Reason, "correct its listeners") {
				t.Errorf("%s: no way out in %q", name, stop.Reason)
			}
		}
		warns := (len(warnings) > 0) == (test.warning != "") && strings.Contains(fmt.Sprint(warnings), test.warning)
		if status.Healthy == test.unhealthy || !slices.Equal(canStop, test.canStop) || !warns {
			t.Errorf("%s: %s; %v can stop; warnings %q; want %+v", name, status.Reason, canStop, warnings, test)
		}
	}
}

// The leader of two voters could not be elected again, or be replaced, if its follower is unreachable.
func TestDowntimeWithUnreachableVoter(t *testing.T) {
	v := cluster{voters: ids(1, 2), outcomes: map[int32]Outcome{2: Refused}}.view()
	for id, want := range map[int32]bool{1: false, 2: true} {
		if stop, _ := CanStop(v, StopRequest{NodeID: id, AllowDowntime: true}); stop.Allowed != want {
			t.Errorf("%+v", stop)
		}
	}
}

func TestTwoDirectoriesUnderOneID(t *testing.T) {
	c := cluster{voters: ids(1, 2, 3)}
	copied := func(now int64) Replica {
		return Replica{NodeID: 3, DirectoryID: uuid.UUID{9}, LogEndOffset: now, LastFetch: now}
	}
	for name, test := range map[string]struct {
		change    func(q *Quorum, now int64)
		duplicate bool
	}{
		"both fetch": {func(q *Quorum, now int64) { q.Observers = []Replica{copied(now)} }, true},
		"auto-join swaps them, and the leader forgets the loser": {func(q *Quorum, now int64) {
			if now%1000 == 0 {
				q.Voters[2] = copied(now)
			}
		}, true},
		"the old disk is gone": {func(q *Quorum, now int64) { q.Observers = []Replica{copied(900)} }, false},
	} {
		v := c.view()
		v.Watch = nil
		for now := int64(1000); v.Watch == nil || !v.Watch.Settled(); now += 500 {
			q := c.quorum(now)
			test.change(q, now)
			if v.Watch == nil {
				v.Watch = NewWatch(q)
			} else {
				v.Watch.Add(q)
			}
		}
		status := NewStatus(v, Requirements{})
		other, _ := CanStop(v, StopRequest{NodeID: 2})
		itself, _ := CanStop(v, StopRequest{NodeID: 3})
		named := strings.Contains(status.Reason, "2 machines have node.id=3")
		if status.Healthy == test.duplicate || named != test.duplicate || other.Allowed == test.duplicate {
			t.Errorf("%s: %s; %s", name, status.Reason, other.Reason)
		}
		if !itself.Allowed {
			t.Errorf("%s: %s", name, itself.Reason)
		}
	}
}

// Kafka fetches some seconds before it opens its port, but it advertises the same address from its start.
func TestAdviceForUnreachableVoter(t *testing.T) {
	const listeners = "correct its listeners and advertised.listeners)"
	closed := cluster{voters: ids(1, 2, 3), outcomes: map[int32]Outcome{3: Refused}}.view()
	misnamed := cluster{voters: ids(1, 2, 3)}.view()
	misnamed.Probes[2].Address = misnamed.Probes[0].Address
	for want, v := range map[string]*View{
		"(wait if it is still starting; otherwise " + listeners: closed,
		"(" + listeners: misnamed,
	} {
		if got := NewStatus(v, Requirements{}).Reason; !strings.Contains(got, want) {
			t.Errorf("want %q in %q", want, got)
		}
	}
}

// Both followers advertise names that only their own machines resolve. The command runs on that of voter 2.
func TestRepairOfUnstoredAddressOnOwnMachine(t *testing.T) {
	v := cluster{voters: ids(1, 2, 3)}.view()
	for id, outcome := range map[int32]Outcome{2: Responded, 3: NoConnection} {
		registered := v.Probes[id-1]
		registered.Replaces = registered.Address
		registered.Address = fmt.Sprintf("machine%d:9093", id)
		registered.Outcome = outcome
		v.Probes = append(v.Probes, registered)
	}
	for id, want := range map[int32]bool{1: false, 2: true} {
		stop, _ := CanStop(v, StopRequest{NodeID: id})
		if stop.Allowed != want || strings.Contains(stop.Reason, "run the command on") {
			t.Errorf("%+v", stop)
		}
	}
}

// Voter 3 responds at its address in the voter set, but has registered that of the leader.
func TestUnstoredAddressLetsOnlyItsVoterStop(t *testing.T) {
	v := cluster{voters: ids(1, 2, 3)}.view()
	registered := v.Probes[2]
	registered.Replaces = registered.Address
	registered.Address = v.Probes[0].Address
	v.Probes = append(v.Probes, registered)
	for id, want := range map[int32]bool{2: false, 3: true} {
		if stop, _ := CanStop(v, StopRequest{NodeID: id}); stop.Allowed != want {
			t.Errorf("%+v, want %t", stop, want)
		}
	}
}
