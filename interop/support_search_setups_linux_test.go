//go:build interop

package interop

import (
	"fmt"
	"strings"
)

// The machines of TestAddressSearch, by number. Those up to searchVoters run the voters. A node's id is the number of
// its machine.
const (
	searchVoters = 3
	searchBroker = 4
	searchRunner = 5 // of a CI job; it runs no node, and resolves no name
)

// naming says what the lists of voters contain, and which machine resolves which name. All nodes resolve the lists.
type naming string

const (
	ipsWithDNS       naming = "IPs with DNS"
	ipsWithoutDNS    naming = "IPs without DNS"
	ipsWithVotersDNS naming = "IPs with DNS for voters"
	machineNames     naming = "machine names"
	podNames         naming = "pods"
	serviceNames     naming = "containers" // a container gets a new name of its own at each full stop
	bareNames        naming = "bare names" // only the machine itself knows its domain
)

var namings = []naming{ipsWithDNS, ipsWithoutDNS, ipsWithVotersDNS, machineNames, podNames, serviceNames, bareNames}

// listedHost returns the host by which the lists name a machine.
func (n naming) listedHost(id int) string {
	switch n {
	case machineNames, serviceNames, bareNames:
		return fmt.Sprintf("kafka%d", id)
	case podNames:
		return fmt.Sprintf("kafka%d.kafka", id)
	}
	return networkIP(id)
}

func (n naming) listsNames() bool { return n.listedHost(1) != networkIP(1) }

// canonicalName returns what `hostname -f` prints on a machine, after a number of full stops.
func (n naming) canonicalName(id, stops int) string {
	switch n {
	case podNames:
		return n.listedHost(id) + ".default.svc.cluster.local"
	case serviceNames:
		return fmt.Sprintf("c0ffee%03d%03d", stops, id)
	case bareNames:
		return n.listedHost(id) + ".localdomain"
	}
	return fmt.Sprintf("kafka%d", id)
}

func (n naming) hostName(id, stops int) string {
	name, _, _ := strings.Cut(n.canonicalName(id, stops), ".")
	return name
}

// resolvesOthers reports whether a node resolves the canonical names of the other nodes.
func (n naming) resolvesOthers(id int) bool {
	switch n {
	case ipsWithoutDNS, bareNames:
		return false
	case ipsWithVotersDNS:
		return id <= searchVoters
	}
	return true
}

// hostsFile returns the /etc/hosts of a node, which also stands in for DNS.
func (n naming) hostsFile(id, stops int) string {
	lines := []string{networkIP(id) + " " + n.canonicalName(id, stops) + " " + n.hostName(id, stops)}
	for other := 1; other <= searchBroker; other++ {
		ip := networkIP(other)
		if other != id && n.resolvesOthers(id) {
			lines = append(lines, ip+" "+n.canonicalName(other, stops))
		}
		if listed := n.listedHost(other); listed != ip {
			lines = append(lines, ip+" "+listed)
		}
	}
	return strings.Join(lines, "\n")
}

// listenerKind says what a controller listener advertises. Each but boundListener is a wildcard.
type listenerKind string

const (
	boundListener       listenerKind = "bound" // to the listed address
	advertisesListed    listenerKind = "listed"
	advertisesNothing   listenerKind = "nothing"
	advertisesName      listenerKind = "name"
	advertisesLocalhost listenerKind = "localhost"
)

// listenerScope says which voters have a kind of listener.
type listenerScope string

const (
	onAllVoters listenerScope = "all"
	onLastVoter listenerScope = "one" // the others advertise their listed addresses
)

// voterListeners describes the controller listeners of a cluster.
type voterListeners struct {
	kind  listenerKind
	scope listenerScope
}

var searchListeners = []voterListeners{
	{boundListener, onAllVoters},
	{advertisesListed, onAllVoters},
	{advertisesNothing, onAllVoters},
	{advertisesNothing, onLastVoter},
	{advertisesName, onAllVoters},
	{advertisesName, onLastVoter},
	{advertisesLocalhost, onAllVoters},
	{advertisesLocalhost, onLastVoter},
}

func (l voterListeners) kindOf(id int) listenerKind {
	if l.scope == onLastVoter && id != searchVoters {
		return advertisesListed
	}
	return l.kind
}

// searchCase is one combination of the search.
type searchCase struct {
	way       quorumWay
	naming    naming
	listeners voterListeners
}

func allSearchCases() (cases []searchCase) {
	for _, way := range quorumWays {
		for _, naming := range namings {
			for _, listeners := range searchListeners {
				cases = append(cases, searchCase{way, naming, listeners})
			}
		}
	}
	return cases
}

func (s searchCase) name() string {
	return fmt.Sprintf("%s/%s/%s on %s", s.way, s.naming, s.listeners.kind, s.listeners.scope)
}

// advertisesCanonicalName reports whether a voter advertises its machine's name at the end of the way. A wildcard that
// advertises nothing stands for the voter's entry in controller.quorum.voters, and without one for that name.
func (s searchCase) advertisesCanonicalName() bool {
	if s.listeners.kind == advertisesNothing {
		return !s.way.beginsStatic() || s.way == wayStep3
	}
	return s.listeners.kind == advertisesName
}

// keepsListedAddresses reports whether each voter advertises its listed address. A pod's name with the cluster's domain
// counts as that address. But --auto decides by the exact text of advertised.listeners whether a voter may bootstrap.
func (s searchCase) keepsListedAddresses() bool {
	if s.advertisesCanonicalName() {
		needsExactText := s.way == wayAuto && s.listeners.kind == advertisesName
		return s.naming == machineNames || (s.naming == podNames && !needsExactText)
	}
	return s.listeners.kind != advertisesLocalhost
}

// isUnguarded reports whether the manual states the case as a limit: no command sees that a name will change.
func (s searchCase) isUnguarded() bool {
	advertisesChangingName := s.naming == serviceNames && s.advertisesCanonicalName()
	return advertisesChangingName && (s.way == wayAddController || s.way == wayStep3)
}
