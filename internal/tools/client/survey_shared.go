package client

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/parallel"
	"kstorage/internal/base/problem"
	"kstorage/internal/config/addressing"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// This file finds a broker that has a copy of another broker's advertised.listeners. It fetches and stays in the ISRs,
// and a broker responds at its address, but no client reaches it.

// sharedResponse is the result of asking a broker for itself at an address that it shares.
type sharedResponse struct {
	address string
	isOwn   evidence.Fact // this broker responds there, and not another one
}

// checkSharedAddresses asks which broker responds, but only for the brokers that have no address of their own. asked
// is the node that has named them.
func (s *surveyor) checkSharedAddresses(ctx context.Context, asked Node) {
	advertisers := s.advertisers()
	isOwn := func(address string) bool { return len(advertisers.of(address)) < 2 }
	var suspects []*health.Node
	for _, id := range slices.Sorted(maps.Keys(s.view.Nodes)) {
		n := s.view.Nodes[id]
		isRunning := n.Unfenced.IsYes() && s.view.Watch.IsUp(id)
		if isRunning && !slices.ContainsFunc(n.BrokerListeners, isOwn) && len(s.decidingAddresses(n)) > 0 {
			suspects = append(suspects, n)
		}
	}
	responses := parallel.Map(suspects, func(n *health.Node) sharedResponse { return s.askAtShared(ctx, asked, n) })
	hasWarned := map[string]bool{}
	for i, r := range responses {
		brokers := advertisers.of(r.address)
		switch {
		case r.isOwn.IsNo():
			others := slices.DeleteFunc(slices.Clone(brokers), func(id int32) bool { return id == suspects[i].ID })
			suspects[i].Copied = &health.CopiedAddress{Address: r.address, Brokers: others}
		case r.isOwn.IsUnknown() && !hasWarned[normalAddress(r.address)]:
			hasWarned[normalAddress(r.address)] = true
			s.unseen("%s share the address %s, so check their advertised.listeners; which of them responds there could "+
				"not be checked: %s", problem.Named("broker", brokers), r.address, r.isOwn.Reason())
		}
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

// askAtShared returns an address at which the broker n responds itself, else one at which another broker does.
func (s *surveyor) askAtShared(ctx context.Context, asked Node, n *health.Node) sharedResponse {
	deciding := s.decidingAddresses(n)
	result := sharedResponse{deciding[0], evidence.Unknown("that listener lacks the security.protocol of this client")}
	limit := s.timeFor(nodeTimeout) / time.Duration(2*len(deciding)) // for each of two attempts
	for _, address := range deciding {
		if !slices.Contains(n.UsableListeners, address) {
			continue
		}
		listener := asked.other(n.ID, address)
		isOwn := s.respondsAt(ctx, listener, limit)
		if isOwn.IsUnknown() { // one lost request must not pass a broker
			isOwn = s.respondsAt(ctx, listener, limit)
		}
		if isOwn.IsYes() {
			return sharedResponse{address, isOwn}
		}
		if !result.isOwn.IsNo() {
			result = sharedResponse{address, isOwn}
		}
	}
	return result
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
