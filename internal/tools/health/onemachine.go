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

// OtherAddresses returns what the registered nodes besides the voters of q advertise, by node id. It leaves out the
// addresses that name no machine. A stopped broker counts too, so the view must have all registrations of brokers.
func (v *View) OtherAddresses(q *Quorum) evidence.Value[map[int32][]string] {
	if !v.HasFencedBrokers.IsYes() {
		return evidence.Missing[map[int32][]string]("this command cannot see all brokers")
	}
	others := map[int32][]string{}
	for _, n := range v.Nodes {
		_, isVoter := q.Voter(n.ID)
		named := slices.DeleteFunc(n.advertised(), func(address string) bool { return !addressing.NamesMachine(address) })
		if !isVoter && len(named) > 0 {
			others[n.ID] = named
		}
	}
	return evidence.Of(others)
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
	others, known := s.Others.Get()
	return known && len(others) == 0
}

// isHostOfAllNodes reports whether the other nodes are known to advertise no machine besides that of an address.
func (s DynamicStep) isHostOfAllNodes(address string) bool {
	others, known := s.Others.Get()
	hasOtherHost := func(other string) bool { return !addressing.SameHost(other, address) }
	return known && !slices.ContainsFunc(slices.Concat(slices.Collect(maps.Values(others))...), hasOtherHost)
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
	if others, known := s.Others.Get(); known {
		return problem.Named("node", slices.Sorted(maps.Keys(others))) + " may run on another machine"
	}
	return s.Others.Reason() + ", and one may run on another machine"
}
