package health

import (
	"maps"
	"slices"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/problem"
	"kstorage/internal/config/addressing"
)

// This file judges whether a whole cluster runs on one machine, so that a dynamic quorum may store loopback addresses.
// The leader's controller.quorum.voters is no proof, because a broker on another machine has its own list.

// ListsLoopback reports whether a static voter is listed by an address that names no machine. The step to a dynamic
// quorum then depends on the registrations of the other nodes.
func (q *Quorum) ListsLoopback() bool {
	_, entries := q.Entries()
	isLoopback := func(entry string) bool { return !addressing.NamesMachine(entry) }
	return slices.ContainsFunc(slices.Collect(maps.Values(entries)), isLoopback)
}

// NodesElsewhere returns the registered nodes that may run on another machine than the voters of q, because they
// advertise a machine's address. A stopped broker counts too, so an empty result needs all registrations of brokers.
func (v *View) NodesElsewhere(q *Quorum) evidence.Value[[]int32] {
	var ids []int32
	for _, n := range v.sortedNodes() {
		_, isVoter := q.Voter(n.ID)
		if !isVoter && slices.ContainsFunc(n.advertised(), addressing.NamesMachine) {
			ids = append(ids, n.ID)
		}
	}
	if ids == nil && !v.HasFencedBrokers.IsYes() {
		return evidence.Missing[[]int32]("this command cannot see all brokers")
	}
	return evidence.Of(ids)
}

// advertised returns the addresses of the node that the client has seen.
func (n *Node) advertised() []string {
	addresses := slices.Clone(n.BrokerListeners)
	for _, registered := range []evidence.Value[string]{n.BrokerAddress, n.ControllerAddress} {
		if address, known := registered.Get(); known {
			addresses = append(addresses, address)
		}
	}
	return addresses
}

func (s DynamicStep) hasNoNodeElsewhere() bool {
	ids, known := s.Elsewhere.Get()
	return known && ids == nil
}

// isOnOneMachine reports whether all voters are listed on loopback, and no other node advertises a machine's address.
func (s DynamicStep) isOnOneMachine() bool { return !s.listsMachine() && s.hasNoNodeElsewhere() }

// mayBeOnOneMachine reports whether only the other nodes keep the step of a release from counting on one machine.
func (s DynamicStep) mayBeOnOneMachine() bool {
	return s.Request == WithRelease && !s.listsMachine() && !s.hasNoNodeElsewhere()
}

func (s DynamicStep) listsMachine() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(s.Entries)), addressing.NamesMachine)
}

// doubtOfOneMachine says why the voters' loopback entries do not show that all nodes run on one machine.
func (s DynamicStep) doubtOfOneMachine() string {
	if ids, known := s.Elsewhere.Get(); known {
		return problem.Named("node", ids) + " may run on another machine"
	}
	return s.Elsewhere.Reason() + ", and one may run on another machine"
}
