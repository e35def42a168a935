package client

import (
	"context"
	"errors"
	"fmt"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/internal/base/problem"
	"kstorage/internal/tools/health"
)

// finding returns a problem of package health, which may be nil, as the error of an attempt. The task names it.
func finding(p *problem.Problem) error {
	if p == nil {
		return nil
	}
	return p
}

// check judges the voter set that propose makes of the current one.
func (v Voters) check(
	ctx context.Context, t task, propose func(*health.Quorum) ([]health.Replica, *problem.Problem),
) error {
	quorum := v.cluster.Quorum()
	return v.cluster.retry(ctx, t, func(ctx context.Context) error {
		first, err := quorum.askLeader(ctx)
		if err != nil {
			return err
		}
		voters, p := propose(first)
		if p != nil {
			return finding(p)
		}
		w := health.NewWatch(first)
		if err := quorum.watch(ctx, w, func() bool { return w.HasMajority(voters) }); err != nil {
			return err
		}
		return finding(w.CheckMajority(voters))
	})
}

// CheckRemoval returns why a controller cannot or must not be removed: a finding of package health, or the error that
// prevented the check. With lookUp, it takes the directory id of the voter instead, and returns it.
func (v Voters) CheckRemoval(ctx context.Context, id int32, directoryID uuid.UUID, lookUp bool) (uuid.UUID, error) {
	found := directoryID
	err := v.check(ctx, removeTask(id), func(q *health.Quorum) ([]health.Replica, *problem.Problem) {
		if lookUp {
			voter, _ := q.Voter(id)
			found = voter.DirectoryID
		}
		voters, p := q.Without(id, found)
		if p != nil && lookUp && found == uuid.Nil { // no request can be sent for the leader to refuse
			code := kerr.VoterNotFound
			if !q.Dynamic() {
				code = kerr.UnsupportedVersion
			}
			p.Err = errors.Join(p.Err, code)
			p.Fix = v.fixes()[code]
		}
		return voters, p
	})
	return found, err
}

// CheckAddition is CheckRemoval for a new voter.
func (v Voters) CheckAddition(ctx context.Context, c Controller) error {
	return v.check(ctx, addTask(c.NodeID), func(q *health.Quorum) ([]health.Replica, *problem.Problem) {
		return q.With(c.NodeID, c.DirectoryID)
	})
}

// CheckReplacement returns the voter with the node id of c, if there is one. That may be c itself. If it is another, it
// waits until c has caught up, and returns an error if c must not replace that voter.
func (v Voters) CheckReplacement(ctx context.Context, c Controller) (old *health.Replica, err error) {
	t := task{doing: fmt.Sprintf("replace controller %d", c.NodeID)}
	err = v.cluster.retry(ctx, t, func(ctx context.Context) error {
		q, err := v.cluster.Quorum().askCommitted(ctx)
		if err != nil {
			return err
		}
		if c.ClusterID != q.ClusterID {
			return otherCluster(c, q)
		}
		voter, votes := q.Voter(c.NodeID)
		if !votes {
			old = nil
			return nil
		}
		old = &voter
		if voter.DirectoryID == c.DirectoryID {
			return nil
		}
		return v.checkReplaceable(ctx, q, voter, c)
	})
	if errors.Is(err, health.ErrTooEarly) {
		setFix(err, "nothing was changed; start the controller, or check its log; to wait longer, pass --timeout")
	}
	return old, err
}

// checkReplaceable watches the old voter, which must not be up, and judges its replacement by c.
func (v Voters) checkReplaceable(ctx context.Context, q *health.Quorum, old health.Replica, c Controller) error {
	w := health.NewWatch(q)
	oldIsUp := func() bool { return len(w.Silent([]health.Replica{old})) == 0 }
	if err := v.cluster.Quorum().watch(ctx, w, oldIsUp); err != nil {
		return err
	}
	if current, _ := w.Last.Voter(c.NodeID); current.DirectoryID != old.DirectoryID {
		return pendingf("the voter set has changed")
	}
	return finding(w.CheckReplacement(old, c.DirectoryID))
}

const fixNoClusterID = "the controller has not learned its cluster id yet, and cannot become a voter before that: " +
	"check its log"

func otherCluster(c Controller, q *health.Quorum) *problem.Problem {
	if c.ClusterID == "" {
		return &problem.Problem{Where: "its directory has no cluster id", Fix: fixNoClusterID}
	}
	return &problem.Problem{
		Where: fmt.Sprintf("its directory has the cluster id %s, the quorum has %s", c.ClusterID, q.ClusterID),
		Fix:   fixOtherCluster,
		Err:   kerr.InconsistentClusterID,
	}
}
