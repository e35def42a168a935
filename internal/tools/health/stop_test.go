package health

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"
	"pgregory.net/rapid"

	"kstorage/features"
	"kstorage/internal/base/evidence"
)

func TestCanStop(t *testing.T) {
	three := ids(1, 2, 3)
	brokers := ids(4, 5, 6)
	with := func(p Partition, down ...int32) cluster {
		return cluster{voters: three, brokers: brokers, down: down, partitions: []Partition{p}}
	}
	full := partition(brokers, brokers, 0)
	second := func(p Partition) Partition {
		p.ID = 1
		return p
	}
	unasked := func(v *View) { v.Node(6).File = unreadFile }
	copyAddress := func(v *View) {
		v.ThroughController = true
		v.Node(4).Shared = &SharedAddress{Address: "b6:9092", Brokers: ids(4, 6), Copies: ids(4)}
	}
	unreadTopic := partition(brokers, ids(4, 5), NotSet)
	unreadTopic.MinISR = evidence.Value[int]{}
	unreadFullTopic := full
	unreadFullTopic.MinISR = evidence.Value[int]{}
	for name, test := range map[string]struct {
		cluster
		change      func(*View)
		id          int32
		assumed     int
		downtime    bool
		no, warning string // parts of the reason for a no, and of the warning
	}{
		"a voter of three":               {cluster: with(full), id: 1},
		"the only voter":                 {cluster: cluster{voters: ids(1)}, id: 1, no: "--allow-downtime"},
		"one of two voters":              {cluster: cluster{voters: ids(1, 2)}, id: 2, no: "--allow-downtime"},
		"a broker beside the only voter": {cluster: cluster{voters: ids(1), brokers: ids(4)}, id: 4},
		"half of the voters remain":      {cluster: cluster{voters: ids(1, 2, 3, 4), down: ids(4)}, id: 3, no: "no majority"},
		"half of the voters follow": {
			cluster: cluster{voters: ids(1, 2, 3, 4), down: ids(3, 4)}, id: 4, no: "no majority follows"},
		"downtime of the only voter": {cluster: cluster{voters: ids(1)}, id: 1, downtime: true},
		"downtime of two voters":     {cluster: cluster{voters: ids(1, 2)}, id: 1, downtime: true},
		"downtime while the other voter lags": {
			cluster: cluster{voters: ids(1, 2), lagging: ids(2)}, id: 1, downtime: true, no: "voter 2 is lagging"},
		"downtime of a voter that lags": {
			cluster: cluster{voters: ids(1, 2), lagging: ids(2)}, id: 2, downtime: true, no: "voter 2 is lagging"},
		"downtime is not for three voters": {cluster: with(full, 3), id: 2, downtime: true, no: "no majority"},
		"downtime waives no partition": {id: 1, downtime: true, no: "no leader",
			cluster: cluster{voters: ids(1), brokers: ids(1, 4), partitions: []Partition{partition(ids(1, 4), ids(1), 1)}}},
		"another voter is down": {cluster: with(full, 3), id: 2, no: "no majority"},
		"another voter lags": {
			cluster: cluster{voters: three, lagging: ids(3)}, id: 2, no: "no majority"},
		"the voter that is down":                        {cluster: with(full, 3), id: 3},
		"the leader is cut off, so the voter may be up": {cluster: with(full, 2, 3), id: 3, no: "no majority follows"},
		"a broker of three":                             {cluster: with(full), id: 4},
		"a killed broker is still in the ISR": {
			cluster: with(full, 5), id: 4, no: "below min.insync.replicas; broker 5 fetches no metadata"},
		"a silent broker may still lead": {cluster: with(full, 4, 5), id: 4, no: "below min.insync.replicas"},
		"a fenced broker is down": {
			cluster: with(full, 4, 5), id: 4, change: func(v *View) { v.Node(4).Unfenced = evidence.No() }},
		"another broker shuts down": {cluster: with(full), id: 4, no: "broker 5 is shutting down",
			change: func(v *View) { v.Node(5).ShuttingDown = evidence.Yes() }},
		"another broker does not respond": {cluster: with(full), id: 4, no: "broker 5 does not respond",
			change: func(v *View) { v.Node(5).Responds = evidence.No() }},
		"another broker does not apply the metadata": {cluster: with(full), id: 4, no: "broker 5 is behind",
			change: func(v *View) { v.Node(5).AppliesMetadata = evidence.No() }},
		"another broker may be fenced": {cluster: with(full), id: 4, no: "broker 5 may be fenced",
			change: func(v *View) { v.Node(5).Unfenced = evidence.Fact{} }},
		"a silent node may be an unfenced broker": {cluster: with(full, 4, 5), id: 4, no: "below",
			change: func(v *View) { v.Node(4).Unfenced = evidence.Fact{} }},
		"the topic needs more": {cluster: with(partition(brokers, ids(4, 5), 2)), id: 4, no: "below",
			change: func(v *View) { v.DefaultMinISR = evidence.Of(1) }},
		"the dynamic values cannot be read": {cluster: with(full), id: 4, no: "unknown min.insync.replicas",
			change: func(v *View) { v.DefaultMinISR = evidence.Value[int]{} }},
		"a topic in sync cannot be read":      {cluster: with(unreadFullTopic), id: 4, no: "--min-insync-replicas"},
		"the operator vouches for that topic": {cluster: with(unreadFullTopic), id: 4, assumed: 1},
		"the topic needs less":                {cluster: with(partition(brokers, ids(4, 5), 1)), id: 4},
		"the last of the ISR":                 {cluster: with(partition(brokers, ids(4), 1)), id: 4, no: "no leader"},
		"a partition of others":               {cluster: with(partition(ids(5, 6), nil, 0)), id: 4},
		"one replica":                         {cluster: with(partition(ids(4), ids(4), 0)), id: 4, warning: "offline"},
		"an offline partition": {cluster: with(partition(brokers, nil, 1)), id: 4,
			no: "1 partition (t-0) is offline already: for offline partitions, follow the steps that kstorage elect prints"},
		"no replica to spare": {
			cluster: with(partition(ids(4, 5), ids(4, 5), 0)), id: 4, warning: "refuse acks=all"},
		"none to spare, and one is missing": {cluster: with(partition(brokers, ids(4, 5), 3)), id: 4, no: "below"},
		"a smaller partition 0 lowers no minimum": {id: 4, no: "below", cluster: cluster{voters: three, brokers: brokers,
			partitions: []Partition{partition(ids(6), ids(6), 2), second(partition(brokers, ids(4, 5), 2))}}},
		"a larger partition 0 raises no minimum": {id: 4, warning: "1 partition (t-1) with no more replicas",
			cluster: cluster{voters: three, brokers: brokers,
				partitions: []Partition{partition(brokers, brokers, 2), second(partition(ids(4, 5), ids(4, 5), 2))}}},
		"a broker cannot be asked":    {cluster: with(full), change: unasked, id: 4, no: "--min-insync-replicas"},
		"the operator knows its file": {cluster: with(full), change: unasked, id: 4, assumed: 2},
		"the operator is wrong":       {cluster: with(full, 5), id: 4, assumed: 1, no: "below"},
		"a stale broker could be elected": {cluster: with(partition(brokers, brokers, 1), 5), id: 4,
			no: "broker 5 fetches no metadata, but is not fenced and may lead 1 partition (t-0): stop or repair"},
		"the stale broker is in no ISR": {cluster: with(partition(brokers, ids(4, 6), 1), 5), id: 4},
		"the node is not in its ISR":    {cluster: with(partition(brokers, ids(6, 5), 1), 5), id: 4},
		"the stale broker leads, and the node has left the ISR": {
			cluster: with(partition(brokers, ids(5, 6), 1), 5), id: 4, no: "broker 5 fetches no metadata, but is not fenced"},
		"the stale broker leads a partition of others": {cluster: with(partition(ids(5, 6), ids(5, 6), 1), 5), id: 4},
		"one of two stale brokers": {
			cluster: with(partition(brokers, brokers, 1), 4, 5), id: 4, no: "neither can stop safely"},
		"the restart repairs a copied address": {cluster: with(partition(brokers, ids(6, 5, 4), 2)), id: 4,
			change: copyAddress},
		"a copied address, and another replica is dead": {cluster: with(partition(brokers, ids(6, 5, 4), 2), 5), id: 4,
			change: copyAddress, no: "below min.insync.replicas; broker 5 fetches no metadata"},
		"a broker in shutdown is not elected": {cluster: with(partition(brokers, brokers, 1)), id: 4,
			change: func(v *View) { v.Node(5).ShuttingDown = evidence.Yes() }},
		"the dynamic default overrides the files": {cluster: with(partition(brokers, ids(4, 6), NotSet)), id: 4,
			change: func(v *View) {
				unasked(v)
				v.DefaultMinISR = evidence.Of(1)
			}},
		"the next leader has its own minimum": {cluster: with(full, 5), id: 4, no: "below",
			change: func(v *View) {
				v.DefaultMinISR = evidence.Of(1)
				v.Node(6).DynamicMinISR = evidence.Of(2)
			}},
		"the topic cannot be read": {cluster: with(unreadTopic), id: 4, assumed: 1,
			no: "unknown min.insync.replicas"},
		"a broker's own minimum may override the default": {cluster: with(full), id: 4, no: "unknown min.insync.replicas",
			change: func(v *View) {
				v.DefaultMinISR = evidence.Of(1)
				v.Node(6).DynamicMinISR = evidence.Value[int]{}
			}},
		"an address is another cluster": {cluster: with(full), id: 4, no: notOneCluster, change: addOtherCluster},
		"the stop of a broker repairs no voter": {id: 4, no: "no majority",
			cluster: cluster{voters: three, brokers: brokers, outcomes: map[int32]Outcome{2: Refused, 3: Refused}}},
		"a silent node may have unseen partitions": {
			cluster: with(full, 3), id: 3, no: partitionsHidden, change: hidePartitions},
		"before the copy, a node is no controller": {cluster: with(full), id: 4, no: partitionsHidden,
			change: func(v *View) {
				beforeCopy(v)
				v.Node(4).Broker = evidence.No()
			}},
		"before the copy, a controller may be a broker": {cluster: with(full), id: 3, no: partitionsHidden,
			change: func(v *View) {
				beforeCopy(v)
				v.Node(3).Broker = evidence.Fact{}
			}},
		"the partitions are not seen": {cluster: with(full), id: 1, no: partitionsHidden, change: hidePartitions},
	} {
		v := test.view()
		if test.change != nil {
			test.change(v)
		}
		s, err := CanStop(v, StopRequest{NodeID: test.id, MinISR: test.assumed, AllowDowntime: test.downtime})
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if s.Allowed != (test.no == "") || !strings.Contains(s.Reason, test.no) {
			t.Errorf("%s: %+v, want the refusal %q", name, s, test.no)
		}
		warnings := strings.Join(s.Warnings, "")
		if (warnings == "") != (test.warning == "") || !strings.Contains(warnings, test.warning) {
			t.Errorf("%s: %+v, want the warning %q", name, s, test.warning)
		}
		admitsOutage := strings.Contains(s.Reason, "will be offline or refuse acks=all")
		if admitsOutage != (test.warning != "") {
			t.Errorf("%s: the reason %q does not match the warning %q", name, s.Reason, warnings)
		}
	}
	if s, err := CanStop(with(full).view(), StopRequest{NodeID: 9}); err == nil {
		t.Errorf("an unknown id: %+v", s)
	}
}

