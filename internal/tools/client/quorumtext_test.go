package client

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/tools/health"
)

func TestReplicationText(t *testing.T) {
	now := time.UnixMilli(5000)
	directory := uuid.UUID{15: 1}
	q := health.Quorum{LeaderID: 2,
		Voters: []health.Replica{{NodeID: 10, LogEndOffset: 3, LastFetch: -1, LastCaughtUp: -1},
			{NodeID: 2, DirectoryID: directory, LogEndOffset: 7, LastFetch: 5001, LastCaughtUp: 4000}},
		// The disk of the leader was replaced.
		Observers: []health.Replica{{NodeID: 2, LogEndOffset: 0, LastFetch: 0, LastCaughtUp: -1}},
	}
	// The leader's clock is a millisecond ahead.
	want := "NodeId|DirectoryId           |LogEndOffset|Lag|LastFetchTimestamp|LastCaughtUpTimestamp|Status  |\n" +
		"2     |AAAAAAAAAAAAAAAAAAAAAQ|7           |0  |0 ms ago          |1000 ms ago          |Leader  |\n" +
		"10    |AAAAAAAAAAAAAAAAAAAAAA|3           |4  |-1                |-1                   |Follower|\n" +
		"2     |AAAAAAAAAAAAAAAAAAAAAA|0           |7  |5000 ms ago       |-1                   |Observer|\n"
	if got := strings.ReplaceAll(ReplicationText(&q, true, now), "\t", "|"); got != want {
		t.Errorf("got\n%s\nexpected\n%s", got, want)
	}
}

func TestEndpointTexts(t *testing.T) {
	got := EndpointTexts([]raft.Endpoint{{Listener: "A", Host: "c1", Port: 9093}, {Listener: "B", Host: "::1", Port: 93}})
	if !slices.Equal(got, []string{"A://c1:9093", "B://[::1]:93"}) {
		t.Error(got)
	}
}
