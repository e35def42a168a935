package remote

import (
	"net"
	"testing"
)

// recover may take a voter whose name does not exist for stopped. A name server that fails says nothing of the voter.
func TestOnlyANameThatDoesNotExistIsUnknown(t *testing.T) {
	for name, test := range map[string]struct {
		err  net.DNSError
		want Cause
	}{
		"NXDOMAIN":       {net.DNSError{Err: "no such host", IsNotFound: true}, UnknownName},
		"SERVFAIL":       {net.DNSError{Err: "server misbehaving", IsTemporary: true}, DNSFailure},
		"REFUSED":        {net.DNSError{Err: "server misbehaving"}, DNSFailure},
		"no name server": {net.DNSError{Err: "read: connection refused", IsTemporary: true}, DNSFailure},
		"a timeout":      {net.DNSError{Err: "i/o timeout", IsTimeout: true, IsTemporary: true}, DNSFailure},
	} {
		if f := ClassifyDial(&net.OpError{Op: "dial", Err: &test.err}); f.Cause != test.want {
			t.Errorf("%s: %+v", name, *f)
		}
	}
}