// Hiding the settings of brokers or topics never turns a no into a yes, as long as the operator's value is true.
func TestUnseenNeverCountsAsGood(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		brokers := ids(4, 5, 6, 7)
		some := func(from []int32, least int) []int32 {
			return rapid.SliceOfNDistinct(rapid.SampledFrom(from), least, len(from), rapid.ID).Draw(t, "ids")
		}
		replicas := some(brokers, 1)
		c := cluster{voters: ids(1), brokers: brokers, down: some(brokers, 0),
			partitions: []Partition{partition(replicas, some(replicas, 0), rapid.IntRange(0, 3).Draw(t, "topic"))}}
		seen, _ := CanStop(c.view(), StopRequest{NodeID: 4})
		c.partitions = slices.Clone(c.partitions)
		if rapid.Bool().Draw(t, "hide the topic") {
			c.partitions[0].MinISR = evidence.Value[int]{}
		}
		v := c.view()
		for _, id := range some(brokers, 0) {
			v.Node(id).File = unreadFile
		}
		assumed := 2 * rapid.IntRange(0, 1).Draw(t, "assumed")
		if hidden, _ := CanStop(v, StopRequest{NodeID: 4, MinISR: assumed}); hidden.Allowed && !seen.Allowed {
			t.Fatal(seen.Reason)
		}
	})
}

