package client

import (
	"context"
	"fmt"
	"io"
	"net"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/raft"
	"kstorage/internal/raftrpc"
	"kstorage/internal/wire"
)

func TestClassify(t *testing.T) {
	saslRefusal := &wire.AuthError{Code: kerr.NotController.Code, Err: io.EOF}
	for name, test := range map[string]struct {
		err           error
		unsent, final bool
	}{
		"a retriable code":             {refused(kerr.NotController.Code, nil), false, false},
		"another code":                 {refused(kerr.InvalidRequest.Code, nil), false, true},
		"any code during SASL":         {classifyAuth(saslRefusal), true, true},
		"a refused connection":         {classifyDial(syscall.ECONNREFUSED), true, false},
		"an unknown host":              {classifyDial(&net.DNSError{IsNotFound: true}), true, false},
		"a lost response":              {wire.ErrDisconnected, false, false},
		"no response in time":          {context.DeadlineExceeded, false, false},
		"a closed new connection":      {fmt.Errorf("%w: %w", wire.ErrHandshake, wire.ErrDisconnected), true, false},
		"a message that looks corrupt": {fmt.Errorf("%v", wire.ErrCorrupt), false, false},
	} {
		if f := classify(fmt.Errorf("c1:1: %w", test.err)); f.unsent != test.unsent || f.final != test.final {
			t.Errorf("%s: %+v", name, *f)
		}
	}
}

func TestReasonOfProtocolErrors(t *testing.T) {
	_, _, corrupt := wire.DecodeResponse(kmsg.NewPtrMetadataRequest(), []byte{1})
	_, tooOld := raftrpc.EncodeRequest(&raft.FetchRequest{}, 12)
	for want, err := range map[string]error{
		"corrupt response: 1 bytes": fmt.Errorf("c1:1: %w: %w", wire.ErrHandshake, corrupt),
		"no Fetch":                  fmt.Errorf("c1:1: %w", wire.UnsupportedError{Reason: "no Fetch"}),
		tooOld.Error():              tooOld,
	} {
		if f := classify(err); f.why != want || !f.final {
			t.Errorf("%v: %+v", err, *f)
		}
	}
}

// Released servers send these sentences, so the client must understand them whatever the controller says today.
func TestRefusalsOfReleasedServers(t *testing.T) {
	const invalid = "Invalid update version 33 for feature metadata.version. "
	for message, want := range map[string]struct {
		blocker
		awaitsRegistration bool
	}{
		invalid + "controller 3 has not registered, and may not support this feature":                      {blocker{}, true},
		"Controller 3 has not registered, and may not support this downgrade. Try again when it runs.":     {blocker{}, true},
		"Broker 4 does not support this downgrade. Restart it with the newest kstorage, or unregister it.": {},

		invalid + "Broker 4 only supports versions 7-27":           {blocker{4, true, 27}, false},
		invalid + "Controller 2 only supports versions 21":         {blocker{2, false, 21}, false},
		invalid + "Local controller 1 only supports versions 1-21": {blocker{1, false, 21}, false},

		"Invalid update version 2 for feature group.version. Broker 4 only supports versions 0-1": {},
	} {
		r := &refusal{code: kerr.InvalidUpdateVersion, message: message}
		got, ok := r.blocker()
		if got != want.blocker || ok != (got != blocker{}) || r.awaitsRegistration() != want.awaitsRegistration {
			t.Errorf("%q: %+v, %t, awaits a registration: %t", message, got, ok, r.awaitsRegistration())
		}
	}
}
