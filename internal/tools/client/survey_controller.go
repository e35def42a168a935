package client

import (
	"context"
	"errors"
	"iter"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/hostport"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/tools/health"
)

// throughController adds the nodes and partitions. leader is the active controller.
func (s *surveyor) throughController(ctx context.Context, leader Node) error {
	v := s.view
	members := leader.members()
	_, entries := v.Watch.Last.Entries()
	for _, m := range members {
		v.Node(m.ID).Controller = evidence.Yes()
		v.Node(m.ID).ControllerAddress = evidence.Of(m.Address)
		// On a combined node, the controller has the broker's file too.
		s.addresses[m.ID] = []Node{m.routeAmong(members, entries, s.cluster.options.Bootstrap)}
	}
	s.addresses[leader.ID] = []Node{leader}
	if err := s.readLog(ctx, v.Watch.Last); err != nil {
		return err
	}
	const unreadable = "cannot read the metadata, which has the brokers and partitions: "
	switch {
	case errors.Is(s.logErr, kerr.ClusterAuthorizationFailed):
		s.missMetadata(unreadable + "give the user of this client the CLUSTER_ACTION permission on the cluster, " +
			"or pass --bootstrap-server")
	case metadata.IsNewer(s.logErr):
		s.missMetadata(unreadable + reasons(s.logErr) + "; upgrade kstorage, or try --bootstrap-server")
	case s.logErr != nil:
		s.missMetadata(unreadable + reasons(s.logErr) + "; try --bootstrap-server")
	case s.Registrations:
		s.addImage(leader, s.cluster.reader.Backup().Image)
		return nil
	}
	// A controller does not list the brokers. To take every other observer for one makes no guard more lenient.
	for _, r := range v.Watch.Last.Observers {
		if n := v.Node(r.NodeID); !n.Controller.IsYes() {
			n.Broker = evidence.Yes()
		}
	}
	return nil
}

func (s *surveyor) addImage(leader Node, image *metadata.Image) {
	v := s.view
	v.HasAllRegistrations = evidence.Yes()
	v.HasFencedBrokers = evidence.Yes()
	v.DefaultMinISR = minISROf(image, config.OfServer, "")
	v.Migration = migrationOf(image)
	v.Partitions = evidence.Of(partitionsOf(image))
	if v.Migration == health.BeforeCopy {
		v.Partitions = evidence.Missing[iter.Seq[*health.Partition]]("%s", health.NotCopied())
	}
	if s.Logs {
		v.Offline = offlineOf(image)
	}
	for _, c := range image.Controllers() {
		n := v.Node(c.ID)
		n.Controller = evidence.Yes()
		n.Support(c.Features)
	}
	for _, b := range image.Brokers() {
		s.addBroker(leader, b, minISROf(image, config.OfServer, strconv.Itoa(int(b.ID))))
	}
	for _, n := range v.Nodes { // the image has every registration
		if n.Controller.IsUnknown() {
			n.Controller = evidence.No()
		}
		if n.Broker.IsUnknown() {
			n.Broker = evidence.No()
			n.Unfenced = evidence.No()
		}
	}
}

func migrationOf(image *metadata.Image) health.Migration {
	switch {
	case image.AwaitsZooKeeperMetadata():
		return health.BeforeCopy
	case image.CheckMigration() != nil:
		return health.AfterCopy
	}
	return health.NoMigrationSeen
}

func (s *surveyor) addBroker(leader Node, b *metadata.Broker, dynamicMinISR evidence.Value[int]) {
	n := s.view.Node(b.ID)
	n.Broker = evidence.Yes()
	n.Unfenced = evidence.Is(!b.Fenced)
	n.ShuttingDown = evidence.Is(b.InControlledShutdown)
	n.RegisteredAsMigrating = b.MigratingZooKeeper
	n.DynamicMinISR = dynamicMinISR
	n.BrokerRanges = evidence.Of(b.Features)
	n.Support(b.Features)
	for _, e := range b.Endpoints {
		n.BrokerListeners = append(n.BrokerListeners, hostport.Join(e.Host, e.Port))
	}
	if len(n.BrokerListeners) > 0 {
		n.BrokerAddress = evidence.Of(n.BrokerListeners[0])
	}
	usable := s.usableListeners(leader, b)
	for _, listener := range usable {
		n.UsableListeners = append(n.UsableListeners, listener.Address)
	}
	if n.Unfenced.IsYes() && len(usable) > 0 {
		s.sharesProtocol = true
	}
	switch {
	case s.AsksBrokers, s.mayHaveRolledBack(n): // the controller of a combined node responds even if its broker does not
		s.addresses[b.ID] = append(usable, s.addresses[b.ID]...)
	case s.Upgrade && s.upgradeNeedsFile(n):
		s.addresses[b.ID] = append(s.addresses[b.ID], usable...)
	}
}

// upgradeNeedsFile reports whether a plan depends on the file of a broker: for its min.insync.replicas, or because the
// broker may claim an unstable level that the cluster does not have yet.
func (s *surveyor) upgradeNeedsFile(n *health.Node) bool {
	shared, _ := s.view.DefaultMinISR.Get()
	own, _ := n.DynamicMinISR.Get()
	return max(shared, own) == health.NotSet || s.view.MayClaimUnstable(n)
}

// minISROf returns the min.insync.replicas of a resource, or health.NotSet.
func minISROf(image *metadata.Image, kind int8, resource string) evidence.Value[int] {
	if text, isSet := image.Config(kind, resource, minISRKey); isSet {
		return parseMinISR(&text)
	}
	return evidence.Of(health.NotSet)
}

func partitionsOf(image *metadata.Image) iter.Seq[*health.Partition] {
	return func(yield func(*health.Partition) bool) {
		var row health.Partition
		for topic := range image.AllTopics() {
			minISR := minISROf(image, config.OfTopic, topic.Name)
			for p := range image.Partitions(topic.ID) {
				row = health.Partition{
					Topic: topic.Name, ID: p.ID, Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR,
					Adding: evidence.Of(p.Adding.Len()), MinISR: minISR,
				}
				if !yield(&row) {
					return
				}
			}
		}
	}
}

// usableListeners returns the addresses of a broker that have the security protocol of this client. So credentials
// that are meant for TLS never go over a connection without it.
func (s *surveyor) usableListeners(leader Node, b *metadata.Broker) (listeners []Node) {
	const ( // the bits of Kafka's ids of the security protocols
		ssl  = 1
		sasl = 2
	)
	var protocol int16
	if s.cluster.options.Settings.Security.TLS("") != nil {
		protocol |= ssl
	}
	if s.cluster.options.Settings.Security.Mechanism() != nil {
		protocol |= sasl
	}
	for _, e := range b.Endpoints {
		if e.SecurityProtocol == protocol {
			listeners = append(listeners, leader.other(b.ID, hostport.Join(e.Host, e.Port)))
		}
	}
	return slices.CompactFunc(listeners, sameAddress)
}
