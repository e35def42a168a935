package problem

import (
	"context"
	"errors"
)

// Kind tells a script why a command has failed. docs/scripting.md promises these values.
type Kind string

// The kinds.
const (
	Usage   Kind = "usage"   // the call is wrong
	Timeout Kind = "timeout" // the command has waited for the cluster in vain, so another run may succeed
	Failure Kind = "failure" // anything else
)

// An error has these among its causes to get its kind. Their texts are never printed.
var (
	// ErrWrongCall is a mistake in the arguments, or in the variables that stand for them.
	ErrWrongCall = errors.New("the call is wrong")
	// ErrGaveUp is a wait for the cluster that has ended without context.DeadlineExceeded, such as one that ends early.
	ErrGaveUp = errors.New("the wait has ended")
	// ErrNotAdmitted is a failure that is not the cluster's slowness, even if the command has waited: a node has refused
	// the client or is of another cluster, or the client has no credential.
	ErrNotAdmitted = errors.New("the client is not admitted")
)

// KindOf returns the kind of an error. It looks only at the causes, so that a change of wording changes no kind.
func KindOf(err error) Kind {
	switch {
	case errors.Is(err, ErrWrongCall):
		return Usage
	case errors.Is(err, ErrNotAdmitted):
		return Failure
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, ErrGaveUp):
		return Timeout
	}
	return Failure
}
