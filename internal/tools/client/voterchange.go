package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"

	"kstorage/internal/base/problem"
	"kstorage/internal/tools/health"
)

// VoterChange has what an Addition and a Removal have in common.
type VoterChange struct {
	// DryRun only checks the change. A refusal is then a warning, because the dry run of Kafka's tool never fails.
	DryRun bool
	// HasTimeout is set if the user has chosen the timeout, which then also applies to a dry run.
	HasTimeout bool
	Warn       func(string)
}

// dryRunTimeout bounds the check of a dry run by default. It is short, because Kafka's dry run needs no cluster.
const dryRunTimeout = 10 * time.Second

// warnOfCheck runs the check of a dry run, and reports each of its errors as a warning.
func (v VoterChange) warnOfCheck(ctx context.Context, c *Cluster, check func(context.Context) error) {
	c.options.WaitsAsKafka = false // Kafka's dry run waits for nothing
	if !v.HasTimeout {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, dryRunTimeout)
		defer cancel()
	}
	err := check(ctx)
	if errors.Is(err, context.DeadlineExceeded) {
		v.Warn("the change was not checked: no leader has responded in time")
		return
	}
	for _, e := range problem.All(err) {
		v.Warn(e.Error())
	}
}

// Addition is what quorum add-controller is asked to do.
type Addition struct {
	VoterChange
	Controller Controller
	Replace    bool // take the place of the voter that has the same node id
}

// Run makes the controller a voter. With Replace, it returns the voter that had the node id, if there was one. That may
// be the controller itself.
func (a Addition) Run(ctx context.Context, c *Cluster) (old *health.Replica, err error) {
	if a.DryRun {
		a.warnOfCheck(ctx, c, func(ctx context.Context) (err error) {
			old, err = a.check(ctx, c)
			return err
		})
		return old, nil
	}
	if !a.Replace {
		return nil, c.Voters().Add(ctx, a.Controller)
	}
	old, err = c.Voters().CheckReplacement(ctx, a.Controller)
	if err != nil {
		return nil, err
	}
	return old, c.Voters().Replace(ctx, a.Controller, old)
}

// check is Run without the change.
func (a Addition) check(ctx context.Context, c *Cluster) (old *health.Replica, err error) {
	if a.Replace {
		old, err = c.Voters().CheckReplacement(ctx, a.Controller)
		if err != nil || old != nil {
			return old, err
		}
	}
	return nil, c.Voters().CheckAddition(ctx, a.Controller)
}

// Removal is what quorum remove-controller is asked to do.
type Removal struct {
	VoterChange
	NodeID      int32
	DirectoryID *uuid.UUID // nil if the user has left it out
	Unregister  bool       // also delete the controller's registration
}

// Removed is the result of a Removal.
type Removed struct {
	DirectoryID uuid.UUID // the given one, or that of the voter
	FormerVoter bool      // the controller had left the voter set before, so it only had to be unregistered
}

// ErrNeedsDirectoryID refuses to remove a voter that was only meant to be unregistered.
var ErrNeedsDirectoryID = errors.New("with --unregister, a voter needs --controller-directory-id")

// Run takes the controller out of the voter set, and then unregisters it if asked to. The result is nil if the first
// step fails. An error beside a result is that of the second step.
func (r Removal) Run(ctx context.Context, c *Cluster) (*Removed, error) {
	if r.DryRun {
		var removed Removed
		r.warnOfCheck(ctx, c, func(ctx context.Context) (err error) {
			removed, err = r.check(ctx, c)
			return err
		})
		return &removed, nil
	}
	removed, err := r.check(ctx, c)
	// Scripts expect the leader's error, as from Kafka's tool. So the leader gets a request that it will refuse too.
	leaderRefuses := errors.Is(err, health.ErrInvalidChange) || errors.Is(err, health.ErrNotVoter)
	wantsLeadersError := leaderRefuses && !r.looksUpDirectory()
	if err != nil && !wantsLeadersError {
		return nil, err
	}
	if !removed.FormerVoter {
		if err := c.Voters().Remove(ctx, r.NodeID, removed.DirectoryID); err != nil {
			return nil, err
		}
	}
	if r.Unregister {
		return &removed, c.Registrations().UnregisterController(ctx, r.NodeID)
	}
	return &removed, nil
}

// looksUpDirectory reports whether the directory id comes from the voter set. Scripts rely on it that --unregister
// without a directory id never removes a voter.
func (r Removal) looksUpDirectory() bool { return r.DirectoryID == nil && !r.Unregister }

// check returns what would be removed, and why that is refused.
func (r Removal) check(ctx context.Context, c *Cluster) (removed Removed, err error) {
	given := uuid.Nil
	if r.DirectoryID != nil {
		given = *r.DirectoryID
	}
	removed.DirectoryID, err = c.Voters().CheckRemoval(ctx, r.NodeID, given, r.looksUpDirectory())
	switch {
	case r.Unregister && errors.Is(err, health.ErrNotVoter):
		r.Warn(fmt.Sprintf("controller %d is not a voter, so only its registration is affected", r.NodeID))
		removed.FormerVoter = true
		return removed, nil
	case r.Unregister && given == uuid.Nil && errors.Is(err, health.ErrInvalidChange):
		// The result does not wrap err, because Run would then send the request.
		return removed, fmt.Errorf("%v; %w", err, ErrNeedsDirectoryID)
	}
	return removed, err
}
