package health

import (
	"fmt"
	"slices"

	"kstorage/internal/base/problem"
	"kstorage/internal/config/addressing"
)

// This file judges the addresses that the voters advertise. A static quorum sends votes to the entries in
// controller.quorum.voters, and a dynamic one to the advertised addresses. So a wrong advertised address may go
// unnoticed until the quorum is dynamic, and then it is in the metadata log.

// Advertised has the address of each voter's first controller listener, by node id. It lacks a voter that has not
// registered.
type Advertised map[int32]string

// newAddressesPage is the way out if the metadata log has addresses at which the voters do not reach each other.
const newAddressesPage = `"If all controllers have new addresses" in docs/disaster-recovery.md`

// FixAddressesInLog is a line of the fix for an outage. Only a leader reports the voter set, so a client cannot see
// whether that is the cause.
const FixAddressesInLog = "only if you have started all voters of a dynamic quorum, and they exit or cannot keep " +
	"a leader: their metadata log may have old or wrong addresses, such as localhost. Correcting server.properties " +
	"does not change those; see " + newAddressesPage

// mayHaveWrongAddresses reports whether the addresses in the log may be the cause of an outage. A Kafka voter that
// reaches itself at the address of another one may exit. The remaining ones have then loaded no metadata since their
// start, although they have been in an election. On one machine, each voter may lead for a moment.
func (c *Census) mayHaveWrongAddresses(cause Cause) bool {
	hasEpoch := func(contact Contact) bool { return numberOf(contact.Epoch) > 0 }
	hasRestarted := c.Registered.IsUnknown() && slices.ContainsFunc(c.with(Running), hasEpoch)
	return c.mayRefuseEachOther(cause) || (hasRestarted && (cause == ControllersDown || cause == LeaderUnusable))
}

// sharing names the voters that advertise one address. It returns "" for an empty address.
func sharing(address string, voters []int32) string {
	if address == "" {
		return ""
	}
	return fmt.Sprintf("the %s advertise the same address, %s", problem.Named("voter", voters), address)
}

// conflict adds the effects on a static quorum to a result of sharing.
func conflict(shared string) string {
	return shared + ", so a broker of Kafka 4.2 or newer can lose the leader. If the quorum becomes dynamic, " +
		"these voters may never elect a leader again"
}

// sharedAddressWarnings warns if several voters advertise one address on their first controller listener.
func (v *View) sharedAddressWarnings() []string {
	q := v.Watch.Last
	if !q.Dynamic() {
		advertised, _ := v.Advertised.Get()
		if shared := sharing(addressing.Shared(advertised)); shared != "" {
			p := problem.Problem{What: conflict(shared), Fix: addressing.FixShared}
			return []string{p.Warning()}
		}
		return nil
	}
	address, voters := q.sharedOnAllListeners()
	if address == "" {
		return nil
	}
	return []string{fmt.Sprintf("the %s have the same address, %s, in the metadata log, so the quorum may be "+
		"unable to elect a leader after a restart, even if you correct server.properties; before you correct "+
		"advertised.listeners and restart them, read %s", problem.Named("voter", voters), address, newAddressesPage)}
}

// sharedOnAllListeners returns an address that several voters have, unless a listener tells all voters apart. The
// voter set does not show which listener is the first, and another one may be behind a load balancer.
func (q *Quorum) sharedOnAllListeners() (address string, voters []int32) {
	leader, _ := q.Leader()
	for _, e := range leader.Endpoints {
		addresses := q.addressesOn(e.Listener)
		if len(addresses) < len(q.Voters) { // every voter has the first listener
			continue
		}
		address, voters = addressing.Shared(addresses)
		if address == "" {
			break
		}
	}
	return address, voters
}

// addressesOn returns the addresses that the voter set has for a listener, by node id.
func (q *Quorum) addressesOn(listener string) map[int32]string {
	addresses := map[int32]string{}
	for _, voter := range q.Voters {
		for _, e := range voter.Endpoints {
			if e.Listener == listener {
				addresses[voter.NodeID] = e.Address()
			}
		}
	}
	return addresses
}

// Entries returns the name of the first controller listener of a static quorum, and the addresses in the leader's
// controller.quorum.voters, by node id. Both are empty for a dynamic quorum, and for a leader before Kafka 3.9.
func (q *Quorum) Entries() (listener string, entries map[int32]string) {
	leader, _ := q.Leader()
	if q.Dynamic() || len(leader.Endpoints) == 0 {
		return "", nil
	}
	listener = leader.Endpoints[0].Listener
	return listener, q.addressesOn(listener)
}
