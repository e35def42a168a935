package cli

import (
	"strings"
	"testing"
)

func TestWithConnection(t *testing.T) {
	const connection = "--config '$1 b'"
	for _, marked := range []string{ // the connection belongs at each @
		"run kfeatures@ upgrade --feature kraft.version=1",
		"kstorage quorum@ remove-controller --controller-id 3 && kstorage unregister@ 3",
		"kstorage status@ --wait\nkstorage recover --config F",
		"kstorage elect --bootstrap-server a:1",
		"kstorage quorum add-controller --config F",
		"kfeatures --bootstrap-server a:1 plan",
		"upgrade kfeatures and kstorage, since kstorage elects no leader",
	} {
		text := strings.ReplaceAll(marked, "@", "")
		want := strings.ReplaceAll(marked, "@", " "+connection)
		if got := (&Session{connection: connection}).WithConnection(text); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		if got := new(Session).WithConnection(text); got != text {
			t.Errorf("without a cluster: got %q, want %q", got, text)
		}
	}
}
