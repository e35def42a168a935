package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"kstorage/features"
	"kstorage/internal/tools/health"
)

// Reported is the result of a wait for levels.
type Reported struct {
	Nodes  []Node   // that report the levels
	Gone   []Node   // the controllers that are registered, but are down and not voters
	Unseen []string // warnings about voters that may be missing from Nodes
}

// Wait waits until every unfenced broker reports these levels. With Options.Controllers, it waits instead for all
// voters, and for the other controllers that are up.
func (f Features) Wait(ctx context.Context, levels []features.Level) (Reported, error) {
	c := f.cluster
	w := levelWait{cluster: c, levels: levels, listing: newListingCheck(c)}
	err := c.retry(ctx, task{doing: "confirm the levels on every " + c.NodeKind()}, w.attempt)
	if err == nil {
		return w.Reported, nil
	}
	if w.onlyBehind {
		setFix(err, "start the nodes that do not report the levels, or check their logs; to wait longer, pass --timeout")
	}
	return Reported{}, err
}

// levelWait is one run of Wait.
type levelWait struct {
	Reported   // by the last attempt
	cluster    *Cluster
	levels     []features.Level
	listing    *listingCheck
	onlyBehind bool // the last attempt has failed only for nodes that do not report the levels
}

func (w *levelWait) attempt(ctx context.Context) error {
	c := w.cluster
	n, err := c.discovery.find(ctx)
	if err != nil {
		return w.noteFailure(ctx, err)
	}
	if len(n.members()) == 0 {
		return pendingf("%v knows no nodes", n)
	}
	if c.options.Controllers && !w.onlyBehind {
		w.Gone = c.Quorum().goneControllers(ctx, n.members())
	}
	w.Nodes = slices.DeleteFunc(n.members(), func(m Node) bool {
		return slices.ContainsFunc(w.Gone, func(g Node) bool { return g.ID == m.ID })
	})
	if err := c.Features().checkNodes(ctx, w.Nodes, w.levels); err != nil {
		w.onlyBehind = true
		return pendingError{err}
	}
	if !c.options.Controllers {
		return nil
	}
	w.Unseen, err = w.listing.check(ctx, n)
	if err != nil {
		return w.noteFailure(ctx, err)
	}
	goneIsOld := w.onlyBehind && len(w.Gone) > 0
	w.onlyBehind = false
	if goneIsOld {
		return pendingf("a controller that was down may have started meanwhile")
	}
	return c.Features().checkMembers(ctx, n)
}

// noteFailure updates onlyBehind, unless the timeout has cut the attempt short. It returns err.
func (w *levelWait) noteFailure(ctx context.Context, err error) error {
	if !expired(ctx) {
		w.onlyBehind = errors.As(err, new(unlistedError))
	}
	return err
}

// checkMembers returns an error if the cluster now lists a node that n did not. n may have been behind, and have lacked
// the registration of a new voter. A node that reports the new levels has all earlier registrations.
func (f Features) checkMembers(ctx context.Context, n Node) error {
	now, err := f.cluster.discovery.find(ctx)
	if err != nil {
		return err
	}
	for _, m := range now.members() {
		if !slices.ContainsFunc(n.members(), func(known Node) bool { return known.ID == m.ID }) {
			return pendingf("%v has only just registered", m)
		}
	}
	return nil
}

// checkNodes returns an error for each node that does not report all levels. It asks all at once, so that a node that
// hangs does not use up the time of the others.
func (f Features) checkNodes(ctx context.Context, nodes []Node, levels []features.Level) error {
	errs := make([]error, len(nodes))
	var requests sync.WaitGroup
	for i, n := range nodes {
		requests.Go(func() { errs[i] = f.checkNode(ctx, n, levels) })
	}
	requests.Wait()
	return errors.Join(errs...)
}

func (f Features) checkNode(ctx context.Context, n Node, levels []features.Level) error {
	d, err := f.askNode(ctx, n)
	if err != nil {
		return err
	}
	for _, l := range levels {
		if has := d.Finalized(l.Name); has != l {
			return fmt.Errorf("%v reports %v", n, has)
		}
	}
	return nil
}

// goneControllers returns the registered controllers that are down and not voters. Without a leader, it returns none.
func (q Quorum) goneControllers(ctx context.Context, controllers []Node) []Node {
	ctx, cancel := context.WithTimeout(ctx, q.cluster.Remaining()/2)
	defer cancel()
	first, err := q.askCommitted(ctx)
	if err != nil {
		return nil
	}
	w := health.NewWatch(first)
	gone := func() []Node {
		return slices.DeleteFunc(slices.Clone(controllers), func(n Node) bool {
			_, votes := w.Last.Voter(n.ID)
			return votes || w.IsUp(n.ID)
		})
	}
	if err := q.watch(ctx, w, func() bool { return len(gone()) == 0 }); err != nil {
		return nil
	}
	return gone()
}
