package health

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// UnlistedVoters judges the voters that DescribeCluster does not list, from a series of descriptions of the quorum.
//
// A new voter registers, and is listed, soon after it has caught up. But a voter is never listed if it lacks the
// client's listener, and a Kafka controller may never repeat a registration that has timed out (KAFKA-20247).
type UnlistedVoters struct {
	// RegistrationTime is how long a voter must stay caught up before its registration is no longer expected.
	RegistrationTime time.Duration

	last          *Quorum
	caughtUpSince map[int32]int64 // by node id, on the clock of the last leader
}

// Add continues the series. It returns the unlisted voters that are no longer expected, and an error for each of the
// other unlisted voters.
func (u *UnlistedVoters) Add(q *Quorum, listed []int32) (overdue []int32, expected error) {
	if u.last == nil || u.last.LeaderEpoch != q.LeaderEpoch {
		u.caughtUpSince = map[int32]int64{}
	}
	u.last = q
	var errs []error
	for _, voter := range sortedVoters(q) {
		if slices.Contains(listed, voter.NodeID) {
			continue
		}
		if err := u.observe(voter); err != nil {
			errs = append(errs, err)
		} else {
			overdue = append(overdue, voter.NodeID)
		}
	}
	return overdue, errors.Join(errs...)
}

// observe notes the state of an unlisted voter. It returns an error while the voter is expected.
func (u *UnlistedVoters) observe(voter Replica) error {
	id := voter.NodeID
	isRecent := func(at int64) bool { return at > 0 && u.last.now()-at < WatchTime.Milliseconds() }
	switch {
	case !isRecent(voter.LastFetch):
		delete(u.caughtUpSince, id)
		return fmt.Errorf("voter %d does not fetch from the leader", id)
	case !isRecent(voter.LastCaughtUp):
		delete(u.caughtUpSince, id)
		return fmt.Errorf("voter %d has not caught up with the leader", id)
	}
	if _, known := u.caughtUpSince[id]; !known {
		u.caughtUpSince[id] = voter.LastCaughtUp
	}
	if voter.LastCaughtUp-u.caughtUpSince[id] < u.RegistrationTime.Milliseconds() {
		return fmt.Errorf("voter %d fetches, but is not listed as a controller yet", id)
	}
	return nil
}
