package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"kstorage/internal/health"
)

// Survey selects what a view of the cluster has. Every view has the quorum, the nodes that fetch from its leader, the
// feature levels, and the cluster of each bootstrap address.
type Survey struct {
	Doing string // completes "cannot ..." in errors

	Registrations bool // through a controller, this reads the metadata log
	Partitions    bool // implies Registrations
	Settings      bool // ask the nodes for their releases and for the settings in their files
	Upgrade       bool // find out the release of the leader, also through a broker

	Stopping   *int32 // read min.insync.replicas of the topics on this node
	MinISRSet  bool   // the operator gives the value in the brokers' files, so the brokers need not respond
	ExpectGone *int32 // watch this node for all of health.WatchTime, unless it is up

	// Pending, if set, makes Run wait up to the timeout: for a leader, and for a view for which it returns "".
	Pending func(*health.View) string
}

// checksBrokers reports whether a broker must respond to count as in sync.
func (s Survey) checksBrokers() bool { return s.Stopping != nil && !s.MinISRSet }

// Run fetches the view. An error comes with the last view, if there is one. leaderless is set if no leader responds.
func (s Survey) Run(ctx context.Context, c *Cluster) (v *health.View, leaderless bool, err error) {
	wait := s.Pending != nil
	s.Registrations = s.Registrations || s.Partitions
	c.options.FullTimeout = c.options.FullTimeout || wait
	f := &surveyor{Survey: s, Cluster: c, start: time.Now()}
	reached := false
	err = c.retry(ctx, s.Doing, func(ctx context.Context) error {
		first, err := c.askCommitted(ctx)
		waiting, temporary := errors.AsType[*retriable](retryDisconnect(err))
		if c.Remaining() > 0 || !reached { // an attempt that the timeout cut short leaves the last verdict
			leaderless = temporary
		}
		switch {
		case temporary && !wait:
			return &retriable{err: waiting.err, limit: startupTime}
		case temporary:
			return waiting
		case err != nil:
			return err
		}
		reached = true
		if err := f.survey(ctx, first); err != nil {
			return retryDisconnect(err)
		}
		if v = f.view; wait {
			if why := s.Pending(v); why != "" {
				return &retriable{err: errors.New(why)}
			}
		}
		return nil
	})
	if leaderless {
		if c.options.Controllers {
			err = c.withoutLeader(ctx, err)
		}
		return nil, true, err
	}
	if v != nil && errors.Is(err, context.DeadlineExceeded) {
		setFix(err, "start the nodes that are down, or check their logs; to wait longer, pass --timeout")
	}
	return v, false, err
}

// surveyor is one run of a Survey.
type surveyor struct {
	Survey
	*Cluster

	start     time.Time
	view      *health.View       // of the current attempt
	addresses map[int32][]string // at which the client may reach each node of view
	log       LogReader          // outlives an attempt
	logErr    error              // why the metadata log cannot be read; once it is set, no attempt reads the log
}

func (s *surveyor) unseen(format string, args ...any) {
	s.view.Unseen = append(s.view.Unseen, fmt.Sprintf(format, args...))
}

// survey makes one view.
func (s *surveyor) survey(ctx context.Context, first *health.Quorum) error {
	s.view, s.addresses = &health.View{Watch: health.NewWatch(first)}, map[int32][]string{}
	brief := min(health.WatchTime, s.Remaining()/2) // for what must not use up the timeout
	addressesCtx, cancel := context.WithTimeout(ctx, brief)
	addresses := askAddresses(addressesCtx, s.Cluster)
	defer func() { cancel(); addresses() }()

	// The time that the log takes also counts for the watch. Then only its newest records are missing.
	if err := s.readLog(ctx, first); err != nil {
		return err
	}
	w, start := s.view.Watch, time.Now()
	err := s.watch(ctx, w, func() bool {
		if s.ExpectGone != nil {
			return w.IsUp(*s.ExpectGone) && w.HasMajority(w.Last.Voters)
		}
		return w.Settled() || !s.Registrations && w.VotersSettled() && time.Since(start) >= brief
	})
	if err != nil {
		return err
	}
	s.view.Addresses = addresses()
	for _, a := range s.view.Addresses {
		if a.ClusterID == "" {
			s.unseen("the address %s does not respond, or reports no cluster id", a.Address)
		} else if a.Quorum == nil {
			s.unseen("the node at %s reaches no leader", a.Address)
		}
	}
	return s.addDetails(ctx)
}

// registrationTime is how long a survey waits for a node to renew its registration.
const registrationTime = 10 * time.Second

// addDetails adds what the leader's descriptions do not have.
func (s *surveyor) addDetails(ctx context.Context) error {
	q := s.view.Watch.Last
	n, err := s.responsible(ctx)
	if err != nil {
		return err
	}
	d, err := s.features(ctx, n)
	if err != nil {
		return err
	}
	s.view.SetLevels(d.Levels, q)
	for r := range q.Replicas() {
		s.view.Node(r.NodeID)
	}
	if s.options.Controllers {
		err = s.throughController(ctx, n)
	} else {
		err = s.throughBroker(ctx, n)
	}
	if err != nil {
		return err
	}
	if s.Settings {
		// A node that was just upgraded fetches a moment before it registers. Until then it would hold back the upgrade.
		if outdated := s.askNodes(ctx); s.Upgrade && outdated != nil {
			err := fmt.Errorf("the nodes %v run a newer release than they have registered", outdated)
			if time.Since(s.start) < min(registrationTime, s.Remaining()/2) {
				return &retriable{err: err}
			}
			s.unseen("%v", err)
		}
	}
	if s.Upgrade && s.view.Node(q.LeaderID).Newest == 0 {
		askLeaderRelease(ctx, s.Cluster, s.view)
	}
	return nil
}

// askAddresses asks every bootstrap address, and every IP address of a name, for its cluster. The result waits for the
// responses, until ctx ends.
func askAddresses(ctx context.Context, c *Cluster) (result func() []health.Address) {
	var all []health.Address
	var clients []*Cluster
	for _, address := range c.options.Bootstrap {
		for _, target := range resolve(ctx, c, address) {
			o := c.options
			o.Bootstrap, o.OnWait = []string{address}, func(string) {}
			o.Dial = func(ctx context.Context, to string) (net.Conn, error) {
				if to == address { // TLS still verifies the name
					to = target
				}
				return c.options.Dial(ctx, to)
			}
			all, clients = append(all, health.Address{Address: target}), append(clients, NewCluster(o))
		}
	}
	if len(all) == 1 {
		return func() []health.Address { return nil }
	}
	var requests sync.WaitGroup
	for i, own := range clients {
		requests.Go(func() {
			defer own.Close()
			if n, err := own.find(ctx); err == nil {
				all[i].ClusterID = n.cluster.ClusterID
				all[i].Quorum, _ = own.askLeader(ctx)
			}
		})
	}
	return func() []health.Address { requests.Wait(); return all }
}

// resolve returns an address for each server behind a name. A name with one IP address of each family, such as
// localhost, is one server.
func resolve(ctx context.Context, c *Cluster, address string) []string {
	if c.countIPs(ctx, address) == 1 {
		return []string{address}
	}
	ips, _ := c.dialer.Resolve(ctx, address)
	_, port, _ := net.SplitHostPort(address)
	families := map[bool][]string{}
	for _, ip := range ips {
		is4 := ip.Unmap().Is4()
		families[is4] = append(families[is4], net.JoinHostPort(ip.Unmap().String(), port))
	}
	for _, is4 := range []bool{true, false} {
		if len(families[is4]) > 1 {
			return families[is4]
		}
	}
	return []string{address}
}
