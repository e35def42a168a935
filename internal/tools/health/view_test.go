package health

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"kstorage/features"
	"kstorage/internal/base/evidence"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
)

// cluster describes a view for a test. Node 1 leads. Its clock is also the high watermark.
type cluster struct {
	voters, brokers []int32
	observers       []int32 // controllers that are no voters
	down, lagging   []int32
	fenced          []int32
	outcomes        map[int32]Outcome // of the probes; the other voters respond
	static          bool
	partitions      []Partition
}

func ids(list ...int32) []int32 { return list }

func partition(replicas, isr []int32, minISR int) Partition {
	p := Partition{Topic: "t", Leader: metadata.NoLeader, MinISR: evidence.Of(minISR),
		Replicas: metadata.BrokersOf(replicas...), ISR: metadata.BrokersOf(isr...)}
	if len(isr) > 0 {
		p.Leader = isr[0]
	}
	return p
}

func (c cluster) quorum(now int64) *Quorum {
	q := &Quorum{ClusterID: "id", LeaderID: 1, LeaderEpoch: 3, HighWatermark: now}
	for _, id := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(c.voters, c.brokers, c.observers)))) {
		r := Replica{NodeID: id, DirectoryID: uuid.UUID{byte(id)}, LogEndOffset: now, LastFetch: now, LastCaughtUp: now}
		if slices.Contains(c.down, id) {
			r.LastFetch = min(now, 1500) // killed at 1000, while its Fetch waited
		}
		if slices.Contains(c.lagging, id) {
			r.LogEndOffset = 5
		}
		if !slices.Contains(c.voters, id) {
			q.Observers = append(q.Observers, r)
			continue
		}
		if c.static {
			r.DirectoryID = uuid.Nil
		}
		q.Voters = append(q.Voters, r)
	}
	return q
}

// view returns a complete view at 3.9. Every node runs Kafka 4.4, and has min.insync.replicas=2 in its file.
func (c cluster) view() *View {
	v := &View{
		Watch: NewWatch(c.quorum(1000)), Probes: c.probes(), DefaultMinISR: evidence.Of(NotSet),
		HasAllRegistrations: evidence.Yes(), HasFencedBrokers: evidence.Yes(),
	}
	v.Watch.Add(c.quorum(1500))
	v.Watch.Add(c.quorum(2000))
	v.SetLevels([]features.Level{metadataLevel(21)}, v.Watch.Last)
	for r := range v.Watch.Last.Replicas() {
		n := v.Node(r.NodeID)
		n.Broker = evidence.Is(slices.Contains(c.brokers, n.ID))
		n.Unfenced = evidence.Is(n.Broker.IsYes() && !slices.Contains(c.fenced, n.ID))
		n.Controller = evidence.Is(slices.Contains(c.voters, n.ID) || slices.Contains(c.observers, n.ID))
		n.DynamicMinISR = evidence.Of(NotSet)
		n.File = fileWith(2)
		runs(n, "4.4")
	}
	v.Partitions = evidence.Of[iter.Seq[*Partition]](func(yield func(*Partition) bool) {
		for i, p := range c.partitions {
			p.ID = int32(i)
			if !yield(&p) {
				return
			}
		}
	})
	return v
}

func (c cluster) probes() (probes []Probe) {
	for _, id := range c.voters {
		outcome, isSet := c.outcomes[id]
		if !isSet {
			outcome = Responded
		}
		if !slices.Contains(c.down, id) {
			address := fmt.Sprintf("c%d:9093", id)
			probe := Probe{NodeID: id, Listener: "CONTROLLER", Address: address, Outcome: outcome, Reason: "a reason"}
			probes = append(probes, probe)
		}
	}
	return probes
}

func fileWith(minISR int) evidence.Value[Settings] { return evidence.Of(Settings{MinISR: minISR}) }

var unreadFile evidence.Value[Settings]

