package controller

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/internal/errorcode"
	"kstorage/internal/raft"
)

// crash reports the crash of a broker whose last heartbeat has just arrived, and whether it was fenced for it.
func (w *world) crash(id int32) bool {
	epoch := w.c.Image().Broker(id).Epoch
	w.beat(heartbeat(id, epoch))
	w.appended(w.c.FenceCrashed(w.now, w.end, Crash{id, epoch}))
	return w.c.Image().Broker(id).Fenced
}

func TestEarlyFencingIsBounded(t *testing.T) {
	w := newTopicsWorld(t)
	w.append(topicOf(1, 2))
	w.append(topicOf(3))
	for _, step := range []struct {
		reason string
		now    raft.Millis
		broker int32
		fenced bool
	}{
		{"the last controller may just have fenced one", testTimeout - 1, 1, false},
		{"the first one", testTimeout, 1, true},
		{"a second one in a session timeout", 2*testTimeout - 1, 3, false},
		{"the last ISR member", 2 * testTimeout, 2, false},
		{"the only replica", 2 * testTimeout, 3, true},
	} {
		if w.now = step.now; w.crash(step.broker) != step.fenced {
			t.Errorf("%s: fenced is not %t", step.reason, step.fenced)
		}
	}
}

func TestCrashOfAnotherRegistration(t *testing.T) {
	w := newTopicsWorld(t)
	for _, crash := range []Crash{{1, w.c.Image().Broker(1).Epoch - 1}, {BrokerID: 99}} {
		if w.c.FenceCrashed(testTimeout, w.end, crash) != nil {
			t.Errorf("%+v fences a broker", crash)
		}
	}
}

func TestCrashedBrokerRegistersAtOnce(t *testing.T) {
	w := newTopicsWorld(t)
	w.now = testTimeout
	w.crash(1)
	if _, code := w.register(1, 2); code != 0 {
		t.Error(errorcode.Name(code))
	}
}

func TestWronglyFencedBrokerReturns(t *testing.T) {
	w := newTopicsWorld(t)
	w.now = testTimeout
	if !w.crash(1) || w.beat(heartbeat(1, w.c.Image().Broker(1).Epoch)).IsFenced {
		t.Fatal("the broker was not fenced, or stays so")
	}
	if _, code := w.register(1, 2); code != kerr.DuplicateBrokerRegistration.Code {
		t.Errorf("another process takes its id: %s", errorcode.Name(code))
	}
}
