package client

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/internal/tools/remote"
)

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
		r := &remote.Refusal{Code: kerr.InvalidUpdateVersion, Message: message}
		got, ok := blockerOf(r)
		if got != want.blocker || ok != (got != blocker{}) || awaitsRegistration(r) != want.awaitsRegistration {
			t.Errorf("%q: %+v, %t, awaits a registration: %t", message, got, ok, awaitsRegistration(r))
		}
	}
}