// hideRegistrations leaves what a client knows of the nodes if it cannot read the metadata log.
func hideRegistrations(v *View) {
	for _, n := range v.Nodes {
		n.Broker = evidence.Fact{}
		n.Unfenced = evidence.Fact{}
	}
}

func hidePartitions(v *View) { v.Partitions = evidence.Missing[iter.Seq[*Partition]]("a reason") }

const partitionsHidden = "the partitions could not be read: a reason"

func beforeCopy(v *View) {
	v.Migration = BeforeCopy
	hidePartitions(v)
}

func addOtherCluster(v *View) {
	v.Addresses = []Address{{Address: "other:1", ClusterID: evidence.Of("other")}}
}

const notOneCluster = "the addresses are not one cluster: other:1 belongs to cluster other"

// runs gives a node the ranges of a Kafka release.
func runs(n *Node, release string) {
	version, _ := features.ParseVersion(release, false)
	var ranges []features.Range
	for _, l := range features.Mapping(version) {
		ranges = append(ranges, features.Range{Name: l.Name, Max: l.Level})
	}
	n.Ranges = evidence.Value[[]features.Range]{}
	n.Support(ranges)
}

func TestStatus(t *testing.T) {
	three := ids(1, 2, 3)
	all := Requirements{Partitions: true}
	for name, test := range map[string]struct {
		cluster
		Requirements
		change func(*View)
		fault  string // "": healthy
	}{
		"an observer and a broker are down": {
			cluster: cluster{voters: three, observers: ids(4), brokers: ids(5), down: ids(4, 5), fenced: ids(5)}},
		"a voter was just killed": {cluster: cluster{voters: three, down: ids(3)}, fault: "voter 3 is down"},
		"the followers commit without the leader": {
			cluster: cluster{voters: three, lagging: ids(1)}, fault: "voter 1 is lagging"},
		"the fsync of the only voter hangs": {cluster: cluster{voters: ids(1)}, fault: "voter 1 is lagging",
			change: func(v *View) { v.Watch.Last.Voters[0].LastCaughtUp = 200 }},
		"a majority fetches, but commits nothing": {
			cluster: cluster{voters: three, lagging: ids(2, 3)}, fault: "voter 2 is lagging, voter 3 is lagging",
			change: func(v *View) { v.Watch.First.HighWatermark = 5 }},
		"too few voters": {cluster: cluster{voters: ids(1, 2)}, Requirements: Requirements{Voters: 3},
			fault: "the quorum has 2 voters, not 3"},
		"offline partitions are not asked for": {
			cluster: cluster{voters: three, partitions: []Partition{partition(ids(4), nil, 0)}}},
		"many offline partitions": {Requirements: all, fault: "7 offline partitions (t-0, t-1, t-2, t-3, t-4, ...)",
			cluster: cluster{voters: three, partitions: slices.Repeat([]Partition{partition(ids(4), nil, 0)}, 7)}},
		"an under-replicated partition": {Requirements: all, fault: "1 under-replicated partition (t-0)",
			cluster: cluster{voters: three, brokers: three, partitions: []Partition{partition(three, ids(1, 2), 0)}}},
		"a fenced broker": {Requirements: all, fault: "broker 4 is fenced",
			cluster: cluster{voters: three, brokers: ids(4), fenced: ids(4)}},
		"a broker that is down but not fenced yet": {Requirements: all, fault: "broker 4 fetches no metadata",
			cluster: cluster{voters: three, brokers: ids(4), down: ids(4)}},
		"a kstorage broker is always fenced": {Requirements: all,
			cluster: cluster{voters: three, brokers: ids(4), fenced: ids(4)},
			change:  func(v *View) { v.Node(4).Ranges = evidence.Of(features.Claims(false)) }},
		"a reassignment adds a replica": {Requirements: all,
			cluster: cluster{voters: three, brokers: three, partitions: []Partition{moving(three, ids(1, 2), 1)}}},
		"an old replica is missing during a reassignment": {Requirements: all, fault: "1 under-replicated partition (t-0)",
			cluster: cluster{voters: three, brokers: three, partitions: []Partition{moving(three, ids(1), 1)}}},
		"a broker is behind": {Requirements: all, fault: "broker 4 is behind in the metadata log",
			cluster: cluster{voters: three, brokers: ids(4), lagging: ids(4)}},
		"enough brokers": {Requirements: Requirements{Brokers: 2},
			cluster: cluster{voters: three, brokers: ids(4, 5, 6), fenced: ids(6)}},
		"no broker": {Requirements: Requirements{Brokers: 1, Partitions: true}, cluster: cluster{voters: three},
			fault: "the cluster has 0 Kafka brokers in service, not 1"},
		"too few brokers": {Requirements: Requirements{Brokers: 2},
			cluster: cluster{voters: three, brokers: ids(4, 5), fenced: ids(5)},
			fault:   "the cluster has 1 Kafka broker in service, not 2, broker 5 is fenced"},
		"a broker that may be fenced is not counted": {Requirements: Requirements{Brokers: 1},
			cluster: cluster{voters: three, brokers: ids(4)}, change: func(v *View) { v.Node(4).Unfenced = evidence.Fact{} },
			fault: "the Kafka brokers in service could not be counted, broker 4 may be fenced"},
		"a combined node may have a broker": {Requirements: Requirements{Brokers: 3}, cluster: cluster{voters: three},
			change: hideRegistrations, fault: "the Kafka brokers in service could not be counted"},
		"neither brokers nor partitions are seen": {Requirements: Requirements{Brokers: 3, Partitions: true},
			cluster: cluster{voters: three}, change: func(v *View) { hideRegistrations(v); hidePartitions(v) },
			fault: "the Kafka brokers in service could not be counted, " + partitionsHidden},
		"a broker that is down does not count, fenced or not": {Requirements: Requirements{Brokers: 1},
			cluster: cluster{voters: three, brokers: ids(4), down: ids(4)},
			change:  func(v *View) { v.Node(4).Unfenced = evidence.Fact{} },
			fault:   "the cluster has 0 Kafka brokers in service, not 1, broker 4 is down"},
		"a kstorage broker is not counted": {Requirements: Requirements{Brokers: 1},
			cluster: cluster{voters: three, brokers: ids(4)},
			fault:   "the cluster has 0 Kafka brokers in service, not 1 (kstorage brokers store no topics, and do not count)",
			change:  func(v *View) { v.Node(4).Ranges = evidence.Of(features.Claims(false)) }},
		"a kstorage controller is no broker": {Requirements: Requirements{Brokers: 1},
			cluster: cluster{voters: three}, fault: "the cluster has 0 Kafka brokers in service, not 1",
			change: func(v *View) { v.Node(1).Ranges = evidence.Of(features.Claims(false)) }},
		"a kstorage broker is down": {Requirements: Requirements{Brokers: 1},
			cluster: cluster{voters: three, brokers: ids(4), down: ids(4)},
			fault:   "the cluster has 0 Kafka brokers in service, not 1",
			change:  func(v *View) { v.Node(4).Ranges = evidence.Of(features.Claims(false)) }},
		"an address is another cluster": {cluster: cluster{voters: three}, fault: notOneCluster, change: addOtherCluster},
		"a broker is down, and may be fenced": {Requirements: all, fault: "broker 4 is down",
			cluster: cluster{voters: three, brokers: ids(4), down: ids(4)},
			change:  func(v *View) { v.Node(4).Unfenced = evidence.Fact{} }},
		"the partitions are not seen": {Requirements: all, cluster: cluster{voters: three}, fault: partitionsHidden,
			change: hidePartitions},
	} {
		v := test.view()
		if test.change != nil {
			test.change(v)
		}
		s := NewStatus(v, test.Requirements)
		wrongFault := !s.Healthy && s.Reason != test.fault
		if s.Healthy != (test.fault == "") || wrongFault {
			t.Errorf("%s: %t, %s, want the fault %q", name, s.Healthy, s.Reason, test.fault)
		}
	}
}

