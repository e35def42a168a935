package replica

import (
	"log/slog"
	"testing"

	"kstorage/internal/kraft/raft"
)

func TestControllerAddress(t *testing.T) {
	voters := []raft.Voter{{Key: raft.ReplicaKey{NodeID: 1}, Endpoints: []raft.Endpoint{{Host: "entry", Port: 9}}}}
	advertised := raft.Endpoint{Host: "advertised", Port: 9}
	for name, test := range map[string]struct {
		kraftVersion int16
		leader       raft.LeaderChanged
		want         string
	}{
		"static":                 {0, raft.LeaderChanged{LeaderID: 1, Endpoint: advertised}, "entry:9"},
		"upgraded to dynamic":    {1, raft.LeaderChanged{LeaderID: 1, Endpoint: advertised}, "advertised:9"},
		"leader without entry":   {0, raft.LeaderChanged{LeaderID: 2, Endpoint: advertised}, "advertised:9"},
		"leader without address": {0, raft.LeaderChanged{LeaderID: 2}, ""},
		"no leader":              {0, raft.LeaderChanged{LeaderID: raft.None}, ""},
	} {
		q := newQuorumState(3, slog.New(slog.DiscardHandler))
		q.setVoters(raft.VotersChanged{Voters: voters})
		q.setVoters(raft.VotersChanged{KRaftVersion: test.kraftVersion, Voters: voters})
		v := View{Leader: test.leader, StaticVoters: q.staticVoters}
		if got := v.ControllerAddress(); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
