package health

import (
	"cmp"
	"fmt"
	"slices"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/shell"
)

// Census is what each controller reports about itself while no leader responds. It shows why the quorum is down. It has
// no voter set, because only a leader reports that.
type Census struct {
	// Contacts has each bootstrap address, and the address of each registered controller.
	Contacts []Contact
	// Registered has the ids of the controllers in the metadata, sorted. Only a cluster that has had a
	// leader has registrations.
	Registered evidence.Value[[]int32]
	// Connection is how the user has named the cluster, for the commands in fixes.
	Connection shell.Target
}

// Presence is what responds at the address of a controller.
type Presence string

// The presences.
const (
	Silent   Presence = "silent"   // this client gets no usable response; the node's disk may be intact
	Empty    Presence = "empty"    // an initial voter that waits under --auto, and has no metadata
	Starting Presence = "starting" // --auto has formatted it for a new cluster, and its server does not run yet
	Running  Presence = "running"  // a controller
)

// Contact is the outcome of asking one address.
type Contact struct {
	Address  string
	Presence Presence
	Reason   string                // why the address is silent
	Rejected bool                  // a server runs at the silent address, but TLS or SASL with it fails
	NodeID   evidence.Value[int32] // a waiting node reports it; otherwise from the registration with this address

	// Only a running controller has these.
	Epoch       evidence.Value[int32]
	ClusterID   evidence.Value[string]
	NamedLeader evidence.Value[int32] // the last leader that the controller knows of, which may be gone
	Leads       evidence.Fact
}

func (c Contact) String() string {
	if id, known := c.NodeID.Get(); known {
		return fmt.Sprintf("node %d at %s", id, c.Address)
	}
	return c.Address
}

// ControllerStatus is a Contact in a Status. Its numbers are -1 if they are not known.
type ControllerStatus struct {
	NodeID  int32    `json:"nodeId"`
	Address string   `json:"address"`
	State   Presence `json:"state"`
	Epoch   int32    `json:"epoch"`
	Reason  string   `json:"reason"` // why it is silent
}

func (c Contact) status() ControllerStatus {
	return ControllerStatus{
		NodeID:  numberOf(c.NodeID),
		Address: c.Address,
		State:   c.Presence,
		Epoch:   numberOf(c.Epoch),
		Reason:  c.Reason,
	}
}

// numberOf returns a known number, or else unknownNumber.
func numberOf(v evidence.Value[int32]) int32 {
	if number, known := v.Get(); known {
		return number
	}
	return unknownNumber
}

// sorted returns the contacts in the order of their node ids. Those without a node id come last.
func (c *Census) sorted() []Contact {
	return slices.SortedFunc(slices.Values(c.Contacts), compareContacts)
}

func compareContacts(a, b Contact) int {
	idA, knownA := a.NodeID.Get()
	idB, knownB := b.NodeID.Get()
	switch {
	case knownA && !knownB:
		return -1
	case knownB && !knownA:
		return +1
	}
	return cmp.Or(cmp.Compare(idA, idB), cmp.Compare(a.Address, b.Address))
}

// with returns the sorted contacts that have a presence.
func (c *Census) with(p Presence) []Contact {
	return slices.DeleteFunc(c.sorted(), func(contact Contact) bool { return contact.Presence != p })
}

// ofNode returns the contacts that have a node id. A node may have several addresses, or a copy on another machine.
func (c *Census) ofNode(id int32) (contacts []Contact) {
	for _, contact := range c.Contacts {
		if own, known := contact.NodeID.Get(); known && own == id {
			contacts = append(contacts, contact)
		}
	}
	return contacts
}

// AddCensus adds the controllers, and the verdict on them, to the status of a cluster without a leader.
func (s *Status) AddCensus(c *Census) {
	for _, contact := range c.sorted() {
		s.Controllers = append(s.Controllers, contact.status())
	}
	s.Outage = c.judge()
	if c.mayLackFirstLeader(s.Outage.Cause) {
		s.Outage.Fix += "\n" + formatMistakes()
	}
	if c.mayLackVoterList(s.Outage.Cause) {
		s.Outage.Fix += "\n" + fixDroppedVoters
	}
	s.Outage.MayHaveWrongAddresses = c.mayHaveWrongAddresses(s.Outage.Cause)
	if s.Outage.MayHaveWrongAddresses {
		s.Outage.Fix += "\n" + FixAddressesInLog
	}
	if c.mayRefuseEachOther(s.Outage.Cause) {
		s.Outage.Fix += "\n" + FixSecuredQuorum
	}
}
