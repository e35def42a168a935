package client

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/problem"
	"kstorage/internal/config/addressing"
)

// This file decides what it means if a broker does not respond to the client.

// addResponses records which brokers respond. A broker that was killed and restarted fetches long before it serves, and
// stays in the ISR until it is fenced.
func (s *surveyor) addResponses(ids []int32, reports []nodeReport) {
	// A firewall may keep a client of the controllers from all brokers. Then a missing response proves nothing.
	// Neither does it for the health of a cluster that the client reaches only through a tunnel to one broker.
	mustReachBrokers := !s.cluster.options.Controllers && s.Stopping != nil
	if mustReachBrokers || slices.ContainsFunc(reports, func(r nodeReport) bool { return r.asBroker }) {
		s.reachedBrokers = true
	}
	unconfirmed := false
	var refusingLogin []int32
	for i, r := range reports {
		n := s.view.Node(ids[i])
		n.PortClosed = r.portClosed
		if r.refusesLogin && !r.asBroker {
			refusingLogin = append(refusingLogin, n.ID)
		}
		isReached := r.asBroker || r.portClosed || r.refusesLogin
		isOutOfReach := n.Broker.IsYes() && !isReached
		if isOutOfReach && s.mayHaveRolledBack(n) {
			s.unseen("this client does not reach broker %d, so it cannot see whether a rollback has returned that "+
				"broker to ZooKeeper, where it would still serve its partitions", n.ID)
		}
		switch {
		case n.Unfenced.IsYes() && n.HasBrokerRole.IsNo(): // only its controller has restarted
			n.Responds = evidence.No()
		case !s.reachedBrokers:
			if n.Unfenced.IsYes() {
				unconfirmed = true
			}
		case isReached, s.Stopping != nil:
			n.Responds = evidence.Is(r.asBroker)
		case n.Shared != nil: // one warning covers all brokers at that address
		case n.Broker.IsYes() && n.Unfenced.IsYes(): // the cause may be this machine's network
			s.unseen("this client does not reach broker %d, so it counts as up only because it fetches the metadata log", n.ID)
		}
	}
	if unconfirmed {
		s.warnOfUnreachedBrokers(refusingLogin)
	}
	if s.reachedBrokers && len(refusingLogin) > 0 {
		s.unseen("%s, which this check treats as no response", s.describeRefusal(refusingLogin))
	}
}

// describeRefusal names the brokers that refuse the login, and its mechanism.
func (s *surveyor) describeRefusal(brokers []int32) string {
	return fmt.Sprintf("%s %s the SASL/%s login of this command", problem.Named("broker", brokers),
		problem.ForCount(brokers, "refuses", "refuse"), s.cluster.options.Settings.Security.Mechanism().Name())
}

func (s *surveyor) warnOfUnreachedBrokers(refusingLogin []int32) {
	const (
		countsAsUp = "that has crashed and is starting again counts as up until it is fenced"
		askBroker  = "connect with --bootstrap-server instead, and pass that listener's client settings with --command-config"
	)
	switch {
	case s.cluster.options.Controllers && !s.sharesProtocol:
		s.unseen("no listener of the brokers has the security protocol of this command, so a broker %s: %s",
			countsAsUp, askBroker)
	case len(refusingLogin) > 0:
		s.unseen("%s, so a broker %s: %s", s.describeRefusal(refusingLogin), countsAsUp, askBroker)
	default:
		s.unseen("no broker responds to this client at its advertised address, so a broker %s: "+
			"use --bootstrap-server on a machine that reaches all brokers", countsAsUp)
	}
}

// isLoginRefusedByBroker reports whether the broker of a node has refused the SASL mechanism or the credentials of the
// controllers. That broker has finished its start, because only then does Kafka serve its ports. A refusal does not
// name its sender, so it counts only at an address where no other node may respond.
func (s *surveyor) isLoginRefusedByBroker(n Node, err error) bool {
	isRefused := errors.Is(err, kerr.UnsupportedSaslMechanism) || errors.Is(err, kerr.SaslAuthenticationFailed)
	if !isRefused || !s.cluster.options.Controllers {
		return false
	}
	var others []string
	for id, other := range s.view.Nodes {
		if address, known := other.ControllerAddress.Get(); known {
			others = append(others, address)
		}
		if id != n.ID {
			others = append(others, other.BrokerListeners...)
		}
	}
	isOfBroker := slices.Contains(s.view.Nodes[n.ID].BrokerListeners, n.Address)
	return isOfBroker && !addressing.MayLeadToAny(n.Address, others)
}
