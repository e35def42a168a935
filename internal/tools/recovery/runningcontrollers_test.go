package recovery

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/evidence"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/storage/raftlog"
	"kstorage/internal/storage/storedlog"
	"kstorage/internal/testing/crashdisk"
	"kstorage/internal/tools/rendezvous"
)

// configured is controller.quorum.voters.
func configured(nodes ...int) (voters []storedlog.Voter) {
	for _, node := range nodes {
		voters = append(voters, storedlog.Voter{NodeID: int32(node), Addresses: storedlog.VoterOf(voterWith(node)).Addresses})
	}
	return voters
}

// static begins the history of a static quorum. Without voters, its elections are no longer in the log.
func static(t testing.TB, voters ...raft.NodeID) *history {
	h := newHistory(t, 1)
	if voters != nil {
		entry, err := record.ControlEntry(raft.LeaderChange{LeaderID: 1, Voters: voters}.Record())
		must(t, err)
		h.add(true, entry)
	}
	return h.level()
}

// controller registers a controller at cNODE:9093.
func (h *history) controller(node int32) *history {
	endpoints := []record.Endpoint{{Host: fmt.Sprint("c", node), Port: 9093}}
	return h.records(&record.RegisterController{ControllerID: node, Endpoints: endpoints})
}

// broker registers an unfenced broker at bNODE:9093.
func (h *history) broker(node int32) *history {
	endpoints := []record.Endpoint{{Host: fmt.Sprint("b", node), Port: 9093}}
	return h.records(&record.RegisterBroker{BrokerID: node, Endpoints: endpoints})
}

// withVoters writes the quorum-state of a node that has controller.quorum.voters.
func withVoters(t testing.TB, fsys disk.FS, dir string, voters ...raft.NodeID) string {
	log, _, err := raftlog.Open(fsys, path.Join(dir, checkpoint.MetadataDir), raftlog.Config{SegmentBytes: 1 << 30})
	must(t, err)
	state := raft.NoQuorumState()
	state.Epoch = 1
	state.Voters = voters
	must(t, log.WriteQuorumState(state), log.Close())
	return dir
}

// emptyVoter is an attempt that has reached a node which waits under --auto.
func emptyVoter(node int) Attempt {
	voter := rendezvous.Voter{NodeID: int32(node), Address: endpointOf(node).Address()}
	return Attempt{Outcome: Accepted, Empty: evidence.Of(voter)}
}