// Once one of two voters has stopped, no leader can remove it.
func TestUnregisterDoesNotAdviseStoppingANeededVoter(t *testing.T) {
	const keepsRunning = "do not stop it yet"
	for name, test := range map[string]struct {
		cluster cluster
		fix     string
	}{
		"the only voter":      {cluster{voters: ids(1)}, keepsRunning},
		"one of two voters":   {cluster{voters: ids(1, 2)}, keepsRunning},
		"one of three voters": {cluster{voters: ids(1, 2, 3)}, "stop it first"},
		"an observer":         {cluster{voters: ids(2, 3), observers: ids(1)}, "stop it first"},
	} {
		if _, p := CanUnregister(test.cluster.view(), 1, false); !strings.Contains(p.Fix, test.fix) {
			t.Errorf("%s: %s", name, p.Fix)
		}
	}
}

// --can-stop also guards a removal, which cannot finish during the downtime.
func TestDowntimeIsOfferedOnlyForARestart(t *testing.T) {
	verdict, _ := CanStop(cluster{voters: ids(1, 2)}.view(), StopRequest{NodeID: 1})
	if !strings.Contains(verdict.Reason, "If you only restart the node, you can instead pass --allow-downtime") {
		t.Error(verdict.Reason)
	}
}

func TestCanUnregister(t *testing.T) {
	c := cluster{voters: ids(1, 2, 3), observers: ids(4, 7), brokers: ids(5, 6, 7, 8, 9), down: ids(3, 4, 5, 6, 7, 8),
		fenced: ids(5, 6, 7, 9), partitions: []Partition{partition(ids(6), nil, 0)}}
	for name, test := range map[string]struct {
		id      int32
		force   bool
		want    Registrations
		refusal string
	}{
		"a controller":         {id: 4, want: Registrations{Controller: true}},
		"a broker":             {id: 5, want: Registrations{Broker: true}},
		"a combined node":      {id: 7, want: Registrations{Broker: true, Controller: true}},
		"replicas":             {id: 6, refusal: "replicas of 1 partition (t-0)"},
		"replicas, with force": {id: 6, force: true, want: Registrations{Broker: true}},
		"a voter":              {id: 3, force: true, refusal: "it is a voter"},
		"fenced, but up":       {id: 9, force: true, refusal: "it is up"},
		"only cut off":         {id: 8, force: true, refusal: "not fenced yet"},
		"an unknown id":        {id: 10, refusal: "not registered"},
	} {
		got, p := CanUnregister(c.view(), test.id, test.force)
		wrongRefusal := p != nil && !strings.Contains(p.Where, test.refusal)
		if got != test.want || wrongRefusal {
			t.Errorf("%s: %+v, %v", name, got, p)
		}
	}

	// The broker leaves each ISR and ELR, although it may have the only complete replica.
	if _, p := CanUnregister(c.view(), 6, false); !strings.Contains(p.Fix, "only if its replicas are lost for good") {
		t.Errorf("the fix names no condition for --force: %s", p.Fix)
	}
	v := c.view()
	hidePartitions(v)
	if _, p := CanUnregister(v, 5, false); p == nil {
		t.Error("a broker is unregistered although its replicas are not seen")
	}
}

