package raft

import "testing"

// After a restart, the recent log keeps the oldest snapshot for a while. Meanwhile only snapshots that are expired
// themselves, or too large, may be deleted in its place.
func TestRestartKeepsSnapshotsWithinRetention(t *testing.T) {
	const hour = int64(3600 * 1000)
	const now = 1000 * hour
	for _, test := range []struct {
		reason      string
		expired     int // of 40
		logBytes    int64
		soon, later int // the snapshots that are left before and after the minimum retention
	}{
		{"only the oldest is expired", 1, 0, 40, 39},
		{"ten are expired", 10, 0, 32, 30},
		{"the log is too large", 0, 200 << 20, maxRetainedSnapshots, 1},
	} {
		l := inRole(t, "follower")
		l.core.hw = 100
		l.core.log.snapshots = nil
		for i := range 40 {
			s := Snapshot{ID: SnapshotID{Offset(i + 1), 1}, SizeBytes: 10, LastContainedLogTime: now - hour, since: l.now}
			if i < test.expired {
				s.LastContainedLogTime = now - 8*24*hour
			}
			l.core.log.snapshots = append(l.core.log.snapshots, s)
		}
		clean := func() int {
			for range 50 {
				l.step(Clean{WallMillis: now, LogSizeBytes: test.logBytes})
				_, deleted := effect[DeleteSnapshot](l)
				if _, logged := effect[Notice](l); deleted && !logged {
					t.Errorf("%s: a deletion is not logged: %v", test.reason, l.effects)
				}
			}
			return len(l.core.log.snapshots)
		}
		soon := clean()
		l.core.cfg.MinRetentionMillis = 0
		if later := clean(); soon != test.soon || later != test.later {
			t.Errorf("%s: %d and %d snapshots are left, want %d and %d", test.reason, soon, later, test.soon, test.later)
		}
	}
}
