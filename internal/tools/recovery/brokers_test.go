package recovery

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/storage/storedlog"
	"kstorage/internal/testing/crashdisk"
	"kstorage/internal/tools/listener"
)

// timedCall is a call that arrives some time after the listener has started.
type timedCall struct {
	listener.Call
	after time.Duration
}

func callOf(api kmsg.Key, node int32) timedCall {
	return timedCall{Call: listener.Call{
		API: api, Host: "192.0.2.1", NodeID: evidence.Of(node), ClusterID: evidence.Of(clusterID),
	}}
}

func fetchOf(node int32, epoch raft.Epoch, offset raft.Offset, after time.Duration) timedCall {
	c := callOf(kmsg.Fetch, node)
	c.LogEnd = evidence.Of(raft.EpochEnd{Epoch: epoch, EndOffset: offset})
	c.Epoch = epoch
	c.after = after
	return c
}

// steadily returns the calls of a broker without a leader.
func steadily(node int32, epoch raft.Epoch, offset raft.Offset) []timedCall {
	return []timedCall{fetchOf(node, epoch, offset, 0), fetchOf(node, epoch, offset, steadyTime)}
}

func changed(calls []timedCall, change func(*listener.Call)) []timedCall {
	for i := range calls {
		change(&calls[i].Call)
	}
	return calls
}

func hearingOf(calls []timedCall) (h Hearing) {
	for _, c := range calls {
		h.add(c.Call, clusterID, time.Unix(0, 0).Add(c.after))
	}
	return h
}

// printed returns all that the operator reads of an error.
func printed(err error) string {
	var lines []string
	for _, e := range problem.All(err) {
		if p, ok := errors.AsType[*problem.Problem](e); ok {
			lines = append(lines, p.What, p.Where, p.Fix)
		}
	}
	return strings.Join(lines, "\n")
}

// twoEpochs has epoch 1 up to offset 8, and epoch 3 up to offset 11. Its brokers are 4 and 5.
func twoEpochs(t testing.TB) *history { return bootstrapped(t).lead(3).topic(8) }