func TestCheckReplacement(t *testing.T) {
	for name, test := range map[string]struct {
		cluster        // observer 9 fetches with the node id of voter 3
		directory byte // of the successor
		want      error
	}{
		"the disk is lost":                 {cluster{down: ids(3)}, 9, nil},
		"the voter is up":                  {cluster{}, 9, ErrInvalidChange},
		"the successor is down":            {cluster{down: ids(3, 9)}, 9, ErrTooEarly},
		"the successor is behind":          {cluster{down: ids(3), lagging: ids(9)}, 9, ErrTooEarly},
		"the successor has never fetched":  {cluster{down: ids(3)}, 8, ErrTooEarly},
		"its disk fetches as another node": {cluster{down: ids(3), brokers: ids(10)}, 10, ErrTooEarly},
		"another voter is down too":        {cluster{down: ids(2, 3)}, 9, ErrNoMajority},
		"the quorum is static":             {cluster{down: ids(3), static: true}, 9, ErrInvalidChange},
	} {
		test.voters = ids(1, 2, 3)
		test.observers = ids(9)
		var w *Watch
		for now := int64(1000); now <= 2000; now += 500 {
			q := test.quorum(now)
			q.Observers[0].NodeID = 3
			if w == nil {
				w = NewWatch(q)
			}
			w.Add(q)
		}
		p := w.CheckReplacement(w.Last.Voters[2], uuid.UUID{test.directory})
		wrongKind := p != nil && !errors.Is(p, test.want)
		if (p == nil) != (test.want == nil) || wrongKind {
			t.Errorf("%s: %v, want %v", name, p, test.want)
		}
	}
}

