package addressing

import "testing"

func TestKindsOfHosts(t *testing.T) {
	for address, want := range map[string]struct{ localhost, loopback bool }{
		"localhost:9093":        {true, true},
		"LocalHost:9093":        {true, true},
		"127.0.0.1:9093":        {true, true},
		"127.0.1.1:9093":        {true, true},
		"[::1]:9093":            {true, true},
		"127.0.0.2:9093":        {false, true},
		"192.0.2.1:9093":        {false, false},
		"localhost.example:443": {false, false},
		"":                      {false, false},
	} {
		if localhost, loopback := IsLocalhost(address), IsLoopback(address); localhost != want.localhost ||
			loopback != want.loopback {
			t.Errorf("%q: IsLocalhost is %v and IsLoopback is %v, want %+v", address, localhost, loopback, want)
		}
	}
}
