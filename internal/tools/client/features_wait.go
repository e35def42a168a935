package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/features"
	"kstorage/internal/base/parallel"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/tools/health"
)

// WaitResult says which nodes have reported the levels that Wait or Confirm has asked for.
type WaitResult struct {
	Nodes  []Node   // that report the levels
	Gone   []Node   // the controllers that are registered, but are down and not voters
	Unseen []string // warnings about voters that may be missing from Nodes
}

// behindError names the nodes that a wait for levels still expects.
type behindError struct {
	error
	hints string // further lines of advice, or ""
}

func (e behindError) Error() string { return reasons(e.error) }

func (e behindError) Unwrap() error { return e.error }

// Wait waits until every unfenced broker reports these levels. With Options.Controllers, it waits instead for all
// voters, and for the other controllers that are up.
func (f Features) Wait(ctx context.Context, levels []features.Level) (WaitResult, error) {
	c := f.cluster
	w := levelWait{cluster: c, levels: levels}
	// A cluster with a voter that is never listed must also pass with a short timeout.
	w.unlisted.RegistrationTime = min(voterReportTime, c.options.Settings.Timeout/2)
	err := c.retry(ctx, task{doing: "confirm the levels on every " + c.NodeKind()}, w.attempt)
	if err == nil {
		return w.WaitResult, nil
	}
	if behind, isBehind := errors.AsType[behindError](err); isBehind {
		fix := "start the nodes that do not report the levels, or check their logs and advertised.listeners; " +
			fixWaitLonger
		setFix(err, fix+w.hintAtEntries+behind.hints)
	}
	return WaitResult{}, err
}

// Confirm is Wait for levels that the cluster had before the command. A node that runs has those by now, so Confirm
// gives up after voterReportTime.
func (f Features) Confirm(ctx context.Context, levels []features.Level) (WaitResult, error) {
	return f.cluster.limitedTo(voterReportTime).Features().Wait(ctx, levels)
}

// levelWait is one run of Wait.
type levelWait struct {
	WaitResult // by the last attempt
	cluster    *Cluster
	levels     []features.Level
	unlisted   health.UnlistedVoters

	hintAtEntries string // a further line of advice, or ""
}

func (w *levelWait) attempt(ctx context.Context) error {
	c := w.cluster
	n, err := c.discovery.find(ctx)
	if err != nil {
		return err
	}
	if _, listsLeader := n.leader(); c.options.Controllers && !listsLeader {
		n, err = c.discovery.responsible(ctx) // its members include a leader that has not registered
		if err != nil {
			return err
		}
	}
	n = c.discovery.behindProxy(ctx, n)
	if len(n.members()) == 0 {
		return pendingf("%v knows no nodes", n)
	}
	w.WaitResult = WaitResult{Nodes: n.members()}
	if !c.options.Controllers {
		return w.check(ctx, w.Nodes)
	}
	if err := w.checkControllers(ctx); err != nil {
		return err
	}
	return c.Features().checkMembers(ctx, n)
}

// check returns a behindError unless these nodes report the levels.
func (w *levelWait) check(ctx context.Context, nodes []Node) error {
	if err := errors.Join(w.cluster.Features().checkNodes(ctx, nodes, w.levels)...); err != nil {
		return pendingError{behindError{error: err}}
	}
	return nil
}

// checkControllers checks the voters, and then the observers that are up. In this order, an error names an observer
// only if no voter is at fault, and the observer has just been seen to fetch.
func (w *levelWait) checkControllers(ctx context.Context) error {
	q, err := w.cluster.Quorum().askCommitted(ctx)
	switch {
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		w.Unseen = []string{"cannot check that each voter is listed as a controller: " +
			"give the user of this client the DESCRIBE permission on the cluster"}
		return w.check(ctx, w.Nodes)
	case errors.Is(err, wire.ErrUnsupported): // a server without DescribeQuorum has no voters
		return w.check(ctx, w.Nodes)
	case err != nil:
		return err
	}
	voters, observers := splitNodes(w.Nodes, func(n Node) bool {
		_, votes := q.Voter(n.ID)
		return votes
	})
	if err := w.check(ctx, w.routeVoters(q, voters)); err != nil {
		w.cluster.discovery.keepFound()
		return err
	}
	w.Unseen, err = w.checkListed(q, voters)
	if err != nil {
		return err
	}
	watch := health.NewWatch(q)
	isDown := func(n Node) bool { return !watch.IsUp(n.ID) }
	allAreUp := func() bool { return !slices.ContainsFunc(observers, isDown) }
	if err := w.cluster.Quorum().watch(ctx, watch, allAreUp); err != nil {
		return err
	}
	gone, up := splitNodes(observers, isDown)
	w.Gone = gone
	w.Nodes = slices.DeleteFunc(w.Nodes, func(n Node) bool {
		return slices.ContainsFunc(gone, func(g Node) bool { return g.ID == n.ID })
	})
	for i, n := range up { // not among those that are gone, whose addresses may have been taken over
		up[i] = n.routeAmong(w.Nodes, nil, nil)
	}
	return w.checkObservers(ctx, up)
}

// checkObservers is check for observers that fetch. If the port of one is closed, the fetches may be a broker's.
func (w *levelWait) checkObservers(ctx context.Context, observers []Node) error {
	errs := w.cluster.Features().checkNodes(ctx, observers, w.levels)
	behind := behindError{error: errors.Join(errs...)}
	if behind.error == nil {
		return nil
	}
	for i, n := range observers {
		if errors.Is(errs[i], syscall.ECONNREFUSED) {
			behind.hints += "\n" + health.UnregisterFormerController(w.cluster.options.Connection, n.ID) +
				"\nif the leader cannot do that, wait for the brokers instead: pass --bootstrap-server"
		}
	}
	return pendingError{behind}
}

// routeVoters returns the voters at the addresses at which to ask them.
func (w *levelWait) routeVoters(q *health.Quorum, voters []Node) (routed []Node) {
	_, entries := q.Entries()
	bootstrap := w.cluster.options.Bootstrap
	allEntries := slices.Sorted(maps.Values(entries))
	w.hintAtEntries = ""
	for _, n := range voters {
		chosen := n.routeAmong(voters, entries, bootstrap)
		routed = append(routed, chosen)
		entryWouldHelp := chosen.member.MustShowID && !n.routeAmong(voters, entries, allEntries).member.MustShowID
		if entryWouldHelp {
			w.hintAtEntries = "\nthe advertised addresses do not tell the voters apart, so pass the addresses in " +
				"controller.quorum.voters: --bootstrap-controller " + strings.Join(allEntries, ",")
		}
	}
	return routed
}

// splitNodes returns the nodes that match, and the others.
func splitNodes(nodes []Node, matches func(Node) bool) (matching, others []Node) {
	for _, n := range nodes {
		if matches(n) {
			matching = append(matching, n)
		} else {
			others = append(others, n)
		}
	}
	return matching, others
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

// checkNodes returns, for each node, an error unless it reports all levels.
func (f Features) checkNodes(ctx context.Context, nodes []Node, levels []features.Level) []error {
	return parallel.Map(nodes, func(n Node) error { return f.checkNode(ctx, n, levels) })
}

func (f Features) checkNode(ctx context.Context, n Node, levels []features.Level) error {
	n, err := f.cluster.discovery.locate(ctx, n)
	if err != nil {
		return err
	}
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
