package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/tools/remote"
)

const fixAskController = "a broker cannot respond while the quorum has no leader: ask with --bootstrap-controller"

// task is what the attempts of one retry loop try to do.
type task struct {
	doing            string // completes "cannot ..." in errors
	outlastsRestarts bool   // see retryPolicy
}

// policy returns the retry policy for a task.
func (c *Cluster) policy(t task) retryPolicy {
	return retryPolicy{
		controllers:      c.options.Controllers,
		fullTimeout:      c.options.FullTimeout,
		waitsAsKafka:     c.options.WaitsAsKafka,
		outlastsRestarts: t.outlastsRestarts,
	}
}

// retry calls attempt, with Kafka's backoff, for as long as the policy says.
//
// The policy would judge the returned error again. So an attempt that calls retry must not return its error unchanged.
func (c *Cluster) retry(ctx context.Context, t task, attempt func(context.Context) error) error {
	settings := c.options.Settings
	ctx, cancel := context.WithDeadline(ctx, c.deadline)
	defer cancel()
	start := time.Now()
	reported := map[string]bool{}
	var last error // of the last attempt that the timeout did not cut short, which says more than the timeout
	for backoff := settings.RetryBackoff; ; backoff = min(2*backoff, settings.RetryBackoffMax) {
		err := attempt(ctx)
		if err == nil {
			return nil
		}
		if slow, isSlow := errors.AsType[slowReadError](err); isSlow {
			return t.readTooSlowly(slow, settings.Timeout)
		}
		cutShort := remote.Expired(ctx) && errors.Is(err, context.DeadlineExceeded)
		if cutShort && last != nil {
			return t.timedOut(last, settings.Timeout)
		}
		limit := c.policy(t).limit(err)
		last = unmark(err)
		left := c.Remaining()
		waitsInFull := c.options.FullTimeout || c.options.WaitsAsKafka
		if limit == duringStartup && !waitsInFull {
			left = min(left, startupTime-time.Since(start))
		}
		switch {
		case limit == noRetry:
			return t.failed(last)
		case limit == duringStartup && left <= backoff:
			return gaveUp(t.failed(last))
		case left <= backoff:
			return t.timedOut(last, settings.Timeout)
		}
		why := reasons(last)
		isSlow := time.Since(start) >= min(remote.ReportAfter, settings.Timeout/2)
		if isSlow && !reported[why] {
			reported[why] = true
			c.options.OnWait(fmt.Sprintf("waiting up to %v more: %s", left.Round(time.Second), why))
		}
		if !wire.Sleep(ctx, backoff) {
			return t.timedOut(last, settings.Timeout)
		}
		c.discovery.skipFound()
	}
}

// gaveUpError marks the last error of a wait that does not report a timeout. It changes only the problem.Kind.
type gaveUpError struct{ error }

func (e gaveUpError) Unwrap() error { return e.error }

func (gaveUpError) Is(target error) bool { return target == problem.ErrGaveUp }

// gaveUp marks each of the errors that err joins.
func gaveUp(err error) error {
	return problem.Explain(err, func(e error) error {
		p, isProblem := errors.AsType[*problem.Problem](e)
		if !isProblem {
			return gaveUpError{e}
		}
		markGaveUp(p)
		return e
	})
}

// markGaveUp marks the cause of a problem, because a problem is printed without the errors that wrap it.
func markGaveUp(p *problem.Problem) { p.Err = gaveUpError{cmp.Or(p.Err, problem.ErrGaveUp)} }

// unmark returns an error without the marks of the retry loop and its policy. They would hide the error's type, and the
// errors that it joins.
func unmark(err error) error {
	switch marked := err.(type) {
	case pendingError:
		return unmark(marked.error)
	case absentError:
		return unmark(marked.error)
	case noLeaderError:
		return unmark(marked.error)
	case gaveUpError:
		return unmark(marked.error)
	}
	return err
}

// reasons formats err as one line, without the "cannot ..." that it would repeat for each address.
func reasons(err error) string {
	var texts []string
	for _, e := range problem.All(unmark(err)) {
		text := e.Error()
		if p, isProblem := e.(*problem.Problem); isProblem && namesOnlyTask(p) {
			text = p.Where
		}
		texts = append(texts, strings.ReplaceAll(text, "\n", "; "))
	}
	return strings.Join(texts, "; ")
}

// namesOnlyTask reports whether the What of a problem is, or will be, the "cannot ..." of its task.
func namesOnlyTask(p *problem.Problem) bool {
	_, isRequest := unmark(p.Err).(*requestError)
	return p.What == "" || isRequest
}

// failed names the task in the problems of err that have no What yet, and returns err.
func (t task) failed(err error) error {
	for _, e := range problem.All(err) {
		if p, isProblem := e.(*problem.Problem); isProblem && p.What == "" {
			p.What = "cannot " + t.doing
		}
	}
	return err
}

func (t task) timedOut(last error, timeout time.Duration) error {
	return &problem.Problem{
		What:  fmt.Sprintf("cannot %s within %v", t.doing, timeout),
		Where: "last error: " + reasons(last),
		Fix:   fixAfterTimeout(last),
		Err:   errors.Join(context.DeadlineExceeded, t.failed(last)),
	}
}

// fixAfterTimeout keeps the advice of the last attempt for each address. Otherwise the advice would depend on whether
// the timeout has ended an attempt or a pause.
func fixAfterTimeout(last error) string {
	if missing := remote.MissingCredential(last); missing != nil {
		return missing.Fix + "; " + fixWaitLonger
	}
	var lines []string
	for _, e := range problem.All(last) {
		for line := range strings.SplitSeq(ownFix(e), "\n") {
			if line != "" && !slices.Contains(lines, line) {
				lines = append(lines, line)
			}
		}
	}
	switch len(lines) {
	case 0:
		return "if the quorum has no leader, check the logs of the controllers; " + fixWaitLonger
	case 1:
		return lines[0] + "; " + fixWaitLonger
	}
	return strings.Join(append(lines, fixWaitLonger), "\n")
}

// ownFix returns the advice of an error that knows better than the general advice after a timeout, or "".
func ownFix(err error) string {
	if errors.As(err, new(*net.DNSError)) {
		return remote.ClassifyDial(err).Fix.Client
	}
	p, isProblem := errors.AsType[*problem.Problem](err)
	if !isProblem {
		return ""
	}
	request, isRequest := unmark(p.Err).(*requestError)
	bootstrapFailed := isRequest && request.kind == bootstrapRequest && request.Cause != remote.TimedOut
	isRefused := isRequest && errors.Is(p, kerr.SaslAuthenticationFailed)
	needsController := isRequest && request.needsController
	_, isMisdirected := misdirected(p)
	if bootstrapFailed || isRefused || needsController || isMisdirected {
		return p.Fix
	}
	return ""
}

// setFix replaces the advice of all problems in err.
func setFix(err error, fix string) {
	for _, e := range problem.All(err) {
		if p, isProblem := errors.AsType[*problem.Problem](e); isProblem {
			p.Fix = fix
		}
	}
}

// addFix adds a line to the advice of the first problem in err.
func addFix(err error, line string) {
	if p, isProblem := errors.AsType[*problem.Problem](err); isProblem {
		p.AddFix(line)
	}
}

// maybeDone adds to the error of a change that the change may have been made. check says how to find out.
func maybeDone(err error, check string) error {
	addFix(err, "the change may have been made anyway: "+check)
	return err
}
