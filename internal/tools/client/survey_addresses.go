package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"

	"kstorage/internal/base/evidence"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// AskAddresses returns what each bootstrap address reports before an update, for health.Split. It first waits until one
// of them responds, so that it also sees clusters that start, and does not send a wrong password to every node.
func (f Features) AskAddresses(ctx context.Context) ([]health.Address, error) {
	c := f.cluster
	err := c.retry(ctx, updateTask, func(ctx context.Context) error {
		_, err := c.discovery.find(ctx)
		return err
	})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, min(health.WatchTime, c.Remaining()/4))
	defer cancel()
	var all []health.Address
	for _, r := range askAddresses(ctx, c)() {
		all = append(all, r.Address)
	}
	return all, nil
}

// addressReport is what one server behind a bootstrap address has reported.
type addressReport struct {
	health.Address
	bootstrap string // leads to the server, and perhaps to others
	err       error  // of the last request, or nil if the server has described the quorum

	namedLeader int32 // the active controller that it lists, or unknownID
	hidesLeader bool  // it lists no leader, and the user may not ask whether it follows an unregistered one
}

func newAddressReport(bootstrap, target string) addressReport {
	return addressReport{bootstrap: bootstrap, namedLeader: unknownID, Address: health.Address{
		Address:   target,
		ClusterID: evidence.Missing[string]("the address %s does not respond, or reports no cluster id", target),
		Quorum:    evidence.Missing[*health.Quorum]("the node at %s reaches no leader", target),
	}}
}

// gap returns what the server should have reported and has not, or "". leaderID is that of the view.
func (r addressReport) gap(leaderID int32) string {
	switch {
	case r.ClusterID.IsUnknown():
		return r.ClusterID.Reason()
	case errors.Is(r.err, errZooKeeper), r.hidesLeader:
		return ""
	case r.err != nil && r.namedLeader == leaderID:
		return fmt.Sprintf("the node at %s names the leader, but this command cannot use the leader's address: %s",
			r.Address.Address, reasons(r.err))
	}
	return r.Quorum.Reason()
}

// askAddresses asks every bootstrap address, and every IP address of a name, for its cluster. The result waits for the
// responses, until ctx ends.
func askAddresses(ctx context.Context, c *Cluster) (result func() []addressReport) {
	var all []addressReport
	for _, address := range c.options.Bootstrap {
		for _, target := range c.connections.resolve(ctx, address) {
			all = append(all, newAddressReport(address, target))
		}
	}
	if len(all) == 1 {
		return func() []addressReport { return nil }
	}
	var requests sync.WaitGroup
	for i := range all {
		requests.Go(func() { all[i].ask(ctx, c) })
	}
	return func() []addressReport {
		requests.Wait()
		return all
	}
}

// addAddresses adds the reports of the bootstrap addresses to a view that is otherwise complete. The reports are from
// the beginning of the view, and a node may have started since. So it first repeats the requests that have failed.
// Otherwise a warning could call a node silent that the same view shows as up.
func (s *surveyor) addAddresses(ctx context.Context, reports []addressReport) {
	leaderID := s.view.Watch.Last.LeaderID
	var requests sync.WaitGroup
	for i, r := range reports {
		if r.gap(leaderID) != "" {
			requests.Go(func() { s.askAddressAgain(ctx, &reports[i]) })
		}
	}
	requests.Wait()
	for _, r := range reports {
		s.view.Addresses = append(s.view.Addresses, r.Address)
		if gap := r.gap(leaderID); gap != "" {
			s.unseen("%s", gap)
		}
	}
}

func (s *surveyor) askAddressAgain(ctx context.Context, r *addressReport) {
	limit := health.WatchTime
	hasUsedItsTime := errors.Is(r.err, context.DeadlineExceeded)
	if hasUsedItsTime {
		limit = slowAfter
	}
	ctx, cancel := context.WithTimeout(ctx, min(limit, s.cluster.Remaining()/2))
	defer cancel()
	r.ask(ctx, s.cluster)
	for s.mayBeLoading(r.err) && wire.Sleep(ctx, pollTime) {
		r.ask(ctx, s.cluster)
	}
}

// mayBeLoading reports whether a node responds, but cannot describe the quorum yet. A node that has just started
// fetches a moment before it has loaded the metadata.
func (s *surveyor) mayBeLoading(err error) bool {
	if err == nil {
		return false
	}
	responds := errors.As(err, new(pendingError)) || remote.Classify(err).Cause == remote.Refused
	return responds && s.retries(err)
}

// ask adds what the server reports now. It keeps a cluster id that the server has reported before.
func (r *addressReport) ask(ctx context.Context, c *Cluster) {
	own := clientOfTarget(c, r.bootstrap, r.Address.Address)
	defer own.Close()
	r.namedLeader = unknownID
	var n Node
	n, r.err = own.discovery.find(ctx)
	if r.err != nil {
		return
	}
	if n.cluster.ClusterID != "" {
		r.ClusterID = evidence.Of(n.cluster.ClusterID)
	}
	if leader, isListed := n.leader(); isListed && c.options.Controllers {
		r.namedLeader = leader.ID
	}
	var q *health.Quorum
	q, r.err = own.Quorum().askLeader(ctx)
	r.hidesLeader = n.cluster.ControllerID < 0 && own.discovery.search.missesFollowers()
	if r.err == nil {
		r.Quorum = evidence.Of(q)
	}
}

// clientOfTarget returns a client whose only bootstrap address leads to one server. TLS still verifies the name.
func clientOfTarget(c *Cluster, address, target string) *Cluster {
	o := c.options
	o.Bootstrap = []string{address}
	o.OnWait = func(string) {}
	o.Dial = func(ctx context.Context, to string) (net.Conn, error) {
		if to == address {
			to = target
		}
		return c.options.Dial(ctx, to)
	}
	own := NewCluster(o)
	own.discovery.search = c.discovery.search
	return own
}
