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

// findBrokerAddress returns the first address that only this unfenced broker has, and at which a broker responds.
func (s *surveyor) findBrokerAddress(ctx context.Context, id int32) (string, error) {
	addresses := s.addresses[id]
	var failures []string
	for _, address := range addresses {
		if owners := s.advertisersOf(address); len(owners) > 1 {
			failures = append(failures, fmt.Sprintf("%s share the address %s", problem.Named("broker", owners), address))
			continue
		}
		share, cancel := context.WithTimeout(ctx, s.timeFor(nodeTimeout)/time.Duration(len(addresses)))
		endpointType, err := s.cluster.connections.to(address).EndpointType(share)
		cancel()
		if err != nil {
			failures = append(failures, remote.Classify(err).At(address))
		} else if endpointType == remote.Broker {
			return address, nil
		}
	}
	if failures == nil {
		return "", errors.New("it has no listener with the security.protocol of this client")
	}
	return "", errors.New(strings.Join(failures, "; "))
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
