package controller

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/internal/config"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

// newCrashWorld has the unfenced brokers 1 to 4, and a controller that may fence one early.
func newCrashWorld(t *testing.T, records ...record.Record) *world {
	w := newTopicsWorld(t)
	w.beat(heartbeat(4, w.c.Image().Broker(4).Epoch))
	w.append(records)
	w.now = testTimeout
	return w
}

// suspect reports the crash of a broker.
func (w *world) suspect(id int32) *Draft {
	d := w.c.Suspect(w.now, w.end, Crash{id, w.c.Image().Broker(id).Epoch})
	w.appended(d)
	return d
}

// decideSuspect runs the checks until they end, and returns the last draft.
func (w *world) decideSuspect(fetched map[int32]raft.Offset) (d *Draft) {
	for at, ok := w.c.SuspectDeadline(); ok; at, ok = w.c.SuspectDeadline() {
		w.now = at
		d = w.c.FenceSuspect(w.now, w.end, fetched)
		w.appended(d)
	}
	return d
}

// crash reports the crash of a broker, after which the witnesses fetch. It returns why the broker is not fenced, or "".
func (w *world) crash(id int32, witnesses ...int32) string {
	w.t.Helper()
	fetched := map[int32]raft.Offset{}
	for _, b := range w.c.Image().Brokers() {
		fetched[b.ID] = w.end // a Fetch that was in flight
	}
	d := w.suspect(id)
	if d.Len() > 0 {
		for _, witness := range witnesses {
			fetched[witness] = w.end
		}
		d = w.decideSuspect(fetched)
	}
	if w.c.Image().Broker(id).Fenced {
		return ""
	}
	if events := d.Events(); d.Len() > 0 || len(events) != 1 || events[0].Message != "Early fencing skipped" {
		w.t.Fatalf("%d records, events %v", d.Len(), events)
	}
	return fmt.Sprint(d.Events()[0].Attrs[2:])
}

func TestEarlyFencingNeedsWitnesses(t *testing.T) {
	withISR := func(isr []int32, topic []record.Record, adding ...int32) []record.Record {
		p := topic[1].(*record.Partition)
		p.ISR, p.AddingReplicas = isr, adding
		return topic
	}
	short := func(needed int, has string) string {
		return fmt.Sprintf("[reason=a partition needs %d other ISR members, and has %s partition=t1-0]", needed, has)
	}
	three, others := configOf(config.OfTopic, "t1", minInSyncReplicas, "3"), []int32{2, 3, 4}
	for _, test := range []struct {
		reason    string
		records   []record.Record
		witnesses []int32
		want      string
	}{
		{"no partitions", nil, nil, ""},
		{"the only replica", topicOf(1), nil, ""},
		{"two replicas", topicOf(1, 2), others, short(2, "1")},
		{"three replicas", topicOf(1, 2, 3), []int32{2, 3}, ""},
		{"a dead host", topicOf(1, 2, 3), []int32{2, 4}, short(2, "1 that responded")},
		{"a dead host of four", topicOf(1, 2, 3, 4), []int32{2, 4}, ""},
		{"one in maintenance", withISR([]int32{1, 2}, topicOf(1, 2, 3)), others, short(2, "1")},
		{"the last ISR member", withISR([]int32{1}, topicOf(1, 2, 3)), others, short(2, "0")},
		{"not in the ISR", withISR([]int32{2}, topicOf(2, 1)), nil, ""},
		{"another partition", append(topicOf(2, 1, 3), topicOf(1, 4)...), others, short(2, "1")},
		{"an adding replica", withISR([]int32{1, 2, 3}, topicOf(1, 2, 3, 4), 3, 4),
			others, short(2, "1")},
		{"min.insync.replicas needs all", append(topicOf(1, 2, 3), three), others, short(3, "2")},
		{"min.insync.replicas spares one", append(topicOf(1, 2, 3, 4), three), others, ""},
	} {
		if got := newCrashWorld(t, test.records...).crash(1, test.witnesses...); got != test.want {
			t.Errorf("%s: got %q, want %q", test.reason, got, test.want)
		}
	}
}

