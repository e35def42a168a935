package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"kstorage/internal/problem"
	"kstorage/internal/wire"
)

// reportAfter is the time after which the client reports what it waits for.
const reportAfter = 2 * time.Second

// startupTime is the time that a cluster may need to start. For that long, the client retries addresses where no node
// listens, and nodes that do not know the metadata.version yet.
const startupTime = 5 * time.Second

// retriable is an error after which retry makes another attempt.
type retriable struct {
	err   error
	limit time.Duration // how long to retry, from the first attempt; 0: until the timeout
}

func (e *retriable) Error() string { return e.err.Error() }
func (e *retriable) Unwrap() error { return e.err }

func retriablef(format string, args ...any) error {
	return &retriable{err: fmt.Errorf(format, args...)}
}

func isRetriable(err error) bool { return errors.As(err, new(*retriable)) }

// retry is the client's only retry loop. It calls attempt, with Kafka's backoff, until the result is not *retriable.
// doing completes "cannot ..." in errors. attempt may call retry itself.
func (c *Cluster) retry(ctx context.Context, doing string, attempt func(context.Context) error) error {
	settings := c.options.Settings
	ctx, cancel := context.WithDeadline(ctx, c.deadline)
	defer cancel()
	c.doing = doing
	start := time.Now()
	reported := map[string]bool{}
	var last error // of the last attempt that the timeout did not cut short, which says more than the timeout
	for backoff := settings.RetryBackoff; ; backoff = min(2*backoff, settings.RetryBackoffMax) {
		err := attempt(ctx)
		c.doing = doing // a nested retry has replaced it
		waiting, again := errors.AsType[*retriable](err)
		switch {
		case err == nil:
			return nil
		case last != nil && expired(ctx) && errors.Is(err, context.DeadlineExceeded):
			return c.timedOut(last)
		case !again:
			return err
		}
		last = waiting.err
		left := time.Until(c.deadline)
		if waiting.limit > 0 && !c.options.FullTimeout {
			left = min(left, waiting.limit-time.Since(start))
		}
		if left <= backoff {
			if waiting.limit > 0 {
				return last
			}
			return c.timedOut(last)
		}
		if text := c.reasons(last); !reported[text] && time.Since(start) >= min(reportAfter, settings.Timeout/2) {
			reported[text] = true
			c.options.OnWait(fmt.Sprintf("waiting up to %v more: %s", left.Round(time.Second), text))
		}
		if !wire.Sleep(ctx, backoff) {
			return c.timedOut(last)
		}
		c.skipFound()
	}
}

// expired reports whether ctx has ended, or is about to: a timer with the same deadline may fire first.
func expired(ctx context.Context) bool {
	deadline, ok := ctx.Deadline()
	return ctx.Err() != nil || (ok && time.Until(deadline) <= 0)
}

// reasons formats err as one line, without the "cannot ..." that it repeats for each address.
func (c *Cluster) reasons(err error) string {
	return strings.NewReplacer("\n", "; ", "cannot "+c.doing+": ", "").Replace(err.Error())
}

func (c *Cluster) timedOut(last error) error {
	fix := "if the quorum has no leader, check the logs of the controllers"
	if e := issuerFailure(last); e != nil {
		fix = e.Fix
	} else if errors.As(last, new(*net.DNSError)) {
		fix = fixDNS
	} else if p, ok := errors.AsType[*problem.Problem](last); ok && hasOwnFix(p) {
		fix = p.Fix
	}
	return &problem.Problem{
		What:  fmt.Sprintf("cannot %s within %v", c.doing, c.options.Settings.Timeout),
		Where: "last error: " + c.reasons(last),
		Fix:   fix + "; to wait longer, pass --timeout",
		Err:   errors.Join(context.DeadlineExceeded, last),
	}
}

// hasOwnFix reports whether a problem knows better than the general advice after a timeout.
func hasOwnFix(p *problem.Problem) bool {
	return p.Fix == fixAskController || errors.As(p, new(*localhostError))
}

// setFix replaces the advice of all problems in err.
func setFix(err error, fix string) {
	for _, e := range problem.All(err) {
		if p, ok := errors.AsType[*problem.Problem](e); ok {
			p.Fix = fix
		}
	}
}

// maybeDone adds to the error of a change that the change may have been made. check says how to find out.
func maybeDone(err error, check string) error {
	if p, ok := errors.AsType[*problem.Problem](err); ok {
		p.Fix = strings.TrimPrefix(p.Fix+"\nthe change may have been made anyway: "+check, "\n")
	}
	return err
}
