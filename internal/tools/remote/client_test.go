package remote

import (
	"context"
	"testing"
	"time"
)

// lateContext has passed its deadline, but its timer has not fired yet.
type lateContext struct{ context.Context }

func (lateContext) Deadline() (time.Time, bool) { return time.Now().Add(-time.Millisecond), true }

func TestExpired(t *testing.T) {
	if Expired(t.Context()) {
		t.Error("a context without a deadline has expired")
	}
	if !Expired(lateContext{t.Context()}) {
		t.Error("a context has not expired at its deadline")
	}
}
