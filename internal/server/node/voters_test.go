package node

import (
	"log/slog"
	"strings"
	"testing"

	"kstorage/internal/kraft/raft"
)

func TestSilentVoter(t *testing.T) {
	var logged strings.Builder
	w := voterWatch{log: slog.New(slog.NewTextHandler(&logged, nil))}
	for _, step := range []struct {
		now, lastFetch raft.Millis
		want           string
	}{
		{60_000, -1, ""}, // the leader is new
		{66_000, -1, `level=WARN msg="Voter silent" node=2 silentMillis=6000`},
		{67_000, -1, ""},
		{68_000, 67_900, `level=INFO msg="Voter fetches again" node=2`},
		{72_000, 67_900, ""},
		{73_000, 67_900, `level=WARN msg="Voter silent" node=2 silentMillis=5100`},
	} {
		logged.Reset()
		w.observe(step.now, []raft.ReplicaState{{Key: raft.ReplicaKey{NodeID: 2}, LastFetch: step.lastFetch}})
		if _, got, _ := strings.Cut(strings.TrimSpace(logged.String()), " "); got != step.want {
			t.Errorf("at %d: %q, want %q", step.now, got, step.want)
		}
	}
}
