package client

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/autoformat/rendezvous"
	"kstorage/internal/evidence"
	"kstorage/internal/health"
	"kstorage/internal/raft"
	"kstorage/internal/raftrpc"
)

// lateContactTime is how long a controller may take to respond if the wait for a leader has used up the timeout.
const lateContactTime = time.Second

// census asks each controller about itself. Each address is asked as soon as it is known, so that a silent one holds
// up no other.
type census struct {
	*Cluster
	limit    time.Duration // for one address
	requests sync.WaitGroup

	lock       sync.Mutex                // guards the rest
	contacts   map[string]health.Contact // by address; a zero value while its response is awaited
	registered map[string]int32          // the node ids by address
	ids        []int32                   // of all registrations, with repeats; two may have one address
}

// takeCensus asks the bootstrap addresses, and the controllers that are registered there.
func (c *Cluster) takeCensus(ctx context.Context) *health.Census {
	s := &census{
		Cluster:    c,
		limit:      min(probeTimeout, max(lateContactTime, c.Remaining()/2)),
		contacts:   map[string]health.Contact{},
		registered: map[string]int32{},
	}
	for _, address := range c.options.Bootstrap {
		s.requests.Go(func() {
			for _, target := range resolve(ctx, c, address) {
				s.visit(ctx, address, target)
			}
		})
	}
	s.requests.Wait()
	return s.result()
}

// visit begins to ask one server behind an address, unless it was asked before.
func (s *census) visit(ctx context.Context, address, target string) {
	s.lock.Lock()
	defer s.lock.Unlock()
	if _, asked := s.contacts[target]; asked {
		return
	}
	s.contacts[target] = health.Contact{}
	s.requests.Go(func() {
		limited, cancel := context.WithTimeout(ctx, s.limit)
		defer cancel()
		own := s.clientOfTarget(address, target)
		defer own.Close()
		contact, members := own.contact(limited, address)
		contact.Address = target
		s.record(contact, members)
		for _, m := range members {
			s.visit(ctx, m.Address, m.Address)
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
	result := &health.Census{Registered: evidence.Missing[[]int32]("no controller reports its metadata")}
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

// contact asks the node at an address what it is. It also returns the controllers that are registered there.
func (c *Cluster) contact(ctx context.Context, address string) (health.Contact, []Node) {
	fetched, err := c.fetchNothing(ctx, address)
	if err != nil {
		return health.Contact{Presence: health.Silent, Reason: classify(err).why}, nil
	}
	if waiting, found := rendezvous.FindMessage(&fetched.UnknownTags); found {
		contact := health.Contact{Presence: health.Empty, NodeID: evidence.Of(waiting.NodeID)}
		if waiting.Formatted {
			contact.Presence = health.Starting
		}
		return contact, nil
	}
	contact := health.Contact{Presence: health.Running}
	if view, known := leaderViewOf(fetched).Get(); known {
		contact.Epoch = evidence.Of(int32(view.Epoch))
		if view.LeaderID != raft.None {
			contact.NamedLeader = evidence.Of(int32(view.LeaderID))
		}
	}
	if response, err := c.request(ctx, address, health.QuorumRequest()); err == nil {
		contact.Leads = leads(response.(*kmsg.DescribeQuorumResponse))
	}
	n := Node{ID: -1, Address: address}
	if err := c.describeCluster(ctx, &n); err != nil {
		return contact, nil
	}
	if n.cluster.ClusterID != "" {
		contact.ClusterID = evidence.Of(n.cluster.ClusterID)
	}
	return contact, n.members()
}

// fetchNothing sends the probe of --auto: a Fetch of no replica in epoch 0. A node that waits responds with its status,
// and a controller with its epoch. Neither changes its state.
func (c *Cluster) fetchNothing(ctx context.Context, address string) (*kmsg.FetchResponse, error) {
	fetch := &raft.FetchRequest{Replica: raft.ReplicaKey{NodeID: raft.None}, HighWatermark: raft.NoHighWatermark}
	key := kmsg.Fetch
	response, err := c.client(address).Call(ctx, key.Int16(), key.Request().MaxVersion(),
		func(version int16) (kmsg.Request, error) {
			q, err := raftrpc.EncodeRequest(fetch, version)
			if err != nil {
				return nil, err
			}
			rendezvous.Message{}.Attach(&q.(*kmsg.FetchRequest).UnknownTags)
			return q, nil
		})
	if err != nil {
		return nil, err
	}
	return response.(*kmsg.FetchResponse), nil
}

// leaderViewOf is unknown for a user without the CLUSTER_ACTION permission.
func leaderViewOf(r *kmsg.FetchResponse) evidence.Value[raft.LeaderView] {
	decoded, _, err := raftrpc.DecodeResponse(r)
	if err != nil {
		return evidence.Missing[raft.LeaderView]("%v", err)
	}
	fetched := decoded.(*raft.FetchResponse)
	namesEpoch := fetched.Partition == raft.NotLeaderOrFollower || fetched.Partition == raft.FencedLeaderEpoch
	if fetched.Code != raft.NoError || !namesEpoch {
		return evidence.Missing[raft.LeaderView]("the controller refuses the request")
	}
	return evidence.Of(fetched.LeaderView)
}

func leads(r *kmsg.DescribeQuorumResponse) evidence.Fact {
	if r.ErrorCode != 0 {
		return evidence.Unknown("%v", refusalOf(r))
	}
	return evidence.Is(health.DecodeQuorum(r) != nil)
}