// The advice to restart without the check is only for two stale brokers that hold each other.
func TestStaleFollowerWaitsForStaleLeader(t *testing.T) {
	c := cluster{voters: ids(1, 2, 3), brokers: ids(4, 5, 6), down: ids(4, 5)}
	c.partitions = []Partition{partition(c.brokers, ids(5, 6), 1)}
	follower, err := CanStop(c.view(), StopRequest{NodeID: 4})
	if err != nil || follower.Allowed || strings.Contains(follower.Reason, "without this check") {
		t.Errorf("the follower: %+v, %v", follower, err)
	}
	leader, err := CanStop(c.view(), StopRequest{NodeID: 5})
	if err != nil || !leader.Allowed {
		t.Errorf("the leader: %+v, %v", leader, err)
	}
}

func TestOnlyKafka39MayNeverFence(t *testing.T) {
	for name, test := range map[string]struct {
		level         string
		down          []int32 // of the combined node 1, and the brokers 4 and 5
		brokerOfVoter evidence.Fact
		want          bool
	}{
		"no broker runs":            {level: "3.9", down: ids(4, 5), brokerOfVoter: evidence.No(), want: true},
		"a newer level":             {level: "4.0", down: ids(4, 5), brokerOfVoter: evidence.No()},
		"a broker is starting":      {level: "3.9", down: ids(4), brokerOfVoter: evidence.No()},
		"that node is out of reach": {level: "3.9", down: ids(4, 5)},
		"a combined node serves":    {level: "3.9", down: ids(4, 5), brokerOfVoter: evidence.Yes()},
	} {
		v := cluster{voters: ids(1), brokers: ids(1, 4, 5), down: test.down, fenced: ids(5)}.view()
		level, err := features.ParseVersion(test.level, false)
		if err != nil {
			t.Fatal(err)
		}
		v.SetLevels([]features.Level{{Name: features.MetadataVersionName, Level: int16(level)}}, v.Watch.Last)
		v.Node(1).Responds = test.brokerOfVoter
		if v.MayNeverFence() != test.want {
			t.Errorf("%s: got %v", name, !test.want)
		}
	}
}