// TestLiveControllers: each source of addresses finds a running controller, and a lack of them lets nothing pass.
func TestLiveControllers(t *testing.T) {
	own := func(h *history) func(disk.FS) []string {
		return func(d disk.FS) []string { return []string{h.store(d, 1)} }
	}
	// The newest copy is that of a broker with only bootstrap servers. Only the quorum-state of node 1 has the voters.
	behindBroker := func(h *history) func(disk.FS) []string {
		return func(d disk.FS) []string {
			return []string{withVoters(t, d, h.store(d, 1), 1, 2, 3), h.topic(3).store(d, 4)}
		}
	}
	registered := func(h *history) *history {
		return h.controller(2).controller(3)
	}
	const passes = ""
	for _, test := range []struct {
		reason   string
		copies   func(disk.FS) []string
		options  Options
		responds string
		want     string
	}{
		{"a dynamic voter", own(bootstrapped(t)), Options{Lost: []int32{2, 4, 5}}, "c2:9093", "controller 2 is still"},
		{"an observer, which may have become a voter", own(bootstrapped(t).controller(6)),
			Options{Lost: []int32{4, 5}}, "c6:9093", "controller 6 is still"},
		{"another program at the address of a former controller", own(bootstrapped(t).controller(6)),
			Options{Lost: []int32{4, 5, 6}}, "c6:9093", passes},
		{"a registration, and voters in another copy", behindBroker(registered(static(t))), Options{}, "c3:9093",
			"controller 3 is still"},
		{"a registration, and no voters at all", own(registered(static(t))), Options{}, "c3:9093", "controller 3 is still"},
		{"registered voters that are silent", behindBroker(registered(static(t))), Options{}, "", passes},
		{"controller.quorum.voters", own(static(t)), Options{StaticVoters: configured(1, 2, 3)}, "c2:9093",
			"controller 2 is still"},
		{"a bootstrap server", own(static(t, 1, 2, 3)), Options{BootstrapServers: []string{"all:1"}, Lost: []int32{2, 3}},
			"all:1", "a controller is still"},
		{"a proxy in front of this node", own(static(t, 1)), Options{BootstrapServers: []string{"c1:9093"}}, "c1:9093",
			passes},
		{"the broker of a combined node", own(static(t, 1, 2).broker(2)),
			Options{Lost: []int32{2}}, "b2:9093", "controller 2 is still"},
		{"a combined node whose broker has not started", own(static(t, 1, 2).controller(2).broker(2)),
			Options{Lost: []int32{2}}, "c2:9093", "controller 2 is still"},
		{"node 0, which an unknown empty voter must not stand for", own(static(t, 0, 1).controller(0)), Options{},
			"c0:9093", "controller 0 is still"},
		{"voters of an election, without addresses", own(static(t, 1, 2, 3)), Options{}, "", "voters 2,3 were not checked"},
		{"voters of quorum-state, without addresses", behindBroker(static(t)), Options{}, "", "voters 2,3 were not checked"},
		{"a silent bootstrap server stands for no voter", own(static(t, 1, 2, 3)),
			Options{BootstrapServers: []string{"c2:9093"}, Lost: []int32{3}}, "", "voter 2 was not checked"},
		{"all of them lost", own(static(t, 1, 2, 3)), Options{Lost: []int32{2, 3}}, "", passes},
		{"all of them stopped", own(static(t, 1, 2, 3)), Options{Stopped: []int32{2, 3}}, "", passes},
		{"a stopped voter that responds", own(registered(static(t))), Options{Stopped: []int32{2, 3}}, "c3:9093",
			"controller 3 is still"},
		{"a stopped combined node, whose copy is needed", own(static(t, 1, 2).broker(2)), Options{Stopped: []int32{2}}, "",
			"broker 2 may have newer metadata"},
		{"no information", own(static(t)), Options{}, "", "the other voters were not checked"},
		{"no information, confirmed", own(static(t)), Options{Stopped: []int32{1}}, "", passes},
		{"no information, confirmed with --lost", own(static(t)), Options{Lost: []int32{1}}, "", passes},
	} {
		d := crashdisk.New()
		o := test.options
		o.Controller = voterWith(1)
		o.Directory = "/n1"
		o.Attempts = ended(Accepted, test.responds)
		if o.StaticVoters == nil {
			o.StaticVoters = configured(1)
		}
		_, err := plan(t, d, o, test.copies(d)...)
		wrongRefusal := err != nil && !strings.Contains(problem.All(err)[0].Error(), test.want)
		if (err == nil) != (test.want == passes) || wrongRefusal {
			t.Errorf("%s: %v, want %q", test.reason, err, test.want)
		}
	}
}

// One closed port does not show that a controller is stopped, because that address may be outdated.
func TestControllerWithTwoAddresses(t *testing.T) {
	moved := voterWith(2)
	moved.Endpoints = append(moved.Endpoints, endpointOf(22))
	for reason, test := range map[string]struct {
		attempts Attempts
		want     string
	}{
		"the second responds":                {ended(Accepted, "c22:9093"), "controller 2 is still responding"},
		"the first cannot be checked":        {ended(Failed, "c2:9093"), "voter 2 was not checked"},
		"it waits empty at the second":       {Attempts{"c22:9093": emptyVoter(2)}, ""},
		"an empty node has taken the second": {Attempts{"c22:9093": emptyVoter(22)}, ""},
	} {
		t.Run(reason, func(t *testing.T) {
			d := crashdisk.New()
			o := optionsOf(1)
			lostBoth(&o)
			o.Attempts = test.attempts
			_, err := plan(t, d, o, bootstrapped(t).voters(voterWith(1), moved).store(d, 1))
			wantRefusal(t, err, test.want)
		})
	}
}

