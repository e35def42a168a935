package health

import "time"

// maxGap is the most that the time between two descriptions adds to a watch. However long that time is, it shows at
// most one fetch of a node, and it takes provingFetches to count as up.
const maxGap = time.Second

// WatchTimer says when a Watch has lasted WatchTime, so that a node which is not up by then is down. A late response
// does not use up that time, because it says nothing about the other nodes.
type WatchTimer struct {
	last    time.Time
	counted time.Duration
}

// StartWatchTimer returns the timer of a watch that begins now.
func StartWatchTimer(now time.Time) *WatchTimer { return &WatchTimer{last: now} }

// Described counts a description that has arrived now.
func (t *WatchTimer) Described(now time.Time) {
	t.counted += min(now.Sub(t.last), maxGap)
	t.last = now
}

// Expired reports whether the watch has lasted long enough.
func (t *WatchTimer) Expired() bool { return t.counted >= WatchTime }
