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

// Wait waits until every broker, or with Options.Controllers every controller, reports these levels, and returns these
// nodes. It does not wait for fenced brokers, nor for the controllers in gone: they are registered, but are down and
// not voters.
func (f Features) Wait(ctx context.Context, levels []features.Level) (nodes, gone []Node, err error) {
	c := f.cluster
	onlyBehind := false // the last attempt has failed only for nodes that do not report the levels
	err = c.retry(ctx, task{doing: "confirm the levels on every " + c.NodeKind()}, func(ctx context.Context) error {
		n, err := c.discovery.find(ctx)
		if err != nil {
			if !expired(ctx) {
				onlyBehind = false
			}
			return err
		}
		nodes = n.members()
		if len(nodes) == 0 {
			return pendingf("%v knows no nodes", n)
		}
		if c.options.Controllers && !onlyBehind {
			gone = c.Quorum().goneControllers(ctx, nodes)
		}
		nodes = slices.DeleteFunc(nodes, func(m Node) bool {
			return slices.ContainsFunc(gone, func(g Node) bool { return g.ID == m.ID })
		})
		if err := f.checkNodes(ctx, nodes, levels); err != nil {
			onlyBehind = true
			return pendingError{err}
		}
		goneIsOld := onlyBehind && len(gone) > 0
		if goneIsOld {
			onlyBehind = false
			return pendingf("a controller that was down may have started meanwhile")
		}
		if c.options.Controllers {
			onlyBehind = false
			return f.checkMembers(ctx, n)
		}
		return nil
	})
	if err == nil {
		return nodes, gone, nil
	}
	if onlyBehind {
		setFix(err, "start the nodes that do not report the levels, or check their logs; to wait longer, pass --timeout")
	}
	return nil, nil, err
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
