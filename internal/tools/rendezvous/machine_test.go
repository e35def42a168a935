package rendezvous

import (
	"testing"
	"time"

	"github.com/google/uuid"
)

var voters = []Voter{{"a", 1, uuid.UUID{1}}, {"b", 2, uuid.UUID{2}}, {"c", 3, uuid.UUID{3}}}

// expect checks the action at a time after the start.
func expect(t *testing.T, m *Machine, at time.Duration, want Action) {
	t.Helper()
	if step := m.Next(time.Unix(1, 0).Add(at)); step.Action != want {
		t.Fatalf("after %v: %+v, want action %d", at, step, want)
	}
}

func leaderOf(cluster string) Response {
	return Response{Kind: Running, Status: Status{ClusterID: cluster}, HasLeader: true}
}

func TestJoinWaitsBrieflyForAnotherCluster(t *testing.T) {
	m := New(Config{Peers: []string{"b", "c"}}, State{})
	m.Response("b", Status{}, leaderOf("X"))
	expect(t, m, 0, Wait)
	expect(t, m, grace, Join)
	m.Response("c", Status{}, leaderOf("Y"))
	expect(t, m, time.Hour, Wait)
}

func TestJoinsOnlyTheRequiredCluster(t *testing.T) {
	m := New(Config{Peers: []string{"b", "c"}, ClusterID: "Y"}, State{})
	m.Response("b", Status{}, leaderOf("X"))
	expect(t, m, time.Hour, Wait)
	m.Response("c", Status{}, leaderOf("Y"))
	if step := m.Next(time.Time{}); step.Action != Join || step.Address != "c" {
		t.Errorf("%+v", step)
	}
}

func TestDisagreement(t *testing.T) {
	for name, c := range map[string]struct {
		peer string
		then Response
		want Action
	}{
		"the peer has failed too": {"b", Response{}, Fail},
		"the peer was corrected":  {"b", Response{Kind: Waiting, Status: Status{Voter: voters[1]}}, Wait},
		"a cluster has a leader":  {"c", leaderOf("X"), Join},
		"one name has two nodes":  {"b", Response{Kind: Waiting, Status: Status{Voter: voters[2]}}, Fail},
	} {
		t.Run(name, func(t *testing.T) {
			m := New(Config{Peers: []string{"b", "c"}, Bootstraps: true, Settings: Settings{"level": "1"}},
				State{Voter: voters[0]})
			other := Response{Kind: Waiting, Status: Status{Voter: voters[1]}, Settings: Settings{"level": "2"}}
			m.Response("b", Status{}, other)
			expect(t, m, 0, Wait)
			m.Response(c.peer, Status{}, c.then)
			expect(t, m, grace, c.want)
		})
	}
}

func TestFormattedNodeGoesOn(t *testing.T) {
	formatted := func() *Machine {
		state := State{Voter: voters[0], Proposal: voters, Formatted: true}
		return New(Config{Peers: []string{"b", "c"}, Bootstraps: true}, state)
	}
	status := func(i int) Status { return Status{voters[i], clusterID(voters), true} }

	alone := formatted()
	expect(t, alone, 0, Wait)
	expect(t, alone, longLinger-1, Wait)
	expect(t, alone, longLinger, Finish)

	m := formatted()
	m.Request(status(1))
	m.Request(Status{voters[2], "another", true})
	expect(t, m, 0, Wait)
	expect(t, m, shortLinger, Finish)

	m = formatted()
	m.Request(status(1))
	m.Response("c", Status{}, Response{Kind: Waiting, Status: status(2)})
	expect(t, m, 0, Wait) // the request was sent before this node was formatted
	m.Response("c", m.Status(), Response{Kind: Waiting, Status: status(2)})
	expect(t, m, 0, Finish)
}

func TestCallerForbidsOnlyABootstrap(t *testing.T) {
	id := clusterID(voters)
	peer := func(i int, clusterID string, formatted bool) Response {
		return Response{Kind: Waiting, Status: Status{voters[i], clusterID, formatted}}
	}
	for _, c := range []struct {
		name          string
		proposal      []Voter
		caller        string // its cluster id
		b, c          Response
		early, atLast Action // while the node listens, and afterwards
	}{
		{"silence", nil, "", peer(1, "", false), peer(2, "", false), Wait, Propose},
		{"another cluster", nil, "X", peer(1, "", false), peer(2, "", false), Wait, Wait},
		{"another cluster, after the proposal", voters, "X", peer(1, id, false), peer(2, id, false), Wait, Wait},
		{"the proposed cluster", voters, id, peer(1, id, false), peer(2, id, false), Wait, Format},
		{"a peer is formatted", voters, "X", peer(1, id, true), Response{}, Format, Format},
		{"a peer has a leader", nil, "X", leaderOf("Y"), Response{}, Join, Join},
	} {
		t.Run(c.name, func(t *testing.T) {
			cfg := Config{Peers: []string{"b", "c"}, Bootstraps: true, ListenUntil: time.Unix(2, 0)}
			m := New(cfg, State{Voter: voters[0], Proposal: c.proposal})
			if c.caller != "" {
				m.Called(Caller{"node 9", c.caller})
			}
			m.Response("b", Status{}, c.b)
			m.Response("c", Status{}, c.c)
			expect(t, m, time.Second-1, c.early)
			expect(t, m, time.Second, c.atLast)
		})
	}
}

func TestWaitsForAPeerThatListsOnlyItself(t *testing.T) {
	all := Settings{VotersSetting: "a,b,c", "level": "1"}
	for _, c := range []struct {
		name, list string
		want       Action
	}{
		{"only itself", "b", Wait},
		{"some of the others", "a,b", Fail},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := New(Config{Peers: []string{"b", "c"}, Bootstraps: true, Settings: all}, State{Voter: voters[0]})
			own := Settings{VotersSetting: c.list, "level": "2"}
			m.Response("b", Status{}, Response{Kind: Waiting, Status: Status{Voter: voters[1]}, Settings: own})
			m.Response("c", Status{}, Response{Kind: Waiting, Status: Status{Voter: voters[2]}, Settings: all})
			expect(t, m, 0, Wait)
			expect(t, m, time.Hour, c.want)
			m.Response("b", Status{}, Response{}) // between its format and its start
			expect(t, m, 2*time.Hour, c.want)
			m.Response("b", Status{}, leaderOf("X"))
			expect(t, m, 2*time.Hour, Join)
		})
	}
}
