package client

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/parallel"
	"kstorage/internal/config/addressing"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// This file finds a broker that has a copy of another broker's advertised.listeners. It fetches and stays in the ISRs,
// and a broker responds at its address, but no client reaches it.

// sharedResponse is the result of asking a broker for itself at an address.
type sharedResponse struct {
	broker  *health.Node
	address string
	isOwn   evidence.Fact // this broker responds there, and not another one
}

// checkSharedAddresses asks which broker responds, but only for the brokers that have no address of their own. asked
// is the node that has named them.
func (s *surveyor) checkSharedAddresses(ctx context.Context, asked Node) {
	advertisers := s.advertisers()
	var suspects []*health.Node
	for _, id := range slices.Sorted(maps.Keys(s.view.Nodes)) {
		n := s.view.Nodes[id]
		isRunning := n.Unfenced.IsYes() && s.view.Watch.IsUp(id)
		deciding := s.decidingAddresses(n)
		if isRunning && len(deciding) > 0 && !slices.ContainsFunc(deciding, advertisers.isUnique) {
			suspects = append(suspects, n)
		}
	}
	responses := parallel.Map(suspects, func(n *health.Node) sharedResponse {
		r := s.askAtEach(ctx, asked, n, s.decidingAddresses(n))
		if !r.isOwn.IsYes() && s.respondsOnLoopback(ctx, asked, n, advertisers) {
			r.isOwn = evidence.Yes()
		}
		return r
	})
	s.addUncheckedAddresses(responses, advertisers)
	addCopiedAddresses(responses, advertisers)
}

// addUncheckedAddresses marks all brokers at an address for which a response is missing. Their registrations alone
// prove that clients reach at most one of them there.
func (s *surveyor) addUncheckedAddresses(responses []sharedResponse, advertisers advertisers) {
	for _, r := range responses {
		if !r.isOwn.IsUnknown() || r.broker.Shared != nil {
			continue
		}
		shared := &health.SharedAddress{Address: r.address, Brokers: advertisers.of(r.address)}
		for _, id := range shared.Brokers {
			n := s.view.Nodes[id]
			n.Shared = cmp.Or(n.Shared, shared)
		}
		s.unseen("%s share the address %s, so check their advertised.listeners; which of them responds there could "+
			"not be checked: %s", health.NameBrokers(shared.Brokers), r.address, r.isOwn.Reason())
	}
}

// addCopiedAddresses marks the remaining brokers in whose place another broker has responded.
func addCopiedAddresses(responses []sharedResponse, advertisers advertisers) {
	byAddress := map[string]*health.SharedAddress{}
	for _, r := range responses {
		if !r.isOwn.IsNo() || r.broker.Shared != nil {
			continue
		}
		address := normalAddress(r.address)
		if byAddress[address] == nil {
			byAddress[address] = &health.SharedAddress{Address: r.address, Brokers: advertisers.of(address)}
		}
		shared := byAddress[address]
		shared.Copies = append(shared.Copies, r.broker.ID)
		r.broker.Shared = shared
	}
}

// decidingAddresses returns the addresses that show whether clients reach a broker. A listener on loopback is meant for
// each broker's own machine, so it counts only if the broker has no other. A client of a broker cannot know that,
// because it sees only one listener.
func (s *surveyor) decidingAddresses(n *health.Node) []string {
	forOtherMachines := slices.DeleteFunc(slices.Clone(n.BrokerListeners), addressing.IsLoopback)
	if len(forOtherMachines) == 0 && s.cluster.options.Controllers {
		return n.BrokerListeners
	}
	return forOtherMachines
}

// askAtEach returns one of the addresses at which the broker n responds itself, else one at which another broker does.
func (s *surveyor) askAtEach(ctx context.Context, asked Node, n *health.Node, addresses []string) sharedResponse {
	result := sharedResponse{n, addresses[0], evidence.Unknown("that listener lacks the security.protocol of this client")}
	limit := s.timeFor(nodeTimeout) / time.Duration(2*len(addresses)) // for each of two attempts
	for _, address := range addresses {
		if !slices.Contains(n.UsableListeners, address) {
			continue
		}
		listener := asked.other(n.ID, address)
		isOwn := s.respondsAt(ctx, listener, limit)
		if isOwn.IsUnknown() { // one lost request must not decide
			isOwn = s.respondsAt(ctx, listener, limit)
		}
		if isOwn.IsYes() {
			return sharedResponse{n, address, isOwn}
		}
		if !result.isOwn.IsNo() {
			result = sharedResponse{n, address, isOwn}
		}
	}
	return result
}

// respondsOnLoopback reports whether the broker n responds at an address that only it advertises. As n shares all its
// deciding addresses, that one is on loopback. The address alone proves nothing: a copy of a container must publish
// another port, even if it keeps all other listeners.
func (s *surveyor) respondsOnLoopback(ctx context.Context, asked Node, n *health.Node, advertisers advertisers) bool {
	own := slices.DeleteFunc(slices.Clone(n.BrokerListeners), func(a string) bool { return !advertisers.isUnique(a) })
	return len(own) > 0 && s.askAtEach(ctx, asked, n, own).isOwn.IsYes()
}

// respondsAt finds out whether the broker at an address has the id of n. No response names its sender, but a broker
// refuses to describe the settings of another id.
func (s *surveyor) respondsAt(ctx context.Context, n Node, limit time.Duration) evidence.Fact {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	_, err := s.cluster.askConfigs(ctx, n, remote.NodeSettings(n.ID, rolesKey))
	switch {
	case err == nil:
		return evidence.Yes()
	case errors.Is(err, kerr.InvalidRequest):
		return evidence.No()
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		return evidence.Unknown(deniedConfigs)
	}
	return evidence.Unknown("%s", remote.Classify(err).Reason)
}
