package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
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
	advertisers := s.advertisers()
	var failures []string
	for _, n := range addresses {
		if owners := advertisers.of(n.Address); len(owners) > 1 {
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

// advertisers has the unfenced brokers of each address, by its normalAddress. A fenced one does not count, because a
// broker with a new id may have taken over its address.
type advertisers map[string][]int32

func (s *surveyor) advertisers() advertisers {
	all := advertisers{}
	for _, id := range slices.Sorted(maps.Keys(s.view.Nodes)) {
		n := s.view.Nodes[id]
		for _, listener := range n.BrokerListeners {
			address := normalAddress(listener)
			if n.Unfenced.IsYes() && !slices.Contains(all[address], id) {
				all[address] = append(all[address], id)
			}
		}
	}
	return all
}

// of returns the brokers that have an address, in order.
func (a advertisers) of(address string) []int32 { return a[normalAddress(address)] }

// isUnique reports whether at most one broker has an address.
func (a advertisers) isUnique(address string) bool { return len(a.of(address)) < 2 }

// normalAddress returns one spelling for the addresses that are the same without a look at the DNS.
func normalAddress(address string) string {
	host, port, _ := net.SplitHostPort(strings.ToLower(address))
	if host == "127.0.0.1" || host == "::1" {
		host = "localhost"
	}
	return net.JoinHostPort(strings.TrimSuffix(host, "."), port)
}
