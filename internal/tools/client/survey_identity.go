package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"kstorage/internal/base/problem"
	"kstorage/internal/tools/remote"
)

// This file finds an address that leads to one particular broker. A response about logs does not name its sender, and
// brokers may all advertise one address, such as localhost or a load balancer.

// findBroker returns an unfenced broker at the first address that only it has, and at which a broker responds.
func (s *surveyor) findBroker(ctx context.Context, id int32) (Node, error) {
	addresses := s.addresses[id]
	var failures []string
	for _, n := range addresses {
		if owners := s.advertisersOf(n.Address); len(owners) > 1 {
			failures = append(failures, fmt.Sprintf("%s share the address %s", problem.Named("broker", owners), n.Address))
			continue
		}
		share, cancel := context.WithTimeout(ctx, s.timeFor(nodeTimeout)/time.Duration(len(addresses)))
		var endpointType remote.EndpointType
		n, err := s.cluster.discovery.locate(share, n)
		if err == nil {
			endpointType, err = s.cluster.connections.of(n).EndpointType(share)
		}
		cancel()
		if err != nil {
			failures = append(failures, remote.Classify(err).At(n.Address))
		} else if endpointType == remote.Broker {
			return n, nil
		}
	}
	if failures == nil {
		return Node{}, errors.New("it has no listener with the security.protocol of this client")
	}
	return Node{}, errors.New(strings.Join(failures, "; "))
}

// advertisersOf returns the unfenced brokers that have an address, in order. A fenced one does not count, because a
// broker with a new id may have taken over its address.
func (s *surveyor) advertisersOf(address string) (ids []int32) {
	wanted := normalAddress(address)
	isSame := func(other string) bool { return normalAddress(other) == wanted }
	for id, n := range s.view.Nodes {
		if n.Unfenced.IsYes() && slices.ContainsFunc(n.BrokerListeners, isSame) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// normalAddress returns one spelling for the addresses that are the same without a look at the DNS.
func normalAddress(address string) string {
	host, port, _ := net.SplitHostPort(strings.ToLower(address))
	if host == "127.0.0.1" || host == "::1" {
		host = "localhost"
	}
	return net.JoinHostPort(strings.TrimSuffix(host, "."), port)
}