func moving(replicas, isr []int32, adding int) Partition {
	p := partition(replicas, isr, NotSet)
	p.Adding = evidence.Of(adding)
	return p
}

func TestHealthyNamesWhatIsMissing(t *testing.T) {
	for want, test := range map[string]struct {
		cluster
		Requirements
	}{
		", but broker 5 is down":         {cluster: cluster{brokers: ids(4, 5), down: ids(5), fenced: ids(5)}},
		", but the brokers 4,5 are down": {cluster: cluster{brokers: ids(4, 5), down: ids(4, 5), fenced: ids(4, 5)}},

		", but broker 5 fetches no metadata":      {cluster: cluster{brokers: ids(4, 5), down: ids(5)}},
		", but the brokers 4,5 fetch no metadata": {cluster: cluster{brokers: ids(4, 5), down: ids(4, 5), fenced: ids(4)}},

		", and there is no broker": {Requirements: Requirements{Partitions: true}},
	} {
		test.voters = ids(1)
		if s := NewStatus(test.view(), test.Requirements); !s.Healthy || s.Reason != "every voter is up and caught up"+want {
			t.Errorf("%t, %s", s.Healthy, s.Reason)
		}
	}
}

func TestStatusOfNodes(t *testing.T) {
	s := NewStatus(cluster{voters: ids(1), observers: ids(2), brokers: ids(1, 4, 5), fenced: ids(4, 5), down: ids(5),
		lagging: ids(2)}.view(), Requirements{})
	brokers := []NodeStatus{
		{NodeID: 1, State: Up}, {NodeID: 4, State: Fenced}, {NodeID: 5, State: Down, FetchAgeMillis: 500},
	}
	observers := []NodeStatus{{NodeID: 2, State: Up, Lag: 1995}}
	if !slices.Equal(s.Brokers, brokers) || !slices.Equal(s.Observers, observers) || !s.Voters[0].Leader {
		t.Errorf("brokers %v, observers %v", s.Brokers, s.Observers)
	}
}