func TestPositions(t *testing.T) {
	const passes = ""
	const silent = "broker 5 may have newer metadata"
	twin := func(c *listener.Call) { c.DirectoryID = directoryOf(55) }
	foreign := func(c *listener.Call) { c.ClusterID = evidence.Of("other") }
	current := func(more ...timedCall) []timedCall { return append(steadily(5, 3, 11), more...) }
	for _, test := range []struct {
		reason string
		calls  []timedCall // beside those of broker 4, which is current
		lost   []int32
		want   string
	}{
		{"at the end", current(), nil, passes},
		{"behind", steadily(5, 3, 9), nil, passes},
		{"at the end of an earlier epoch", steadily(5, 1, 8), nil, passes},
		{"one record ahead", steadily(5, 3, 12), nil, "broker 5 has newer metadata"},
		{"shorter, in a later epoch", steadily(5, 4, 10), nil, "broker 5 has newer metadata"},
		{"beyond the end of its epoch", steadily(5, 1, 9), nil, "broker 5 may have another history"},
		{"longer, in an earlier epoch", steadily(5, 1, 20), nil, "broker 5 may have another history"},
		{"in an epoch that the log lacks", steadily(5, 2, 9), nil, "broker 5 may have another history"},
		{"before the start of its epoch", steadily(5, 3, 8), nil, "broker 5 may have another history"},
		{"no call", nil, nil, silent},
		{"one call", current()[:1], nil, silent},
		{"two calls between two records of a leader",
			[]timedCall{fetchOf(5, 3, 11, 0), fetchOf(5, 3, 11, steadyTime/2)}, nil, silent},
		{"in the middle of a snapshot", []timedCall{callOf(kmsg.FetchSnapshot, 5), callOf(kmsg.FetchSnapshot, 5)}, nil,
			silent},
		{"with another cluster id", changed(current(), foreign), nil, silent},
		{"without a cluster id",
			changed(current(), func(c *listener.Call) { c.ClusterID = evidence.Value[string]{} }), nil, silent},
		{"it has just truncated", current(fetchOf(5, 3, 9, 2*steadyTime)), nil, silent},
		{"it was ahead before a restart", append([]timedCall{fetchOf(5, 3, 12, 0)}, current()...), nil,
			"broker 5 has newer metadata"},
		{"its log grows", append([]timedCall{fetchOf(5, 3, 10, 0)}, current()...), nil, "broker 5 still gets records"},
		{"an empty log, as on a disk that is not mounted", steadily(5, 0, 0), nil, "node 5 has an empty metadata directory"},
		{"an empty log on the disk that replaces a lost one", steadily(5, 0, 0), []int32{5}, passes},
		{"declared lost", current()[:1], []int32{5}, "broker 5 is not lost"},
		{"a twin that is ahead", current(changed(steadily(5, 3, 12), twin)...), nil, "broker 5 has newer metadata"},
		{"a twin that is behind", current(changed(steadily(5, 0, 0), twin)...), nil, passes},
		{"a twin that is further, and was heard once", append(steadily(5, 3, 9), changed(current()[:1], twin)...), nil,
			silent},
		{"an unknown broker that is ahead, once", current(fetchOf(9, 3, 12, 0)), nil, "broker 9 has newer metadata"},
		{"an unknown broker that is behind", current(steadily(9, 3, 9)...), nil, passes},
		{"the furthest of two is named", append(steadily(5, 3, 12), steadily(9, 3, 13)...), nil, "broker 9 has newer"},
		{"a further twin that was heard once, and another broker between both",
			slices.Concat(steadily(5, 3, 9), steadily(9, 3, 10), changed(current()[:1], twin)), nil, silent},
		{"a node of another cluster", current(changed(steadily(9, 7, 70), foreign)...), nil, passes},
		{"a candidate", current(callOf(kmsg.Vote, 2)), []int32{2}, "controller 2 is still running"},
		{"an unknown leader", current(callOf(kmsg.BeginQuorumEpoch, 7)), nil, "controller 7 is still running"},
		{"a leader that resigns", current(callOf(kmsg.EndQuorumEpoch, 3)), nil, "controller 3 is still running"},
		{"a voter that takes this node for its leader", current(fetchOf(3, 3, 11, 0)), nil, "controller 3 is still running"},
		{"a candidate of another cluster", current(changed([]timedCall{callOf(kmsg.Vote, 2)}, foreign)...), nil, passes},
	} {
		d := crashdisk.New()
		o := optionsOf(1)
		o.Lost = test.lost
		o.Heard = hearingOf(slices.Concat(steadily(4, 3, 11), test.calls))
		_, err := plan(t, d, o, twoEpochs(t).store(d, 1))
		if (err == nil) != (test.want == passes) || !strings.Contains(printed(err), test.want) {
			t.Errorf("%s: %s, want %q", test.reason, printed(err), test.want)
		}
	}
}

func TestCopySettlesAPosition(t *testing.T) {
	for _, test := range []struct {
		reason string
		copied *history
		heard  []timedCall
		passes bool
	}{
		{"ahead", twoEpochs(t).topic(9), steadily(5, 3, 13), true},
		{"diverged", bootstrapped(t).topic(9), steadily(5, 1, 10), true},
		{"the copy is older than the call", twoEpochs(t).topic(9), steadily(5, 3, 14), false},
	} {
		d := crashdisk.New()
		o := optionsOf(1)
		o.Heard = hearingOf(append(steadily(4, 3, 11), test.heard...))
		if _, err := plan(t, d, o, twoEpochs(t).store(d, 1), test.copied.store(d, 5)); (err == nil) != test.passes {
			t.Errorf("%s: %v", test.reason, err)
		}
	}
}

// If the broker's own log is corrupt, another copy cannot help.
func TestCorruptCopyOfBrokerThatIsAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // a corrupt copy is read twice
		d := crashdisk.New()
		own := twoEpochs(t).store(d, 1)
		copied := twoEpochs(t).topic(9).store(d, 5)
		corrupt(t, d, copied, len(encoded(bootstrapped(t)))+30)
		o := optionsOf(1)
		o.Heard = hearingOf(append(steadily(4, 3, 11), steadily(5, 3, 13)...))
		_, err := plan(t, d, o, own, copied)
		if text := printed(err); !strings.Contains(text, "stop that broker, and add --lost 5") {
			t.Fatal(text)
		}
		o.Heard = hearingOf(steadily(4, 3, 11))
		o.Lost = []int32{5}
		if _, err := plan(t, d, o, own, copied); err != nil {
			t.Error(printed(err))
		}
	})
}

