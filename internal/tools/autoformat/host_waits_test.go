package autoformat

import (
	"testing"

	"kstorage/internal/tools/rendezvous"
)

func TestSaysTheStateOfAPeer(t *testing.T) {
	const address = "host:9093"
	formatted := rendezvous.Status{ClusterID: "X", Formatted: true}
	lone := rendezvous.Status{Voter: rendezvous.Voter{Address: address}}
	alone := rendezvous.Settings{rendezvous.VotersSetting: address}
	for want, response := range map[string]rendezvous.Response{
		"is in the cluster X":                   {Kind: rendezvous.Running, Status: formatted, HasLeader: true},
		"runs without a leader":                 {Kind: rendezvous.Running, Status: formatted},
		"is formatted, but does not run":        {Kind: rendezvous.Waiting, Status: formatted},
		"lists only itself as an initial voter": {Kind: rendezvous.Waiting, Status: lone, Settings: alone},
		"is empty":                              {Kind: rendezvous.Waiting},
	} {
		r := report{Response: response, address: address}
		if got := r.state(); got != address+" "+want {
			t.Errorf("got %q, want that it %s", got, want)
		}
	}
}
