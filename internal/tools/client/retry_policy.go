package client

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/internal/base/problem"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// startupTime is the time that a cluster may need to start.
const startupTime = 5 * time.Second

// retryLimit is how long the client repeats an attempt that has failed. A greater value is a longer time.
type retryLimit int

const (
	noRetry       retryLimit = iota
	duringStartup            // for startupTime, so that a wrong address is noticed soon; see Options.FullTimeout
	untilTimeout
)

// pendingError is a state of the cluster that should pass, such as an election.
type pendingError struct{ error }

func (e pendingError) Unwrap() error { return e.error }

func pendingf(format string, args ...any) error { return pendingError{fmt.Errorf(format, args...)} }

// noLeaderError means that no leader responds to a command that reports an outage, instead of waiting for its end.
type noLeaderError struct{ error }

func (e noLeaderError) Unwrap() error { return e.error }

// absentError means that the cluster does not list a node, which may be starting.
type absentError struct{ error }

func (e absentError) Unwrap() error { return e.error }

// retryPolicy is the one place that decides whether the client makes another attempt.
type retryPolicy struct {
	controllers  bool // the bootstrap addresses are those of controllers
	fullTimeout  bool // the user waits for a cluster that is down
	waitsAsKafka bool // see Options.WaitsAsKafka
	// outlastsRestarts makes each address without a response worth another attempt. The name of a node that restarts may
	// not resolve for a moment.
	outlastsRestarts bool
}

// limit returns how long to retry after an error. Of joined errors, the most hopeful one counts.
func (p retryPolicy) limit(err error) retryLimit {
	if only, isOnlyForeign := errors.AsType[onlyForeignError](err); isOnlyForeign {
		return p.limit(only.failures) // the node's cluster may still start at the other addresses
	}
	longest := noRetry
	for _, e := range problem.All(err) {
		if isClosedInLogin(e) && !p.outlastsRestarts {
			return noRetry // each attempt for the sake of another address would send the credential again
		}
		longest = max(longest, p.limitOfOne(e))
	}
	if p.outlastsRestarts && errors.Is(err, ErrNoNode) {
		return max(longest, duringStartup)
	}
	return longest
}

func isClosedInLogin(err error) bool {
	r, isRequest := errors.AsType[*requestError](err)
	return isRequest && r.kind == bootstrapRequest && r.Cause == remote.Disconnected && !r.IsClosedOutsideLogin()
}

// retries reports whether another attempt follows an error, if there is time.
func (p retryPolicy) retries(err error) bool { return p.limit(err) != noRetry }

func (p retryPolicy) limitOfOne(err error) retryLimit {
	request, isRequest := errors.AsType[*requestError](err)
	switch {
	case errors.As(err, new(noLeaderError)):
		return duringStartup
	case errors.As(err, new(absentError)) && p.waitsAsKafka:
		return duringStartup
	case errors.As(err, new(pendingError)),
		errors.As(err, new(remote.StallError)),
		errors.As(err, new(*remote.AddressError)), // the next leader may advertise another address
		errors.Is(err, health.ErrTooEarly):
		return untilTimeout
	case !isRequest, isPreMigration(err):
		return noRetry
	case request.Cause == remote.OtherCluster: // only an outdated name passes by itself
		return duringStartup
	case request.kind == bootstrapRequest && p.mayBeStarting(request.Failure):
		return duringStartup
	case request.kind == idempotentRequest && !request.Final:
		return untilTimeout
	case request.kind == changeRequest && mayResend(request.Failure):
		return untilTimeout
	}
	return noRetry
}

// mayBeStarting reports whether a bootstrap address fails as that of a node which is starting.
func (p retryPolicy) mayBeStarting(f *remote.Failure) bool {
	switch {
	case refusesWhileLoading(f, p.controllers):
		return true
	case f.Final, f.Cause == remote.Refused:
		return false
	case f.IsDown(), f.IsClosedOutsideLogin():
		return true
	case p.fullTimeout:
		return f.IsUnresolvedOrSlow()
	}
	// Kafka opens its ports before it serves them. A TLS failure that is not final is a slow handshake.
	isSlow := f.Cause == remote.TimedOut || f.Cause == remote.TLSFailure
	return p.waitsAsKafka && isSlow
}

// refusesWhileLoading reports whether a node refuses DescribeCluster as one that has not loaded the metadata.version,
// or the ACLs.
func refusesWhileLoading(err error, isController bool) bool {
	lacksLevel := isController && errors.Is(err, kerr.UnsupportedVersion)
	return lacksLevel || errors.Is(err, kerr.UnknownServerError)
}

// mayResend reports whether a change goes to the next leader. One whose response was lost does not: it may be made.
func mayResend(f *remote.Failure) bool {
	if f.Unsent {
		return !f.Final
	}
	return isNotLeader(f)
}

func isNotLeader(err error) bool {
	return errors.Is(err, kerr.NotController) || errors.Is(err, kerr.NotLeaderForPartition)
}
