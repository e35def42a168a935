package client

import (
	"cmp"
	"path/filepath"
	"slices"

	"kstorage/internal/config"
	"kstorage/internal/config/addressing"
	"kstorage/internal/tools/remote"
	"kstorage/metaprops"
)

// This file keeps a command that has a node's configuration in the cluster of that node. A second cluster on a machine
// often keeps Kafka's shipped controller.quorum.bootstrap.servers, which leads to the first one.

// ownCluster is what shows the cluster of a node. The zero value accepts any cluster.
type ownCluster struct {
	id       string // "": not known
	source   string // the file, or the address, that has shown id
	setting  string // has the bootstrap addresses
	fallback string // the shipped list, if other addresses are asked first

	fallbackIsOwn bool // the fallback has last shown id
}

// NewClusterOfNode is NewCluster for the cluster to which a node belongs. It takes Options.Bootstrap from the node's
// configuration, and passes over the addresses whose cluster id is not that in the node's meta.properties.
func NewClusterOfNode(o Options, conf *config.Config) *Cluster {
	own := ownCluster{setting: "controller.quorum.bootstrap.servers"}
	if len(conf.BootstrapServers) == 0 {
		own.setting = "controller.quorum.voters"
	}
	own.id, own.source = storedClusterID(conf)
	o.Bootstrap, own.fallback = addressesOfNode(conf)
	if own.id == "" && !mayJoinThroughList(conf) { // nothing would show that the fallback leads to another cluster
		own.fallback = ""
	}
	c := NewCluster(o)
	c.discovery.own = own
	if own.fallback != "" { // it is not in Options.Bootstrap, so no survey warns of it
		c.discovery.bootstrap = slices.Concat(o.Bootstrap, []string{own.fallback})
	}
	return c
}

// addressesOfNode returns the bootstrap addresses for a node's cluster. The fallback is asked after them, or is "".
func addressesOfNode(conf *config.Config) (addresses []string, fallback string) {
	list := remote.ControllerAddresses(conf)
	if !conf.IsController || !addressing.IsShippedList(list) {
		return list, ""
	}
	addresses = remote.VoterAddresses(conf)
	if len(addresses) == 0 {
		own := conf.Addresses()
		addresses = []string{addressing.OwnController(own.Advertised, own.Listener)}
	}
	for _, address := range addresses {
		if addressing.Same(address, addressing.Shipped) {
			return addresses, ""
		}
	}
	return addresses, list[0] // the node may be about to join the controller that is there
}

// sourceOfAddress names the setting from which a command has a bootstrap address, and where it is set.
func sourceOfAddress(conf *config.Config, address string) string {
	setting := "listeners" // of a controller whose list is the shipped one
	switch {
	case len(conf.BootstrapServers) > 0 && slices.Contains(remote.ControllerAddresses(conf), address):
		setting = "controller.quorum.bootstrap.servers"
	case slices.Contains(remote.VoterAddresses(conf), address):
		setting = "controller.quorum.voters"
	case conf.Has("advertised.listeners") && address == conf.Addresses().Advertised:
		setting = "advertised.listeners"
	}
	return setting + ", " + conf.Source(setting)
}

// mayJoinThroughList reports whether a controller is known to be in no cluster yet, and has no static voters to join.
func mayJoinThroughList(conf *config.Config) bool {
	return len(conf.QuorumVoters) == 0 && metadataDir(conf).State == metaprops.Empty
}

// storedClusterID returns the cluster id of a node, and the file that has it. Both are "" if no readable file has one.
// A file with another node id does not count: the configuration may have been copied from another machine.
func storedClusterID(conf *config.Config) (id, file string) {
	// One directory at a time, so that a data disk that hangs does not stop the command.
	for _, path := range append([]string{conf.MetadataLogDir}, conf.LogDirs...) {
		dir := metaprops.Load([]string{path}, "", nil).Dirs[0]
		isOwn := dir.State == metaprops.Formatted && dir.Properties.NodeID == conf.NodeID
		if isOwn && dir.Properties.ClusterID != "" {
			absolute, _ := filepath.Abs(dir.File()) // a relative path may lead to a leftover in the working directory
			return dir.Properties.ClusterID, cmp.Or(absolute, dir.File())
		}
	}
	return "", ""
}

// admit returns a foreignClusterError if n, at a bootstrap address, has described another cluster. Without a stored id,
// the node's own controllers show it, so that a later attempt does not go on in the cluster at the fallback.
func (o *ownCluster) admit(n Node) error {
	id := n.cluster.ClusterID
	isOwnController := o.fallback != "" && n.Address != o.fallback
	if o.id == "" && isOwnController {
		o.id = id
		o.source = n.Address
	}
	if n.Address == o.fallback {
		o.fallbackIsOwn = id != "" && id == o.id
	}
	if o.id == "" || id == "" || id == o.id {
		return nil
	}
	return foreignClusterError{address: n.Address, id: id}
}

// isUnchecked reports whether an address is the fallback, and nothing would show that it leads to another cluster.
func (o *ownCluster) isUnchecked(address string) bool { return address == o.fallback && o.id == "" }

// withCheckedFallback adds the fallback to addresses, if it has shown the id of the node's cluster.
func (o *ownCluster) withCheckedFallback(addresses []string) []string {
	if !o.fallbackIsOwn {
		return addresses
	}
	return slices.Concat(addresses, []string{o.fallback})
}
