package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/errorcode"
	"kstorage/internal/health"
	"kstorage/internal/problem"
	"kstorage/internal/raft"
	"kstorage/internal/raftrpc"
)

// finding completes a problem of package health, which may be nil. The result is *retriable for ErrTooEarly.
func (c *Cluster) finding(p *problem.Problem) error {
	if p == nil {
		return nil
	}
	p.What = "cannot " + c.doing
	if errors.Is(p, health.ErrTooEarly) {
		return &retriable{err: p}
	}
	return p
}

// checkVoters checks the voter set that change makes of the current one.
func (c *Cluster) checkVoters(
	ctx context.Context, doing string, change func(*health.Quorum) ([]health.Replica, *problem.Problem),
) error {
	return c.retry(ctx, doing, func(ctx context.Context) error {
		first, err := c.askLeader(ctx)
		if err != nil {
			return err
		}
		voters, p := change(first)
		if p != nil {
			return c.finding(p)
		}
		w := health.NewWatch(first)
		if err := c.watch(ctx, w, func() bool { return w.HasMajority(voters) }); err != nil {
			return err
		}
		return c.finding(w.CheckMajority(voters))
	})
}

// CheckRemoval returns why a controller cannot or must not be removed: a finding of package health, or the error that
// prevented the check. With lookUp, it takes the directory id of the voter instead, and returns it.
func (c *Cluster) CheckRemoval(ctx context.Context, id int32, directoryID uuid.UUID, lookUp bool) (uuid.UUID, error) {
	found := directoryID
	doing := fmt.Sprintf("remove controller %d", id)
	err := c.checkVoters(ctx, doing, func(q *health.Quorum) ([]health.Replica, *problem.Problem) {
		if voter, _ := q.Voter(id); lookUp {
			found = voter.DirectoryID
		}
		voters, p := q.Without(id, found)
		if p != nil && lookUp && found == uuid.Nil { // no request can be sent for the leader to refuse
			code := kerr.VoterNotFound
			if !q.Dynamic() {
				code = kerr.UnsupportedVersion
			}
			p.Err = errors.Join(p.Err, code)
			p.Fix = voterFixes[code]
		}
		return voters, p
	})
	return found, err
}

// CheckAddition is CheckRemoval for a new voter.
func (c *Cluster) CheckAddition(ctx context.Context, v Controller) error {
	with := func(q *health.Quorum) ([]health.Replica, *problem.Problem) { return q.With(v.NodeID, v.DirectoryID) }
	return c.checkVoters(ctx, fmt.Sprintf("add controller %d", v.NodeID), with)
}

// CheckReplacement returns the voter with the node id of v, if there is one. That may be v itself. If it is another, it
// waits until v has caught up, and returns an error if v must not replace that voter.
func (c *Cluster) CheckReplacement(ctx context.Context, v Controller) (old *health.Replica, err error) {
	err = c.retry(ctx, fmt.Sprintf("replace controller %d", v.NodeID), func(ctx context.Context) error {
		q, err := c.askCommitted(ctx)
		if err != nil {
			return err
		}
		if v.ClusterID != q.ClusterID {
			return c.finding(otherCluster(v, q))
		}
		voter, votes := q.Voter(v.NodeID)
		old = nil
		if votes {
			old = &voter
		}
		if !votes || voter.DirectoryID == v.DirectoryID {
			return nil
		}
		w := health.NewWatch(q)
		if err := c.watch(ctx, w, func() bool { return len(w.Silent([]health.Replica{voter})) == 0 }); err != nil {
			return err
		}
		if now, _ := w.Last.Voter(v.NodeID); now.DirectoryID != voter.DirectoryID {
			return retriablef("the voter set has changed")
		}
		return c.finding(w.CheckReplacement(voter, v.DirectoryID))
	})
	if errors.Is(err, health.ErrTooEarly) {
		setFix(err, "nothing was changed; start the controller, or check its log; to wait longer, pass --timeout")
	}
	return old, err
}

const fixNoClusterID = "the controller has not learned its cluster id yet, and cannot become a voter before that: " +
	"check its log"

func otherCluster(v Controller, q *health.Quorum) *problem.Problem {
	if v.ClusterID == "" {
		return &problem.Problem{Where: "its directory has no cluster id", Fix: fixNoClusterID}
	}
	return &problem.Problem{
		Where: fmt.Sprintf("its directory has the cluster id %s, the quorum has %s", v.ClusterID, q.ClusterID),
		Fix:   voterFixes[kerr.InconsistentClusterID], Err: kerr.InconsistentClusterID,
	}
}

// Replace makes v a voter instead of old, which is from CheckReplacement. It can be repeated after a failure, and a
// controller with auto-join may do either step first.
func (c *Cluster) Replace(ctx context.Context, v Controller, old *health.Replica) error {
	if old != nil && old.DirectoryID != v.DirectoryID {
		err := c.removeVoter(ctx, old.NodeID, old.DirectoryID)
		if err != nil && !c.committed(ctx, func(q *health.Quorum) bool { return !votes(q, old.NodeID, old.DirectoryID) }) {
			return err
		}
	}
	joined := func(q *health.Quorum) bool { return votes(q, v.NodeID, v.DirectoryID) }
	var err error // of the last addition; unlike a timeout of retry, it says whether the change may have been made
	c.retry(ctx, fmt.Sprintf("add controller %d", v.NodeID), func(ctx context.Context) error {
		if c.committed(ctx, joined) {
			err = nil
			return nil
		}
		err = c.addVoter(ctx, v)
		if err != nil && c.committed(ctx, joined) {
			err = nil
		}
		// The leader responds with REQUEST_TIMED_OUT while another change is pending, or the controller is a little behind.
		if errors.Is(err, kerr.RequestTimedOut) && c.Remaining() >= 2*slowAfter {
			return &retriable{err: err}
		}
		return nil
	})
	return err
}