func TestSplit(t *testing.T) {
	for name, test := range map[string]struct {
		static bool
		change func(*Quorum)
		split  bool
	}{
		"the same leader":               {change: func(*Quorum) {}},
		"an election in between":        {change: func(q *Quorum) { q.LeaderID, q.LeaderEpoch = 2, 4 }},
		"two leaders in one epoch":      {change: func(q *Quorum) { q.LeaderID = 2 }, split: true},
		"the node id with another disk": {change: func(q *Quorum) { q.Voters[0].DirectoryID[1] = 9 }, split: true},
		"the same static leader":        {static: true, change: func(*Quorum) {}},
		"a static leader that is no voter here": {static: true, split: true,
			change: func(q *Quorum) { *q = Quorum{LeaderID: 9, LeaderEpoch: 4, Voters: []Replica{{NodeID: 9}}} }},
		"a static node id somewhere else": {static: true, split: true,
			change: func(q *Quorum) { q.Voters[0].Endpoints = []raft.Endpoint{{Host: "x"}} }},
	} {
		c := cluster{voters: ids(1, 2, 3), static: test.static}
		v := c.view()
		other := c.quorum(1000)
		test.change(other)
		v.Addresses = []Address{
			{Address: "silent:1"},
			{Address: "other:1", ClusterID: evidence.Of("id"), Quorum: evidence.Of(other)},
		}
		if split := v.Split(); (split != nil) != test.split {
			t.Errorf("%s: %v, want a split: %t", name, split, test.split)
		}
	}
}

