package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"kstorage/internal/kafkaid"
	"kstorage/internal/problem"
)

const (
	// liveTimeout is how long a check waits for voters to fetch. An idle follower fetches twice a second.
	liveTimeout  = 3 * time.Second
	livePollTime = 100 * time.Millisecond
)

// Findings of CheckRemoval and CheckAddition.
var (
	ErrNotVoter      = errors.New("not a voter")      // no voter has the node id
	ErrInvalidChange = errors.New("invalid change")   // the leader would refuse it for another reason
	ErrNoMajority    = errors.New("no live majority") // the change would stop the quorum
)

// CheckRemoval returns why a controller cannot or must not be removed: one of the findings, or the error that prevented
// the check. A Kafka leader would remove a voter even if that leaves no live majority. The directory id may be zero.
func (c *Cluster) CheckRemoval(ctx context.Context, id int32, directoryID uuid.UUID) error {
	return c.checkVoters(ctx, fmt.Sprintf("remove controller %d", id), func(voters []Replica) ([]Replica, error) {
		switch i := slices.IndexFunc(voters, func(v Replica) bool { return v.NodeID == id }); {
		case i < 0:
			return nil, c.finding(ErrNotVoter, "it is not a voter; the voters are %v", nodeIDs(voters))
		case voters[i].DirectoryID != directoryID || directoryID == uuid.Nil:
			return nil, c.finding(ErrInvalidChange, "it is a voter %s", voters[i].directoryText())
		case len(voters) == 1:
			return nil, c.finding(ErrInvalidChange, "it is the only voter")
		default:
			return slices.Concat(voters[:i], voters[i+1:]), nil
		}
	})
}

// CheckAddition is CheckRemoval for a new voter.
func (c *Cluster) CheckAddition(ctx context.Context, v Controller) error {
	return c.checkVoters(ctx, fmt.Sprintf("add controller %d", v.NodeID), func(voters []Replica) ([]Replica, error) {
		for _, old := range voters {
			if old.NodeID == v.NodeID || old.DirectoryID == uuid.Nil {
				return nil, c.finding(ErrInvalidChange, "node %d is a voter %s", old.NodeID, old.directoryText())
			}
		}
		return append(slices.Clone(voters), Replica{NodeID: v.NodeID, DirectoryID: v.DirectoryID}), nil
	})
}

func (r Replica) directoryText() string {
	if r.DirectoryID == uuid.Nil {
		return "of a static quorum (controller.quorum.voters)"
	}
	return "with directory id " + kafkaid.String(r.DirectoryID)
}

func (c *Cluster) finding(kind error, format string, args ...any) *problem.Problem {
	return &problem.Problem{What: "cannot " + c.doing, Where: fmt.Sprintf(format, args...), Err: kind}
}

// checkVoters checks the voter set that change makes of the current one.
func (c *Cluster) checkVoters(ctx context.Context, doing string, change func([]Replica) ([]Replica, error)) error {
	return c.retry(ctx, doing, func(ctx context.Context) error {
		first, err := c.askLeader(ctx)
		if err != nil {
			return err
		}
		voters, err := change(first.Voters)
		if err != nil {
			return err
		}
		return c.awaitMajority(ctx, first, voters)
	})
}

// awaitMajority waits until a majority of voters has fetched twice since the leader sent first. Once is not enough: a
// Kafka leader counts a waiting Fetch again when it responds, even if the voter has died meanwhile.
func (c *Cluster) awaitMajority(ctx context.Context, first *Quorum, voters []Replica) (err error) {
	leader, _ := first.Leader() // its LastFetch is the time of the response, by its own clock
	fetchedOnce := false
	for q, start := first, time.Now(); q.LeaderEpoch == first.LeaderEpoch; {
		silent := slices.DeleteFunc(slices.Clone(voters), func(v Replica) bool {
			return v.NodeID == q.LeaderID || q.lastFetch(v) > leader.LastFetch
		})
		if 2*len(silent) < len(voters) {
			if fetchedOnce {
				return nil
			}
			leader, _ = q.Leader()
			fetchedOnce, start = true, time.Now()
			continue
		}
		if time.Since(start) >= liveTimeout || !sleep(ctx, livePollTime) {
			p := c.finding(ErrNoMajority, "the voters %v would have no live majority: no fetch from %v in %v",
				nodeIDs(voters), nodeIDs(silent), time.Since(start).Round(livePollTime))
			p.Fix = "nothing was changed; start the controllers that do not fetch, or remove those voters first"
			return p
		}
		if q, err = c.askLeader(ctx); err != nil {
			return err
		}
	}
	return &notReady{err: errors.New("the leader has changed")}
}

// lastFetch returns the LastFetch of a voter or observer, -1 if the leader does not know it.
func (q *Quorum) lastFetch(of Replica) int64 {
	for _, r := range slices.Concat(q.Voters, q.Observers) {
		if r.NodeID == of.NodeID && r.DirectoryID == of.DirectoryID {
			return r.LastFetch
		}
	}
	return -1
}

func nodeIDs(replicas []Replica) (ids []int32) {
	for _, r := range replicas {
		ids = append(ids, r.NodeID)
	}
	slices.Sort(ids)
	return ids
}