func votes(q *health.Quorum, id int32, directoryID uuid.UUID) bool {
	voter, ok := q.Voter(id)
	return ok && voter.DirectoryID == directoryID
}

// Add makes a controller that already follows the quorum a voter (KIP-853).
func (c *Cluster) Add(ctx context.Context, v Controller) error {
	return c.changeVoters(ctx, fmt.Sprintf("add controller %d", v.NodeID), func() error { return c.addVoter(ctx, v) },
		func(q *health.Quorum) bool { return votes(q, v.NodeID, v.DirectoryID) })
}

// Remove makes a voter an observer (KIP-853).
func (c *Cluster) Remove(ctx context.Context, id int32, directoryID uuid.UUID) error {
	return c.changeVoters(ctx, fmt.Sprintf("remove controller %d", id),
		func() error { return c.removeVoter(ctx, id, directoryID) },
		func(q *health.Quorum) bool { return !votes(q, id, directoryID) })
}

// changeVoters calls send, and judges an error by the voter set. A leader that resigns responds with NOT_LEADER
// although its successor may commit the change. This client or a forwarding broker then repeats the request, and the
// successor refuses it as a duplicate.
func (c *Cluster) changeVoters(
	ctx context.Context, doing string, send func() error, made func(*health.Quorum) bool,
) error {
	var before *health.Quorum
	err := c.retry(ctx, doing, func(ctx context.Context) (err error) {
		before, err = c.askLeader(ctx)
		return err
	})
	if err != nil {
		return err
	}
	err = send()
	if err != nil && !made(before) && c.committed(ctx, made) {
		return nil
	}
	return err
}

// committed reports whether the voter set has a property, and is committed. A leader also shows an uncommitted one.
func (c *Cluster) committed(ctx context.Context, has func(*health.Quorum) bool) (ok bool) {
	var first *health.Quorum
	c.retry(ctx, "confirm the voters", func(ctx context.Context) error {
		q, err := c.askCommitted(ctx)
		if err != nil || !has(q) {
			return err
		}
		if first == nil || first.LeaderEpoch != q.LeaderEpoch {
			first = q
		}
		uncommitted := func(r health.Replica) bool { return r.LogEndOffset > q.HighWatermark }
		ok = !slices.ContainsFunc(slices.Collect(first.Replicas()), uncommitted)
		if !ok {
			return retriablef("the voter set is not committed yet")
		}
		return nil
	})
	return ok
}

func (c *Cluster) addVoter(ctx context.Context, v Controller) error {
	q, _ := raftrpc.EncodeRequest(&raft.AddVoterRequest{ // every version can express it, and the client picks one
		ClusterID:     errorcode.NullIfEmpty(v.ClusterID), // Unlike Kafka: a directory of another cluster is refused
		TimeoutMillis: raft.Millis(c.options.Settings.RequestTimeout.Milliseconds()),
		Voter:         v.Voter().Key, Endpoints: v.Endpoints, AckWhenCommitted: true,
	}, 0)
	err := c.change(ctx, fmt.Sprintf("add controller %d", v.NodeID), q, voterFixes)
	if errors.Is(err, kerr.InvalidRequest) && v.ClusterID == "" {
		setFix(err, fixNoClusterID)
	}
	return err
}

func (c *Cluster) removeVoter(ctx context.Context, id int32, directoryID uuid.UUID) error {
	q := kmsg.NewPtrRemoveRaftVoterRequest()
	q.VoterID = id
	q.VoterDirectoryID = directoryID
	return c.change(ctx, fmt.Sprintf("remove controller %d", id), q, voterFixes)
}

// change sends a change. It repeats it for a new leader, but not if the response was lost.
func (c *Cluster) change(ctx context.Context, doing string, q kmsg.Request, fixes map[*kerr.Error]string) error {
	uncertain := false // a request may have taken effect
	err := c.retry(ctx, doing, func(ctx context.Context) error {
		n, err := c.responsible(ctx)
		if err != nil {
			return err
		}
		response, err := c.ask(ctx, n, q, false)
		if err != nil {
			uncertain = uncertain || !classify(err).unsent
			return err
		}
		err = refusalOf(response)
		if err == nil || (uncertain && notRegistered(err)) {
			return nil
		}
		failed := c.explain(n, err)
		if errors.Is(err, kerr.NotController) || errors.Is(err, kerr.NotLeaderForPartition) {
			uncertain = true
			return &retriable{err: failed}
		}
		code, _ := errors.AsType[*kerr.Error](err)
		failed.Fix = cmp.Or(fixes[code], failed.Fix)
		uncertain = uncertain || code == kerr.RequestTimedOut
		return failed
	})
	if uncertain && fixes == nil {
		return maybeDone(err, "check the registered nodes with kfeatures plan")
	} else if uncertain {
		return maybeDone(err, "check the voters with describe --status")
	}
	return err
}

// voterFixes says what to do if the cluster refuses a change.
var voterFixes = map[*kerr.Error]string{
	kerr.RequestTimedOut: "check that the controller is running and follows the leader " +
		"(describe --replication), then run the command again",
	kerr.UnsupportedVersion: "this quorum has static voters, set by controller.quorum.voters\n" +
		"to make them dynamic, run kfeatures upgrade --feature kraft.version=1",
	kerr.InconsistentClusterID: "the controller's directory belongs to a different cluster " +
		"than the bootstrap addresses",
	kerr.DuplicateVoter: "describe --status shows the voters\n" +
		"if the disk of the controller was replaced, pass --replace",
	kerr.VoterNotFound: "describe --status shows the voters and their directory ids; the last voter cannot be removed",
}
