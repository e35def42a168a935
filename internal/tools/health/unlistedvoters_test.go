package health

import (
	"testing"
	"time"
)

func TestUnlistedVoters(t *testing.T) {
	const never = -1
	tests := map[string]struct {
		change    func(second int, q *Quorum, voter *Replica)
		overdueAt int
	}{
		"it stays caught up": {func(int, *Quorum, *Replica) {}, 10},
		"it has never fetched": {func(_ int, _ *Quorum, voter *Replica) {
			voter.LastFetch = unknownNumber
			voter.LastCaughtUp = unknownNumber
		}, never},
		"it stops after 9 s": {func(_ int, _ *Quorum, voter *Replica) {
			voter.LastFetch = min(voter.LastFetch, 109_000)
			voter.LastCaughtUp = voter.LastFetch
		}, never},
		"it falls behind from 2 s to 15 s": {func(second int, _ *Quorum, voter *Replica) {
			if second < 15 {
				voter.LastCaughtUp = min(voter.LastCaughtUp, 102_000)
			}
		}, 25},
		"it catches up after 15 s": {func(second int, _ *Quorum, voter *Replica) {
			if second < 15 {
				voter.LastCaughtUp = unknownNumber
			}
		}, 25},
		"the leader changes after 5 s": {func(second int, q *Quorum, _ *Replica) {
			if second >= 5 {
				q.LeaderEpoch++
			}
		}, 15},
	}
	for name, tt := range tests {
		u := UnlistedVoters{RegistrationTime: 10 * time.Second}
		for second := range 30 {
			now := int64(100+second) * 1000
			q := &Quorum{LeaderID: 1, Voters: []Replica{
				{NodeID: 1, LastFetch: now, LastCaughtUp: now},
				{NodeID: 2, LastFetch: now, LastCaughtUp: now},
			}}
			tt.change(second, q, &q.Voters[1])
			overdue, expected := u.Add(q, []int32{1})
			want := tt.overdueAt != never && second >= tt.overdueAt
			if (len(overdue) == 1) != want || (expected == nil) != want {
				t.Errorf("%s: after %d s: %v, %v, want it overdue: %t", name, second, overdue, expected, want)
			}
		}
	}
}
