package recovery

import (
	"maps"
	"slices"

	"kstorage/internal/base/hostport"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/storage/storedlog"
)

// peer is another controller, with all that the copies and the configuration know about it.
type peer struct {
	nodeID    int32
	votes     bool // it is a voter of the quorum that the recovery replaces
	addresses []string
}

// peers returns the other controllers that may run. --lost excludes a former controller, because another program may
// use its address. It never excludes a voter.
func (s *Survey) peers(o Options) (peers []peer, votersKnown bool) {
	peers, votersKnown = s.knownControllers(o)
	return slices.DeleteFunc(peers, func(p peer) bool { return !p.votes && o.declaresLost(p.nodeID) }), votersKnown
}

// knownControllers returns the other controllers by node id. They include observers, which the lost records may have
// made voters. votersKnown is false if no copy names any controller, not even this one.
func (s *Survey) knownControllers(o Options) (peers []peer, votersKnown bool) {
	if len(s.Copies) == 0 {
		return nil, false
	}
	from := s.furthest()
	byID := map[int32]peer{}
	add := func(id int32, votes bool, addresses []string) {
		p := byID[id]
		byID[id] = peer{nodeID: id, votes: p.votes || votes, addresses: append(p.addresses, addresses...)}
	}
	for _, c := range s.Copies {
		// The furthest copy has the voters of a dynamic quorum. Those of a static quorum are in the configuration of each
		// node, so a single copy may lack some, and all copies count.
		namesPresentVoters := c == from || !from.Dynamic
		for _, v := range c.Voters {
			add(v.NodeID, namesPresentVoters, v.Addresses)
		}
	}
	if from.Image != nil {
		for _, r := range from.Image.Controllers() {
			add(r.ID, false, addressesOf(r.Endpoints))
		}
	}
	votersKnown = len(byID) > 0
	for _, v := range o.StaticVoters {
		add(v.NodeID, !from.Dynamic, v.Addresses)
	}
	delete(byID, o.self())
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		p := byID[id]
		// Below 3.7-IV0, controllers do not register. The broker port of a combined node shows whether its process runs.
		if p.votes && len(p.addresses) == 0 && s.isCombined(p) {
			p.addresses = s.brokerAddresses(id)
		}
		peers = append(peers, p)
	}
	return peers, votersKnown
}

// isCombined reports whether a controller is also a registered broker.
func (s *Survey) isCombined(p peer) bool {
	image := s.furthest().Image
	return image != nil && image.Broker(p.nodeID) != nil
}

func addressesOf(endpoints []metadata.Endpoint) (addresses []string) {
	for _, e := range endpoints {
		addresses = append(addresses, hostport.Join(e.Host, e.Port))
	}
	return addresses
}

// controllerAddresses returns each address at which another controller may run.
func (s *Survey) controllerAddresses(o Options) []string {
	addresses := slices.Clone(o.BootstrapServers)
	peers, _ := s.peers(o)
	for _, p := range peers {
		addresses = append(addresses, p.addresses...)
	}
	own := storedlog.VoterOf(o.Controller).Addresses // the node is stopped, but a proxy in front of it may respond
	slices.Sort(addresses)
	return slices.DeleteFunc(slices.Compact(addresses), func(a string) bool { return slices.Contains(own, a) })
}

// maxWitnesses keeps the connections of a large cluster far below the usual limit of open files.
const maxWitnesses = 64

// witnessAddresses returns addresses of other brokers, the unfenced ones first. One that accepts a connection shows
// that this machine reaches the cluster's network.
func (s *Survey) witnessAddresses(o Options) []string {
	if len(s.Copies) == 0 || s.furthest().Image == nil {
		return nil
	}
	var unfenced, fenced []string
	for _, b := range s.furthest().Image.Brokers() {
		switch {
		case b.ID == o.self(), o.declaresLost(b.ID):
			continue
		case b.Fenced:
			fenced = append(fenced, addressesOf(b.Endpoints)...)
		default:
			unfenced = append(unfenced, addressesOf(b.Endpoints)...)
		}
	}
	addresses := append(unfenced, fenced...)
	return addresses[:min(len(addresses), maxWitnesses)]
}
