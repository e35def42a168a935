package remote

import (
	"context"
	"errors"
	"fmt"
	"syscall"

	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/security/issuer"
)

// Cause is the kind of a failure.
type Cause int

// The causes.
const (
	Other Cause = iota

	// There is no connection.
	UnknownName       // a DNS server says that the name does not exist
	DNSFailure        // no DNS server says whether it does
	ConnectionRefused // the host is up, and no process listens at the port
	HostSilent        // the host does not respond
	NoNetwork         // this machine has no route, or no permission

	// The connection is not secured.
	TLSFailure
	SASLFailure
	NoCredential // this machine gets no Kerberos ticket or OAuth token, which says nothing about the node

	// The address of a Member leads to another cluster.
	OtherCluster

	// The request has no usable response.
	Disconnected
	TimedOut
	Corrupt
	Unsupported // the node supports no version of the API that can express the request
	Refused     // the node has sent an error code
)

// Failure is the classified error of a request.
type Failure struct {
	Cause  Cause
	Reason string // for people; it stays the same from one attempt to the next, except for a node's own message
	Unsent bool   // the request has had no effect
	Final  bool   // another attempt would fail too
	Fix    Fix
	Err    error
}

// Fix is the way out of a failure, which depends on where the tool has its addresses and settings from. It is "" where
// only the caller knows a way out.
type Fix struct {
	Client string // from its options and the file of --command-config
	Node   string // from the configuration of a node
}

func (f *Failure) Error() string { return f.Reason }
func (f *Failure) Unwrap() error { return f.Err }

// Is gives a failure its problem.Kind.
func (f *Failure) Is(target error) bool {
	return target == problem.ErrNotAdmitted && (f.IsRejected() || f.Cause == NoCredential || f.Cause == OtherCluster)
}

// At returns the failure as a sentence about a node.
func (f *Failure) At(node string) string {
	if r, isRefusal := errors.AsType[*Refusal](f); isRefusal {
		return fmt.Sprintf("%s responded with %s: %v", node, r.Code.Message, r)
	}
	return node + ": " + f.Reason
}

// MayHaveTakenEffect reports whether the change that a failed request asks for may be made anyway. Only a final refusal
// is a decision. With any other code, such as that of a leader that has resigned or run out of time, the leader may
// have appended the record.
func (f *Failure) MayHaveTakenEffect() bool {
	isDecided := f.Cause == Refused && f.Final
	return !f.Unsent && !isDecided
}

// IsDown reports whether nothing accepts connections at the address. A node may be about to start there.
func (f *Failure) IsDown() bool {
	return f.Cause == ConnectionRefused || f.Cause == HostSilent || f.Cause == NoNetwork
}

// IsRejected reports whether a server runs at the address, but TLS or SASL with it has failed for good.
// A handshake that the socket or the caller has cut off does not show that.
func (f *Failure) IsRejected() bool {
	isCutOff := f.Cause == TLSFailure && (errors.As(f, new(syscall.Errno)) || errors.Is(f, context.Canceled))
	return f.Final && !isCutOff && (errors.As(f, new(*wire.AuthError)) || f.Reason == reasonUsesTLS)
}

// IsClosedOutsideLogin reports whether the peer has closed the connection, but not in response to a credential. That
// does not show that the node is down: the port of a container does it while its node starts, and so does a running
// node with another security.protocol.
func (f *Failure) IsClosedOutsideLogin() bool {
	return f.Cause == Disconnected && !errors.As(f, new(wire.LoginError))
}

// IsUnresolvedOrSlow reports whether a name did not resolve, or a node, a KDC or a token server did not respond in
// time. This happens while a cluster starts, but more often the address is wrong.
func (f *Failure) IsUnresolvedOrSlow() bool {
	if f.Cause == NoCredential {
		return !f.Final
	}
	return f.Cause == UnknownName || f.Cause == DNSFailure || errors.Is(f, context.DeadlineExceeded)
}

// IsOutOfReach reports whether the request has failed without a sign from the node's machine.
func (f *Failure) IsOutOfReach() bool {
	return f.Cause == HostSilent || f.IsUnresolvedOrSlow() || errors.Is(f, syscall.ENETUNREACH)
}

// MissingCredential returns why this machine has no Kerberos ticket or OAuth token, if err is about that, else nil.
// Its fix is better than any about the nodes.
func MissingCredential(err error) *issuer.Error {
	missing, _ := errors.AsType[*issuer.Error](err)
	return missing
}
