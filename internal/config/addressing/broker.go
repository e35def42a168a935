package addressing

import (
	"fmt"
	"slices"
	"strings"

	"kstorage/features"
	"kstorage/internal/base/problem"
)

// Responder is what a connection from the broker's machine finds at the leader's advertised address.
type Responder int

// The responders. The zero value has not been checked, and is no fault.
const (
	Unchecked  Responder = iota
	Leader               // the leader itself
	Follower             // another node of the cluster
	NoNode               // the connection fails, or leads to no controller of the cluster
	Unresolved           // the name does not resolve for a static program, although it may for Java
)

// BrokerRoute is how a node with the broker role would reach the leader of a static quorum.
type BrokerRoute struct {
	File       File
	LeaderID   int32
	Advertised string // by the leader
	Responder  Responder
}

// NeedsAdvertised reports whether Fault depends on the leader's advertised address. A voter is never held back for it,
// because the quorum may need that voter.
func (r BrokerRoute) NeedsAdvertised() bool {
	_, isListed := r.File.Entries[r.LeaderID]
	_, votes := r.File.Entries[r.File.NodeID]
	return isListed && !votes
}

// NeedsResponder reports whether the advertised address is another one than the entry, which the caller has reached.
func (r BrokerRoute) NeedsResponder() bool {
	return r.Advertised != "" && !Same(r.File.Entries[r.LeaderID], r.Advertised)
}

// BrokerFault says why a Kafka broker does not run, or may not survive a change of the leader.
type BrokerFault struct {
	problem.Problem

	stopsAll   bool // it stops a broker of every known release
	stopsNewer bool // it stops a broker that does not return to the static voters
}

// Stops reports whether a broker of a release is known to exit or to hang.
func (f *BrokerFault) Stops(release *features.Release) bool {
	return f.stopsAll || (f.stopsNewer && !release.ReturnsToStaticVoters())
}

const fixCopyEntries = "copy the line controller.quorum.voters from a controller's configuration to this node's"

// Warnings returns the fault as one line. It also warns if the node lacks the entry of a follower among voters.
func (r BrokerRoute) Warnings(voters []int32) (warnings []string) {
	if fault := r.Fault(); fault != nil {
		warnings = append(warnings, fault.Warning())
	}
	isListed := func(id int32) bool { return r.File.Entries[id] != "" }
	missing := slices.DeleteFunc(slices.Clone(voters), isListed)
	if len(missing) == 0 || !isListed(r.LeaderID) { // without the leader, the fault has the same fix
		return warnings
	}
	return append(warnings, fmt.Sprintf("the quorum is static, but controller.quorum.voters of this node lacks %s, so "+
		"a Kafka broker is fenced whenever the leader is missing from that list; %s",
		problem.Named("voter", missing), fixCopyEntries))
}

// Fault returns what is wrong with the route for a Kafka broker, or nil.
func (r BrokerRoute) Fault() *BrokerFault {
	if _, isListed := r.File.Entries[r.LeaderID]; !isListed {
		return &BrokerFault{
			Problem: problem.Problem{
				What: fmt.Sprintf("the quorum is static, but this node has no entry for its leader, node %d, in "+
					"controller.quorum.voters, so a Kafka broker cannot register", r.LeaderID),
				Fix: fixCopyEntries,
			},
			stopsAll: true,
		}
	}
	if r.Responder == Unchecked || r.Responder == Leader {
		return nil
	}
	fault := &BrokerFault{Problem: problem.Problem{
		What: fmt.Sprintf("node %d leads, but advertises %s, %s; a Kafka broker fetches the metadata at that address",
			r.LeaderID, r.Advertised, r.Responder.clause()),
		Fix: BrokersFirst(fmt.Sprintf("in advertised.listeners of node %d, give the controller listener an address that "+
			"the brokers reach, such as %s, and restart that node", r.LeaderID, r.File.Entries[r.LeaderID])),
	}}
	if len(r.File.Entries) == 1 { // the broker runs, at least until the leader restarts
		return fault
	}
	fault.Fix += "; check the other voters too"
	// Kafka's follower keeps the connection, so the broker never returns to its list.
	fault.stopsNewer = r.Responder == Follower || (r.Responder == NoNode && !r.listMayReachLeader())
	if fault.stopsNewer && r.Responder == NoNode {
		fault.AddFix("or leave the voters as they are, and set controller.quorum.bootstrap.servers=" +
			strings.Join(addressesOf(r.File.Entries), ",") + " on this node")
	}
	return fault
}

func (r Responder) clause() string {
	switch r {
	case Follower:
		return "where this machine reaches another controller"
	case Unresolved:
		return "which this program cannot resolve"
	}
	return "where this machine does not reach it"
}

// listMayReachLeader reports whether the list has an address that is not known to be another voter's. The broker
// returns to its list after each failed connection, and fetches there.
func (r BrokerRoute) listMayReachLeader() bool {
	leader := File{NodeID: r.LeaderID, Entries: r.File.Entries}
	return slices.ContainsFunc(r.File.List, func(address string) bool {
		_, isOtherVoter := leader.otherVoterAt(address)
		return !isOtherVoter
	})
}
