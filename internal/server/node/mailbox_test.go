package node

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/server/replica"
)

func TestMailbox(t *testing.T) {
	m := newMailbox()
	var got []int
	add := func(i int) func() error { return func() error { got = append(got, i); return nil } }
	for i := range 5 {
		m.put(add(2 * i))
		m.put(add(2*i + 1))
		<-m.ready
		if err := m.run(); err != nil {
			t.Fatal(err)
		}
	}
	if !slices.Equal(got, []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9}) {
		t.Errorf("called: %v", got)
	}
	full := errors.New("disk full")
	m.put(func() error { return full })
	m.put(add(10))
	if err := m.run(); err != full || len(got) != 10 {
		t.Errorf("%v, then called: %v", err, got)
	}
	m.put(add(11))
	m.close(errStopped)
	m.put(add(12))
	if err := m.run(); err != nil || len(got) != 10 {
		t.Errorf("%v, called after the end: %v", err, got)
	}
	if err := m.do(t.Context(), func() {}); err != errStopped {
		t.Errorf("do after the end: %v", err)
	}
}

func TestMailboxAlarm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, c := newMailbox(), clock{start: time.Now()}
		defer m.close(errStopped)
		for _, step := range []struct {
			name           string
			workAfter      time.Duration // 0: none comes
			deadline, want raft.Millis
		}{
			{"the deadline", 0, 10, 10},
			{"the same deadline again", 0, 10, 10},
			{"a deadline in the past", 0, 0, 10},
			{"work before the deadline", time.Millisecond, 100, 11},
			{"an earlier deadline", 0, 20, 20},
			{"work again", time.Millisecond, 100, 21},
			{"an earlier alarm stays", 0, 200, 100},
			{"the deadline after it", 0, 200, 200},
			{"no deadline", time.Second, replica.Never, 1200},
		} {
			if step.workAfter > 0 {
				time.AfterFunc(step.workAfter, func() { m.put(func() error { return nil }) })
			}
			m.wait(c, step.deadline)
			if c.Now() != step.want {
				t.Fatalf("%s: woken at %d ms, want %d", step.name, c.Now(), step.want)
			}
		}
	})
}
