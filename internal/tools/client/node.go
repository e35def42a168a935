package client

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/hostport"
	"kstorage/internal/config/addressing"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/tools/remote"
)

// unknownID is the id of a node that the client knows only by its address.
const unknownID = -1

// Node is a node of the cluster.
type Node struct {
	ID      int32                         `json:"nodeId"` // or unknownID
	Address string                        `json:"address"`
	cluster *kmsg.DescribeClusterResponse // what this node, or the one that named it, said about the cluster
	member  *remote.Member                // nil: the user has named the address, and not the cluster
	active  bool                          // it is asked because it is the active controller
	routed  bool                          // routeAmong has chosen its address
}

// nodeAt returns the node at a bootstrap address.
func nodeAt(address string) Node { return Node{ID: unknownID, Address: address} }

func (n Node) String() string {
	if n.ID == unknownID {
		return n.Address
	}
	return fmt.Sprintf("node %d at %s", n.ID, n.route())
}

// route returns the address to which the requests for the node go.
func (n Node) route() string {
	if n.member == nil {
		return n.Address
	}
	return n.member.Route()
}

// askedAt returns the bootstrap address whose node has described the cluster.
func (n Node) askedAt() string {
	if n.member == nil {
		return n.Address
	}
	return n.member.NamedBy
}

func sameAddress(a, b Node) bool { return a.Address == b.Address }

// other returns a node of the same cluster, at an address that the cluster has named.
func (n Node) other(id int32, address string) Node {
	member := &remote.Member{ID: id, Address: address, ClusterID: n.cluster.ClusterID, NamedBy: n.askedAt()}
	return Node{ID: id, Address: address, cluster: n.cluster, member: member}
}

// mayBeTunnel reports whether the cluster was asked at an address that it does not advertise.
func (n Node) mayBeTunnel() bool {
	asked := normalAddress(n.askedAt())
	return !slices.ContainsFunc(n.cluster.Brokers, func(b kmsg.DescribeClusterResponseBroker) bool {
		return normalAddress(hostport.Join(b.Host, b.Port)) == asked
	})
}

// members returns the brokers, or the controllers, that the node knows.
func (n Node) members() []Node {
	var out []Node
	for _, b := range n.cluster.Brokers {
		out = append(out, n.other(b.NodeID, hostport.Join(b.Host, b.Port)))
	}
	slices.SortFunc(out, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
	mayBeTunnel := n.mayBeTunnel()
	listsControllers := remote.EndpointType(n.cluster.EndpointType) == remote.Controller
	for _, m := range out {
		m.member.MayBeAtTunnel = mayBeTunnel
		m.member.Leads = listsControllers && m.ID == n.cluster.ControllerID
	}
	return out
}

// leader returns the active controller, if the node lists it.
func (n Node) leader() (_ Node, isListed bool) {
	for _, m := range n.members() {
		if m.ID == n.cluster.ControllerID {
			m.active = true
			return m, true
		}
	}
	return Node{}, false
}

// withLeader returns the node as if it had listed this active controller.
func (n Node) withLeader(id int32, at raft.Endpoint) Node {
	isLeader := func(b kmsg.DescribeClusterResponseBroker) bool { return b.NodeID == id }
	others := slices.DeleteFunc(slices.Clone(n.cluster.Brokers), isLeader)
	cluster := *n.cluster
	cluster.ControllerID = id
	cluster.Brokers = append(others, kmsg.DescribeClusterResponseBroker{NodeID: id, Host: at.Host, Port: int32(at.Port)})
	n.cluster = &cluster
	return n
}

// isRegisteredController reports whether n is a controller at the address that it has registered.
func (n Node) isRegisteredController() bool {
	listsControllers := remote.EndpointType(n.cluster.EndpointType) == remote.Controller
	isSame := func(m Node) bool { return m.ID == n.ID && sameAddress(m, n) }
	return listsControllers && slices.ContainsFunc(n.members(), isSame)
}

// routeAmong returns the controller n at an address where none of the other controllers can respond in its place.
// entries has those of the static voters by id, and may be nil.
func (n Node) routeAmong(controllers []Node, entries map[int32]string, bootstrap []string) Node {
	registered := func(c Node) addressing.Registered {
		return addressing.Registered{ID: c.ID, Advertised: c.Address, Entry: entries[c.ID]}
	}
	var all []addressing.Registered
	for _, c := range controllers {
		all = append(all, registered(c))
	}
	route := addressing.RouteTo(registered(n), all, bootstrap)
	n = n.at(route.Address)
	n.member.MustShowID = route.Ambiguous
	n.routed = true
	return n
}

// at returns the same member at another address.
func (n Node) at(address string) Node {
	member := *n.member
	member.Address = address
	n.member = &member
	n.Address = address
	return n
}
