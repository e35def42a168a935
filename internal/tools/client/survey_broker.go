package client

import (
	"context"
	"iter"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/hostport"
	"kstorage/internal/base/parallel"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/tools/health"
)

// throughBroker adds the nodes and partitions that a broker knows.
//
// A broker forwards DescribeQuorum to the leader, but describes brokers and topics from its own copy of the metadata,
// which may be old. So a broker first has to show that it has caught up, on the connection that then carries the other
// requests: behind a load balancer, or a name with several addresses, a new connection may lead to another broker.
func (s *surveyor) throughBroker(ctx context.Context, asked Node) error {
	if !s.Registrations || s.Upgrade { // no guard depends on fencing or on ISRs
		return s.addBrokers(ctx, asked)
	}
	broker, found := s.findCaughtUpBroker(ctx, asked)
	if !found {
		for _, m := range asked.members() {
			s.view.Node(m.ID).Broker = evidence.Yes()
		}
		s.missMetadata("the broker at " + asked.Address + " is behind in the metadata log, and this client reaches none " +
			"that has caught up: check the log of that broker" + s.orAskController())
		return nil
	}
	connection := s.cluster.connections.of(broker).Connection()
	if err := s.addBrokers(ctx, broker); err != nil {
		return err
	}
	var topics evidence.Value[[]topic]
	if s.Partitions {
		var err error
		topics, err = s.readTopics(ctx, broker)
		if err != nil {
			return err
		}
	}
	all, known := topics.Get()
	if known && s.Logs {
		offline, err := s.askOffline(ctx, broker, all)
		if err != nil {
			return err
		}
		s.view.Offline = offline
	}
	if s.cluster.connections.of(broker).Connection() != connection {
		return pendingf("the connection to %v broke while it described the cluster", broker)
	}
	switch {
	case known:
		s.addPartitions(ctx, broker, all)
	case s.Partitions:
		s.missMetadata(topics.Reason())
	}
	return nil
}

// orAskController ends advice for a client of a broker.
func (s *surveyor) orAskController() string {
	return s.view.IfControllersServe(", or pass --bootstrap-controller")
}

// missMetadata records why the client cannot see the partitions or, if it does not need those, the registrations.
func (s *surveyor) missMetadata(why string) {
	if s.Partitions {
		s.view.Partitions = evidence.Missing[iter.Seq[*health.Partition]]("%s", why)
	} else {
		s.unseen("%s", why)
	}
}

// findCaughtUpBroker returns a broker that serves all that was committed when the watch ended. It prefers asked.
func (s *surveyor) findCaughtUpBroker(ctx context.Context, asked Node) (_ Node, found bool) {
	if broker, found := s.firstCaughtUp(ctx, []Node{asked}); found {
		return broker, true
	}
	asked = s.cluster.discovery.behindProxy(ctx, asked)
	var others []Node
	for _, address := range s.cluster.options.Bootstrap {
		others = append(others, asked.other(unknownID, address))
	}
	for _, m := range asked.members() {
		if s.view.Watch.IsCaughtUp(m.ID) {
			others = append(others, asked.other(unknownID, m.Address))
		}
	}
	slices.SortFunc(others, func(a, b Node) int { return strings.Compare(a.Address, b.Address) })
	others = slices.CompactFunc(others, sameAddress)
	others = slices.DeleteFunc(others, func(n Node) bool { return sameAddress(n, asked) })
	return s.firstCaughtUp(ctx, others)
}

// firstCaughtUp asks several brokers at once.
func (s *surveyor) firstCaughtUp(ctx context.Context, brokers []Node) (_ Node, found bool) {
	ctx, cancel := context.WithTimeout(ctx, s.timeFor(health.WatchTime))
	defer cancel()
	caughtUp := parallel.Map(brokers, func(broker Node) bool {
		if _, err := s.cluster.discovery.checkEndpointType(ctx, broker); err != nil {
			return false
		}
		if err := s.cluster.discovery.checkForwardsQuorum(ctx, broker); err != nil {
			return false // its feature epoch is no offset
		}
		applied := s.cluster.awaitMetadata(ctx, broker, s.view.Watch.Last.HighWatermark)
		if applied.IsYes() {
			cancel()
		}
		return applied.IsYes()
	})
	first := slices.Index(caughtUp, true)
	if first < 0 {
		return Node{}, false
	}
	return brokers[first], true
}

// awaitMetadata waits until a broker serves the metadata up to an end offset, or ctx ends. The feature epoch in a
// broker's ApiVersions response is the last offset of the image from which it responds. The leader's view would not do:
// it shows what a node id has fetched, not what this process has applied.
func (c *Cluster) awaitMetadata(ctx context.Context, broker Node, endOffset int64) evidence.Fact {
	applied := evidence.Unknown("%v does not respond", broker)
	for {
		d, err := c.Features().askNode(ctx, broker)
		if err != nil {
			return applied
		}
		applied = evidence.Is(d.Epoch+1 >= endOffset)
		if applied.IsYes() || !wire.Sleep(ctx, pollTime) {
			return applied
		}
	}
}

// addBrokers adds the brokers that a broker lists.
func (s *surveyor) addBrokers(ctx context.Context, broker Node) error {
	request := kmsg.NewPtrDescribeClusterRequest()
	request.IncludeFencedBrokers = true
	r, err := query[*kmsg.DescribeClusterResponse](ctx, s.cluster, broker, request)
	if err != nil {
		return err
	}
	if r.ClusterID != s.view.Watch.Last.ClusterID {
		s.view.Addresses = append(s.view.Addresses,
			health.Address{Address: broker.Address, ClusterID: evidence.Of(r.ClusterID)})
	}
	for _, n := range s.view.Nodes {
		n.Unfenced = evidence.No() // every release lists the unfenced brokers
	}
	for _, b := range r.Brokers {
		n := s.view.Node(b.NodeID)
		n.Broker = evidence.Yes()
		n.Unfenced = evidence.Is(!b.IsFenced)
		n.BrokerAddress = evidence.Of(hostport.Join(b.Host, b.Port))
	}
	broker.cluster = r
	for _, m := range s.cluster.discovery.behindProxy(ctx, broker).members() {
		s.view.Node(m.ID).BrokerListeners = []string{m.Address}
		s.addresses[m.ID] = []Node{m}
		s.view.Node(m.ID).UsableListeners = []string{m.Address}
	}
	s.view.HasFencedBrokers = evidence.Is(r.Version >= 2) // KIP-1073
	if s.view.HasFencedBrokers.IsNo() && s.Registrations && s.Stopping == nil {
		s.unseen("%v does not list fenced brokers, so one may be missing%s", broker,
			s.view.IfControllersServe(": --bootstrap-controller shows all"))
	}
	return nil
}
