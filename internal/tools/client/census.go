package client

import (
	"context"
	"slices"
	"sync"
	"time"

	"kstorage/internal/base/evidence"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
	"kstorage/internal/tools/rendezvous"
)

// lateContactTime is how long a controller may take to respond if the wait for a leader has used up the timeout.
const lateContactTime = time.Second

// census gathers a health.Census: while no leader responds, it asks each controller about itself. It asks each address
// as soon as it knows it, so that a silent one holds up no other.
type census struct {
	cluster  *Cluster
	limit    time.Duration // for one address
	requests sync.WaitGroup

	lock       sync.Mutex                // guards the rest
	contacts   map[string]health.Contact // by address; a zero value while its response is awaited
	registered map[string]int32          // the node ids by address
	ids        []int32                   // of all registrations, with repeats; two may have one address
}

// takeCensus asks the bootstrap addresses, and the controllers that are registered there.
func takeCensus(ctx context.Context, c *Cluster) *health.Census {
	s := &census{
		cluster:    c,
		limit:      min(probeTimeout, max(lateContactTime, c.Remaining()/2)),
		contacts:   map[string]health.Contact{},
		registered: map[string]int32{},
	}
	for _, address := range c.discovery.own.withCheckedFallback(c.options.Bootstrap) {
		s.requests.Go(func() {
			for _, target := range c.connections.resolve(ctx, address) {
				s.visit(ctx, nodeAt(address), target)
			}
		})
	}
	s.requests.Wait()
	return s.result()
}

// visit begins to ask one server behind the address of a node, unless it was asked before.
func (s *census) visit(ctx context.Context, n Node, target string) {
	s.lock.Lock()
	defer s.lock.Unlock()
	if _, asked := s.contacts[target]; asked {
		return
	}
	s.contacts[target] = health.Contact{}
	s.requests.Go(func() {
		limited, cancel := context.WithTimeout(ctx, s.limit)
		defer cancel()
		own := clientOfTarget(s.cluster, n.Address, target)
		defer own.Close()
		contact, members := askContact(limited, own, n)
		contact.Address = target
		s.record(contact, members)
		for _, m := range members {
			s.visit(ctx, m, m.Address)
		}
	})
}

func (s *census) record(contact health.Contact, members []Node) {
	s.lock.Lock()
	defer s.lock.Unlock()
	s.contacts[contact.Address] = contact
	for _, m := range members {
		s.registered[m.Address] = m.ID
		s.ids = append(s.ids, m.ID)
	}
}

func (s *census) result() *health.Census {
	result := &health.Census{
		Registered: evidence.Missing[[]int32]("no controller reports its metadata"),
		Connection: s.cluster.options.Connection,
	}
	for address, contact := range s.contacts {
		id, isRegistered := s.registered[address]
		if isRegistered && contact.NodeID.IsUnknown() {
			contact.NodeID = evidence.Of(id)
		}
		result.Contacts = append(result.Contacts, contact)
	}
	if s.ids != nil {
		slices.Sort(s.ids)
		result.Registered = evidence.Of(slices.Compact(s.ids))
	}
	return result
}

// askContact asks a node what it is. It also returns the controllers that are registered there.
func askContact(ctx context.Context, c *Cluster, n Node) (health.Contact, []Node) {
	if n.member != nil { // without a leader, the last one may be waiting under --auto
		n = n.other(n.ID, n.Address)
	}
	client := c.connections.of(n)
	probed, err := client.Probe(ctx, rendezvous.Status{}, nil)
	if err != nil {
		f := remote.Classify(err)
		return health.Contact{Presence: health.Silent, Reason: f.Reason, Rejected: f.IsRejected()}, nil
	}
	if waiting := probed.Waiting; waiting != nil {
		contact := health.Contact{Presence: health.Empty, NodeID: evidence.Of(waiting.NodeID)}
		if waiting.Formatted {
			contact.Presence = health.Starting
		}
		return contact, nil
	}
	contact := health.Contact{Presence: health.Running, Leads: askLeads(ctx, client)}
	if fetched := probed.Running; namesEpoch(fetched) {
		contact.Epoch = evidence.Of(int32(fetched.Epoch))
		if fetched.LeaderID != raft.None {
			contact.NamedLeader = evidence.Of(int32(fetched.LeaderID))
		}
	}
	n, err = c.discovery.describe(ctx, n.Address)
	if err != nil {
		return contact, nil
	}
	if n.cluster.ClusterID != "" {
		contact.ClusterID = evidence.Of(n.cluster.ClusterID)
	}
	return contact, n.members()
}

// namesEpoch reports whether the response to a probe has the epoch and the leader. It has neither for a user without
// the CLUSTER_ACTION permission.
func namesEpoch(r *raft.FetchResponse) bool {
	redirects := r.Partition == raft.NotLeaderOrFollower || r.Partition == raft.FencedLeaderEpoch
	return r.Code == raft.NoError && redirects
}

// askLeads asks a controller whether it is the leader.
func askLeads(ctx context.Context, client *remote.Client) evidence.Fact {
	_, err := client.DescribeQuorum(ctx)
	switch {
	case err == nil:
		return evidence.Yes()
	case remote.IsPartitionRefusal(err):
		return evidence.No()
	}
	return evidence.Unknown("%v", remote.Classify(err))
}