// A failover in the middle of a controlled shutdown leaves the broker in some ISRs.
func TestStoppingBrokerIsNoWitness(t *testing.T) {
	w := newCrashWorld(t, topicOf(1, 2, 3)...)
	d := w.c.draft(w.end)
	d.shutDown(3)
	w.append(recordsOf(d)[:1])
	if w.crash(1, 2, 3) == "" {
		t.Error("the broker is fenced")
	}
}

func TestWaitForWitnessesIsBounded(t *testing.T) {
	for _, test := range []struct {
		replicas []int32
		from, to raft.Millis
	}{{[]int32{1, 2}, 0, 1}, {[]int32{1, 2, 3}, 2000, 3000}} {
		w := newCrashWorld(t, topicOf(test.replicas...)...)
		w.crash(1)
		if waited := w.now - testTimeout; waited < test.from || waited > test.to {
			t.Errorf("replicas %v: waited for %d ms", test.replicas, waited)
		}
	}
}

func TestEarlyFencingIsBounded(t *testing.T) {
	w := newCrashWorld(t)
	for _, step := range []struct {
		now    raft.Millis
		broker int32
		want   string
	}{
		{testTimeout - 1, 1, "[reason=this controller has been active for less than a session timeout]"},
		{testTimeout, 1, ""},
		{2 * testTimeout, 2, "[reason=a broker was fenced early less than a session timeout ago]"},
		{2*testTimeout + 1, 2, ""},
	} {
		w.now = step.now
		if got := w.crash(step.broker); got != step.want {
			t.Errorf("at %d ms: got %q, want %q", step.now, got, step.want)
		}
	}
}

func TestOneSuspectAtATime(t *testing.T) {
	w := newCrashWorld(t)
	w.suspect(1)
	if d := w.suspect(1); d != nil {
		t.Errorf("the same evidence again: %v", d.Events())
	}
	if got := w.crash(2); got != "[reason=another broker seems to have crashed too]" {
		t.Error(got)
	}
	w.decideSuspect(nil)
	if !w.c.Image().Broker(1).Fenced {
		t.Error("the first suspect is not fenced")
	}
}

func TestSuspectIsCleared(t *testing.T) {
	for name, clear := range map[string]func(*world){
		"heartbeat": func(w *world) { w.beat(heartbeat(1, w.c.Image().Broker(1).Epoch)) },
		"new process": func(w *world) {
			w.now++ // the old session has ended
			epoch, _ := w.register(1, 2)
			d := w.c.draft(w.end)
			d.unfence(1)
			w.appended(d)
			if epoch < 0 {
				t.Fatal("the registration was refused")
			}
		},
	} {
		w := newCrashWorld(t)
		w.suspect(1)
		clear(w)
		if w.decideSuspect(nil) != nil || w.c.Image().Broker(1).Fenced {
			t.Errorf("%s: the broker is fenced", name)
		}
	}
}

func TestCrashOfAnotherRegistration(t *testing.T) {
	w := newCrashWorld(t)
	for _, crash := range []Crash{{1, w.c.Image().Broker(1).Epoch - 1}, {BrokerID: 99}} {
		if w.c.Suspect(w.now, w.end, crash) != nil {
			t.Errorf("%+v makes a broker a suspect", crash)
		}
	}
}

func TestCrashedBrokerRegistersAtOnce(t *testing.T) {
	w := newCrashWorld(t)
	w.beat(heartbeat(1, w.c.Image().Broker(1).Epoch))
	w.crash(1)
	if _, code := w.register(1, 2); code != 0 {
		t.Error(errorcode.Name(code))
	}
}

func TestWronglyFencedBrokerReturns(t *testing.T) {
	w := newCrashWorld(t)
	if w.crash(1) != "" || w.beat(heartbeat(1, w.c.Image().Broker(1).Epoch)).IsFenced {
		t.Fatal("the broker was not fenced, or stays so")
	}
	if _, code := w.register(1, 2); code != kerr.DuplicateBrokerRegistration.Code {
		t.Errorf("another process takes its id: %s", errorcode.Name(code))
	}
}