func TestVoterChanges(t *testing.T) {
	gap := cluster{voters: ids(1, 2), observers: ids(3)}
	for name, test := range map[string]struct {
		cluster
		file  *Settings
		waits time.Duration
	}{
		"between the two steps of auto-join": {gap, &Settings{AutoJoin: true}, joinTime},
		"a long fetch timeout":               {gap, &Settings{AutoJoin: true, FetchTimeout: time.Minute}, 2 * time.Minute},
		"a mere observer":                    {gap, &Settings{}, 0},
		"an observer that cannot be asked":   {gap, nil, mayJoinTime},
		"an observer that is down":           {cluster{voters: ids(1, 2), observers: ids(3), down: ids(3)}, nil, 0},
		"a broker":                           {cluster{voters: ids(1, 2), brokers: ids(3)}, nil, 0},
		"a static quorum":                    {cluster{voters: ids(1, 2), observers: ids(3), static: true}, nil, 0},
		"it takes an hour to catch up": {
			cluster{voters: ids(1, 2), observers: ids(3), lagging: ids(3)}, &Settings{AutoJoin: true}, time.Hour},
	} {
		v := test.view()
		v.Node(3).File = unreadFile
		if test.file != nil {
			v.Node(3).File = evidence.Of(*test.file)
		}
		changes := VoterChanges{Timeout: time.Minute}
		var waited time.Duration
		for waited < time.Hour && changes.Pending(v, time.Unix(0, 0).Add(waited)) != "" {
			waited += time.Second
		}
		if waited != test.waits {
			t.Errorf("%s: waits %v", name, waited)
		}
	}
	v := cluster{voters: ids(1, 2, 3)}.view()
	v.Watch.Add(cluster{voters: ids(1, 2)}.quorum(2500))
	if why := new(VoterChanges).Pending(v, time.Time{}); !strings.Contains(why, "just changed") {
		t.Errorf("a voter was removed during the watch: %q", why)
	}
}

// A broker does not show which nodes are controllers.
func TestObserverOfUnknownRoleMayJoin(t *testing.T) {
	for name, test := range map[string]struct {
		node  Node
		waits bool
	}{
		"it is not listed":   {Node{ID: 3}, true},
		"a fenced broker":    {Node{ID: 3, Broker: evidence.Yes(), Unfenced: evidence.No()}, true},
		"an unfenced broker": {Node{ID: 3, Broker: evidence.Yes(), Unfenced: evidence.Yes()}, false},
	} {
		v := cluster{voters: ids(1, 2), observers: ids(3)}.view()
		*v.Node(3) = test.node
		changes := VoterChanges{Timeout: time.Minute}
		if why := changes.Pending(v, time.Unix(0, 0)); (why != "") != test.waits {
			t.Errorf("%s: %q, want a wait: %t", name, why, test.waits)
		}
	}
}

func TestChangeOfVotersRestartsTheWait(t *testing.T) {
	var changes VoterChanges
	start := time.Unix(0, 0)
	changes.Pending(cluster{voters: ids(1, 3)}.view(), start)
	v := cluster{voters: ids(1, 2), observers: ids(3)}.view()
	v.Node(3).File = evidence.Of(Settings{AutoJoin: true})
	if why := changes.Pending(v, start.Add(joinTime)); !strings.Contains(why, "controller 3") {
		t.Errorf("%q, want a wait for controller 3", why)
	}
}

func TestSilentLeaderOfAPartitionHasFailed(t *testing.T) {
	c := cluster{voters: ids(1), brokers: ids(4, 5), down: ids(4, 5)}
	c.partitions = []Partition{partition(c.brokers, c.brokers, NotSet)}
	if failed := c.view().FailedLeaders(); len(failed) != 1 || !strings.Contains(failed[0], "broker 4") {
		t.Errorf("%q, want only broker 4", failed)
	}
}

func TestUnfencedBrokerCountsAsANodeThatIsDown(t *testing.T) {
	v := cluster{voters: ids(1), brokers: ids(4), down: ids(4)}.view()
	if !v.HasNodeDown() {
		t.Error("no node is down, want broker 4")
	}
}
