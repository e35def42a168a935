package health

import (
	"cmp"
	"fmt"
	"slices"

	"kstorage/internal/evidence"
)

// Census is what a client has seen of the controllers while no leader responds. It has no voter set, because only a
// leader reports that.
type Census struct {
	// Contacts has each bootstrap address, and the address of each registered controller.
	Contacts []Contact
	// Registered has the ids of the controllers in the metadata, sorted. If it is known, the cluster has had a leader.
	Registered evidence.Value[[]int32]
}

// Presence is what responds at the address of a controller.
type Presence string

// The presences.
const (
	Silent   Presence = "silent"   // nothing, or nothing that this client can ask; the disk may be intact
	Empty    Presence = "empty"    // an initial voter that waits under --auto, and has no metadata
	Starting Presence = "starting" // --auto has formatted it for a new cluster, and its server does not run yet
	Running  Presence = "running"  // a controller
)

// Contact is the outcome of asking one address.
type Contact struct {
	Address  string
	Presence Presence
	Reason   string                // why it is silent
	NodeID   evidence.Value[int32] // from a waiting node itself, else from the registration with this address

	// Only a running controller has these.
	Epoch       evidence.Value[int32]
	ClusterID   evidence.Value[string]
	NamedLeader evidence.Value[int32] // the last leader that it knows of, which may be gone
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
		NodeID: numberOf(c.NodeID), Address: c.Address, State: c.Presence, Epoch: numberOf(c.Epoch), Reason: c.Reason,
	}
}

// numberOf returns a number for a report, with -1 for an unknown one.
func numberOf(v evidence.Value[int32]) int32 {
	if number, known := v.Get(); known {
		return number
	}
	return -1
}

// sorted returns the contacts by node id, and then those without one by address.
func (c *Census) sorted() []Contact {
	return slices.SortedFunc(slices.Values(c.Contacts), func(a, b Contact) int {
		if a.NodeID.IsUnknown() != b.NodeID.IsUnknown() {
			return cmp.Compare(numberOf(b.NodeID), numberOf(a.NodeID))
		}
		return cmp.Or(cmp.Compare(numberOf(a.NodeID), numberOf(b.NodeID)), cmp.Compare(a.Address, b.Address))
	})
}

func (c *Census) with(p Presence) []Contact {
	return slices.DeleteFunc(c.sorted(), func(contact Contact) bool { return contact.Presence != p })
}

// AddCensus adds the controllers, and the verdict on them, to the status of a cluster without a leader.
func (s *Status) AddCensus(c *Census) {
	for _, contact := range c.sorted() {
		s.Controllers = append(s.Controllers, contact.status())
	}
	s.Outage = c.judge()
}
