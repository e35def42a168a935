package client

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/hostport"
)

// unknownID is the id of a node that the client knows only by its address.
const unknownID = -1

// Node is a node of the cluster.
type Node struct {
	ID      int32                         `json:"nodeId"` // or unknownID
	Address string                        `json:"address"`
	cluster *kmsg.DescribeClusterResponse // what this node, or the one that named it, said about the cluster
	active  bool                          // it is asked because it is the active controller
}

func nodeAt(address string) Node { return Node{ID: unknownID, Address: address} }

func (n Node) String() string {
	if n.ID == unknownID {
		return n.Address
	}
	return fmt.Sprintf("node %d at %s", n.ID, n.Address)
}

// members returns the brokers, or the controllers, that the node knows.
func (n Node) members() []Node {
	var out []Node
	for _, b := range n.cluster.Brokers {
		address := hostport.Join(b.Host, b.Port)
		out = append(out, Node{ID: b.NodeID, Address: address, cluster: n.cluster})
	}
	slices.SortFunc(out, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
	return out
}