// A backup has no checksums of its records, so it cannot show that the broker has the history of the controller.
func TestBackupSettlesNoPosition(t *testing.T) {
	d := crashdisk.New()
	o := optionsOf(1)
	o.Heard = callsOf(5)
	_, err := plan(t, d, o, loneVoter(t).lead(2).broker(5).store(d, 1), backup(t, d, 5))
	wantRefusal(t, err, "broker 5 may have another history")
}

// These brokers have no records that a recovery could lose, so the operator need not declare them lost.
func TestFencedBrokerNeedsNoCurrentLog(t *testing.T) {
	d := crashdisk.New()
	h := bootstrapped(t)
	oldCopy := h.store(d, 4)
	h.time = freshMillis + 1
	h.records(&record.RegisterBroker{BrokerID: 4, Fenced: true}, &record.RegisterBroker{BrokerID: 5, Fenced: true})
	o := optionsOf(1)
	o.Heard = hearingOf(steadily(5, 0, 0))
	_, err := plan(t, d, o, h.store(d, 1), oldCopy)
	wantRefusal(t, err, "")
}

// A call that finds no room may be from a broker that is ahead.
func TestTooManyCallersProveNothing(t *testing.T) {
	h := Hearing{Foreign: make([]Caller, maxCallers)}
	h.add(fetchOf(5, 3, 12, 0).Call, clusterID, time.Time{})
	wantRefusal(t, h.Err, "too many")
}

// An operator would declare a broker with an empty disk lost.
func TestOnlyItsOwnCallsShowAnEmptyDisk(t *testing.T) {
	d := crashdisk.New()
	s := Compare([]*storedlog.Copy{readCopy(t, d, bootstrapped(t).store(d, 1))}, nil)
	o := optionsOf(1)
	o.Attempts = Attempts{"c2:9093": emptyVoter(2), "c3:9093": emptyVoter(2)}
	o.Heard = hearingOf(slices.Concat(steadily(4, 0, 0), steadily(5, 1, 8), steadily(6, 0, 0)[:1]))
	for id, want := range map[int32]bool{2: true, 3: false, 4: true, 5: false, 6: false} {
		if got := s.hasEmptyDisk(id, o); got != want {
			t.Errorf("node %d: got %t, want %t", id, got, want)
		}
	}
}

func TestPositionBeforeTheLogStart(t *testing.T) {
	c := &storedlog.Copy{Epoch: 5, EndOffset: 100}
	c.Recovered.EpochStarts = []raft.EpochStart{{Epoch: 4, Start: 50}, {Epoch: 5, Start: 60}}
	for epoch, want := range map[raft.Epoch]bool{3: true, 4: true, 5: false} {
		if got := isPrefix(raft.EpochEnd{Epoch: epoch, EndOffset: 40}, c); got != want {
			t.Errorf("epoch %d: %t", epoch, got)
		}
	}
}

func TestFailedListenerProvesNothing(t *testing.T) {
	d := crashdisk.New()
	o := optionsOf(1)
	o.Heard = hearingOf(append(steadily(4, 3, 11), steadily(5, 3, 11)...))
	o.Heard.Err = errors.Join(errors.New("no key"), errors.New("no CA"))
	_, err := plan(t, d, o, twoEpochs(t).store(d, 1))
	if text := printed(err); !strings.Contains(text, "no key; no CA") || strings.Contains(text, "--lost") {
		t.Error(text)
	}
}

// A broker may have seen an election of which no copy knows.
func TestEpochExceedsThoseOfTheBrokers(t *testing.T) {
	const known = 5 * storedlog.EpochJump
	d := crashdisk.New()
	o := optionsOf(1)
	inLaterEpoch := changed(steadily(5, 3, 11), func(c *listener.Call) { c.Epoch = known })
	o.Heard = hearingOf(slices.Concat(inLaterEpoch, steadily(5, 3, 11), steadily(4, 3, 11))) // lower epochs follow
	if p := mustPlan(t, d, o, twoEpochs(t).store(d, 1)); p.header.LeaderEpoch < known+storedlog.EpochJump {
		t.Errorf("epoch %d", p.header.LeaderEpoch)
	}
}

// A broker usually lacks the last no-ops of the leader. Only one that lacks a change must restart.
func TestRestartOfBrokersThatMissedChanges(t *testing.T) {
	d := crashdisk.New()
	dir := twoEpochs(t).records(&record.NoOp{}).lead(4).records(&record.NoOp{}).store(d, 1)
	o := optionsOf(1)
	o.Heard = hearingOf(append(steadily(4, 3, 11), steadily(5, 3, 9)...))
	if step := mustPlan(t, d, o, dir).Steps[2]; !strings.HasPrefix(step.Text, "Restart broker 5 if it runs") {
		t.Errorf("%+v", step)
	}
	o.Heard = hearingOf(append(steadily(4, 3, 11), steadily(5, 4, 14)...))
	if step := mustPlan(t, d, o, dir).Steps[2]; strings.HasPrefix(step.Text, "Restart") {
		t.Errorf("%+v", step)
	}
}