// A witness excuses a silent host or an unknown name, but no failure of this machine.
func TestWitnesses(t *testing.T) {
	d := crashdisk.New()
	h := bootstrapped(t).broker(1).broker(6).broker(7)
	s := Compare([]*storedlog.Copy{readCopy(t, d, h.store(d, 1)), readCopy(t, d, h.store(d, 6))}, nil)
	for reason, test := range map[string]struct {
		voter2        Outcome
		witness, want string
	}{
		"another broker":                {Silent, "b6:9093", ""},
		"no route to the voter":         {Failed, "b6:9093", "voter 2 was not checked"},
		"a proxy in front of this node": {Silent, "b1:9093", "voter 2 was not checked"},
		"the address of a lost broker":  {Silent, "b7:9093", "voter 2 was not checked"},
	} {
		t.Run(reason, func(t *testing.T) {
			o := optionsOf(1)
			o.Lost = []int32{3, 4, 5, 7}
			o.Attempts = Attempts{"c2:9093": {Outcome: test.voter2}, test.witness: {Outcome: Accepted, Remote: true}}
			_, err := s.Plan(o)
			wantRefusal(t, err, test.want)
		})
	}
}

// An address that the caller has not tried is not a silent one.
func TestUntriedAddresses(t *testing.T) {
	d := crashdisk.New()
	o := optionsOf(1)
	lostBoth(&o)
	_, err := Compare([]*storedlog.Copy{readCopy(t, d, bootstrapped(t).store(d, 1))}, nil).Plan(o)
	if err == nil || !strings.Contains(err.Error(), "voters 2,3 were not checked") {
		t.Error(err)
	}
}

func TestClusterIDMustMatch(t *testing.T) {
	for _, test := range []struct {
		stored string
		given  []string
		passes bool
	}{
		{clusterID, []string{clusterID, clusterID}, true},
		{clusterID, []string{"", clusterID}, true},
		{clusterID, []string{"other", clusterID}, false},
		{clusterID, []string{clusterID, "other"}, false},
		{"", []string{clusterID, ""}, false}, // no information
	} {
		d := crashdisk.New()
		o := optionsOf(1)
		c := readCopy(t, d, bootstrapped(t).store(d, 1))
		lostBoth(&o)
		c.ClusterID = test.stored
		o.ClusterIDs = test.given
		o.Attempts = ended(Refused, "c2:9093", "c3:9093")
		_, err := Compare([]*storedlog.Copy{c}, nil).Plan(o)
		wrongRefusal := err != nil && !strings.HasPrefix(err.Error(), "the cluster id is")
		if (err == nil) != test.passes || wrongRefusal {
			t.Errorf("%+v: %v", test, err)
		}
	}
}

// A voter in Lost is no lost broker.
func TestUncheckedVotersAreNamed(t *testing.T) {
	d := crashdisk.New()
	o := optionsOf(1)
	o.StaticVoters = configured(1)
	o.Lost = []int32{2, 3, 4}
	p := mustPlan(t, d, o, static(t, 1, 2, 3).broker(4).store(d, 1))
	if !slices.Equal(p.Unchecked, []int32{2, 3}) || !slices.Equal(p.Lost, []int32{4}) {
		t.Errorf("plan %+v", p)
	}
}

// A controller stays registered after its removal, and its address may be in use again. The fix names the way out.
func TestAddressOfFormerController(t *testing.T) {
	d := crashdisk.New()
	o := optionsOf(1)
	o.Lost = []int32{4, 5}
	o.Attempts = ended(Accepted, "c6:9093")
	_, err := plan(t, d, o, bootstrapped(t).controller(6).store(d, 1))
	if p, ok := errors.AsType[*problem.Problem](err); !ok || !strings.HasSuffix(p.Fix, "--lost 4,5,6") {
		t.Errorf("%#v", err)
	}
}
