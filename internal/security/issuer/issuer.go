// Package issuer has what the clients of a KDC and of a token server share. Both issue credentials that expire, both
// can be down while the cluster is up, and both may lock an account after some failed attempts.
package issuer

// Error is the failure to get a ticket or a token. It has no secret.
//
// It does not wrap the error of a connection, so that no caller takes a KDC that is down for a node that is down.
type Error struct {
	What, Fix string
	// Temporary is set if another attempt may succeed without a change of the settings.
	Temporary bool

	timeout error // of the caller's context, if the caller has stopped waiting
}

func (e *Error) Error() string { return e.What }
func (e *Error) Unwrap() error { return e.timeout }
