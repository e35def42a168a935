package recovery

import (
	"maps"
	"net"
	"slices"
	"strconv"

	"kstorage/internal/metadata"
	"kstorage/internal/storedlog"
)

// peer is another controller, with all that the copies and the configuration know about it.
type peer struct {
	nodeID    int32
	votes     bool // in the quorum that the recovery replaces
	addresses []string
}

// peers returns the other controllers by node id. They include observers, which the lost records may have made voters.
// known is false if no copy names any controller, not even this one.
func (s *Survey) peers(o Options) (peers []peer, known bool) {
	if len(s.Copies) == 0 {
		return nil, false
	}
	from := s.Copies[0]
	byID := map[int32]peer{}
	add := func(id int32, votes bool, addresses []string) {
		p := byID[id]
		byID[id] = peer{id, p.votes || votes, append(p.addresses, addresses...)}
	}
	// No copy of a static quorum is sure to have all voters, because they are in the configuration of each node.
	for _, c := range s.Copies {
		for _, v := range c.Voters {
			add(v.NodeID, c == from || !from.Dynamic, v.Addresses)
		}
	}
	if from.Image != nil {
		for _, r := range from.Image.Controllers() {
			add(r.ID, false, addressesOf(r.Endpoints))
		}
	}
	known = len(byID) > 0
	for _, v := range o.StaticVoters {
		add(v.NodeID, !from.Dynamic, v.Addresses)
	}
	delete(byID, o.self())
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		p := byID[id]
		// Controllers register from 3.7-IV0 on. Before that, the broker of a combined node shows the same process.
		if p.votes && len(p.addresses) == 0 && from.Image != nil && from.Image.Broker(id) != nil {
			p.addresses = addressesOf(from.Image.Broker(id).Endpoints)
		}
		if p.votes || !slices.Contains(o.Lost, id) { // another program may have the address of a former controller
			peers = append(peers, p)
		}
	}
	return peers, known
}

func addressesOf(endpoints []metadata.Endpoint) (addresses []string) {
	for _, e := range endpoints {
		addresses = append(addresses, net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))))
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

// witnessAddresses returns addresses of other brokers, those in service first. One that accepts a connection shows
// that this machine reaches the cluster's network.
func (s *Survey) witnessAddresses(o Options) []string {
	if len(s.Copies) == 0 || s.Copies[0].Image == nil {
		return nil
	}
	var inService, fenced []string
	for _, b := range s.Copies[0].Image.Brokers() {
		switch {
		case b.ID == o.self(), slices.Contains(o.Lost, b.ID):
		case b.Fenced:
			fenced = append(fenced, addressesOf(b.Endpoints)...)
		default:
			inService = append(inService, addressesOf(b.Endpoints)...)
		}
	}
	addresses := append(inService, fenced...)
	return addresses[:min(len(addresses), maxWitnesses)]
}
