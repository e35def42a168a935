package client

import (
	"context"
	"errors"
	"net"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/internal/config"
	"kstorage/internal/health"
	"kstorage/internal/metadata"
)

const minISRKey = "min.insync.replicas"

// readLog reads the metadata log, if the survey needs it. A lasting error leaves the view incomplete.
func (s *surveyor) readLog(ctx context.Context, q *health.Quorum) error {
	if !s.options.Controllers || !s.Registrations || s.logErr != nil {
		return nil
	}
	if s.log.ClusterID != q.ClusterID { // also if the addresses are of several clusters
		s.log = LogReader{ClusterID: q.ClusterID}
	}
	_, err := s.catchUp(ctx, &s.log, q, nil)
	if err = retryDisconnect(err); err != nil && !isRetriable(err) && !expired(ctx) {
		s.logErr, s.log, err = err, LogReader{}, nil
	}
	return err
}

// throughController adds the nodes and partitions. leader is the active controller.
func (s *surveyor) throughController(ctx context.Context, leader Node) error {
	v := s.view
	for _, m := range leader.members() {
		v.Node(m.ID).Controller = true
		s.addresses[m.ID] = []string{m.Address} // on a combined node, the controller has the broker's file too
	}
	if err := s.readLog(ctx, v.Watch.Last); err != nil {
		return err
	}
	switch {
	case errors.Is(s.logErr, kerr.ClusterAuthorizationFailed):
		s.unseen("cannot read the metadata, which has the brokers and partitions: give the user of this client the " +
			"CLUSTER_ACTION permission on the cluster, or pass --bootstrap-server")
	case s.logErr != nil:
		s.unseen("cannot read the metadata, which has the brokers and partitions: %s", s.reasons(s.logErr))
	case s.Registrations:
		s.addImage(s.log.Backup().Image)
		return nil
	}
	for _, r := range v.Watch.Last.Observers { // a controller does not list the brokers
		n := v.Node(r.NodeID)
		n.Broker = !n.Controller
	}
	return nil
}

func (s *surveyor) addImage(image *metadata.Image) {
	v := s.view
	minISR := func(kind int8, resource string) int {
		text, _ := image.Config(kind, resource, minISRKey)
		return parseMinISR(text)
	}
	v.Complete, v.DefaultMinISR = true, minISR(config.OfServer, "")
	for _, c := range image.Controllers() {
		n := v.Node(c.ID)
		n.Controller = true
		n.Support(c.Features)
	}
	for _, b := range image.Brokers() {
		n := v.Node(b.ID)
		n.Broker, n.Fenced, n.Stopping = true, b.Fenced, b.InControlledShutdown
		n.DynamicMinISR = minISR(config.OfServer, strconv.Itoa(int(b.ID)))
		n.Support(b.Features)
		if s.checksBrokers() { // the controller of a combined node responds even if its broker does not
			s.addresses[b.ID] = append(s.usableListeners(b), s.addresses[b.ID]...)
		} else if s.Upgrade && v.DefaultMinISR == 0 && n.DynamicMinISR == 0 {
			s.addresses[b.ID] = append(s.addresses[b.ID], s.usableListeners(b)...)
		}
	}
	v.Partitions = func(yield func(*health.Partition) bool) {
		var row health.Partition
		for topic := range image.AllTopics() {
			row.Topic, row.MinISR = topic.Name, minISR(config.OfTopic, topic.Name)
			for p := range image.Partitions(topic.ID) {
				row.ID, row.Leader, row.Replicas, row.ISR = p.ID, p.Leader, p.Replicas, p.ISR
				if !yield(&row) {
					return
				}
			}
		}
	}
}

// usableListeners returns the addresses of a broker that have the security protocol of this client. So credentials
// that are meant for TLS never go over a connection without it.
func (s *surveyor) usableListeners(b *metadata.Broker) (addresses []string) {
	const ssl, sasl = 1, 2 // the bits of Kafka's ids of the security protocols
	var protocol int16
	if s.options.Settings.Security.TLS("") != nil {
		protocol |= ssl
	}
	if s.options.Settings.Security.Mechanism() != nil {
		protocol |= sasl
	}
	for _, e := range b.Endpoints {
		if e.SecurityProtocol == protocol {
			addresses = append(addresses, net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))))
		}
	}
	return slices.Compact(addresses)
}