func TestOpenPortIsNeverLost(t *testing.T) {
	d := crashdisk.New()
	o := optionsOf(1)
	o.Lost = []int32{4}
	s := Compare([]*storedlog.Copy{readCopy(t, d, bootstrapped(t).broker(6).broker(7).store(d, 1))}, nil)
	o.Attempts = ended(Refused, "c2:9093", "c3:9093", "b7:9093")
	o.Attempts["b6:9093"] = Attempt{Outcome: Accepted}
	_, err := s.Plan(o)
	all := problem.All(err)
	if len(all) != 2 {
		t.Fatal(err)
	}
	if open := printed(all[0]); !strings.HasPrefix(open, "broker 6 may") || strings.Contains(open, "--lost") {
		t.Error(open)
	}
	closed := printed(all[1])
	if !strings.HasPrefix(closed, "brokers 5,7 may") || !strings.HasSuffix(closed, "--lost 4,5,7") {
		t.Error(closed)
	}
}

// loneVoter begins a log whose only voter is node 1.
func loneVoter(t testing.TB) *history {
	h := newHistory(t, 1).lead(1)
	for _, r := range []record.Record{
		raft.KRaftVersion{Version: 1}.Record(), raft.Voters{Voters: []raft.Voter{voterWith(1)}}.Record(),
	} {
		entry, err := record.ControlEntry(r)
		must(t, err)
		h.add(true, entry)
	}
	return h.level()
}

// The only voter needs no recovery, unless the brokers show that its log is not theirs.
func TestLoneVoter(t *testing.T) {
	for _, test := range []struct {
		reason  string
		log     *history
		calls   []timedCall
		want    string
		unheard []int32
	}{
		{"current", loneVoter(t).broker(4), steadily(4, 1, 5), "", nil},
		{"a silent broker", loneVoter(t).broker(4), nil, "", []int32{4}},
		{"an old disk", loneVoter(t).broker(4), steadily(4, 1, 6), "broker 4 has newer metadata", nil},
		{"a new log under the old id", loneVoter(t), steadily(4, 1, 3), "broker 4 may have another history", nil},
		{"a new cluster", loneVoter(t),
			changed(steadily(4, 1, 3), func(c *listener.Call) { c.ClusterID = evidence.Of("old") }),
			"belong to the cluster old", nil},
	} {
		d := crashdisk.New()
		o := optionsOf(1)
		o.Heard = hearingOf(test.calls)
		p, err := plan(t, d, o, test.log.store(d, 1))
		if (err == nil) != (test.want == "") || !strings.Contains(printed(err), test.want) {
			t.Errorf("%s: %v", test.reason, err)
		} else if err == nil && (!p.Recovered || !slices.Equal(p.Unheard, test.unheard)) {
			t.Errorf("%s: %+v", test.reason, p)
		}
	}
}

func TestFixHoldsCrashedBrokerOnlyIfItsStartCanDeleteRecords(t *testing.T) {
	for holds, lostDisks := range map[bool][]int32{true: nil, false: {5}} {
		d := crashdisk.New()
		o := optionsOf(1)
		o.Lost = []int32{5}
		o.LostDisks = lostDisks
		_, err := plan(t, d, o, bootstrapped(t).store(d, 1))
		fix := printed(err)
		if !strings.Contains(fix, "if it can run, start it") || strings.Contains(fix, "do not start it") != holds {
			t.Errorf("lost disks %v: %s", lostDisks, fix)
		}
	}
}

// The newer metadata of a silent broker may have replicated topics that the controller's copy lacks.
func TestFixHoldsCrashedBrokersAlsoIfTheCopyHasNoTopic(t *testing.T) {
	d := crashdisk.New()
	h := bootstrapped(t).records(&record.RemoveTopic{TopicID: topicID(7)})
	_, err := plan(t, d, optionsOf(1), h.store(d, 1))
	if fix := printed(err); !strings.Contains(fix, "do not start them") {
		t.Errorf("got %s", fix)
	}
}
