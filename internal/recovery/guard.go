package recovery

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"kstorage/internal/metadata"
	"kstorage/internal/problem"
	"kstorage/internal/storedlog"
)

// peer is another controller, with all that the copies and the configuration know about it.
type peer struct {
	nodeID    int32
	votes     bool // in the quorum that the recovery replaces
	addresses []string
}

// peers returns the other controllers by node id. They include observers, which the lost records may have made voters.
// known is false if no source names any controller, not even this one.
func (s *Survey) peers(o Options) (peers []peer, known bool) {
	if len(s.Copies) == 0 {
		return nil, false
	}
	from, byID := s.Copies[0], map[int32]peer{}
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
	delete(byID, int32(o.Controller.Key.NodeID))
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

// Addresses returns each address at which another controller may run. The caller connects to them, and passes the
// results to Plan in Options.Responds.
func (s *Survey) Addresses(o Options) []string {
	addresses := slices.Clone(o.BootstrapServers)
	peers, _ := s.peers(o)
	for _, p := range peers {
		addresses = append(addresses, p.addresses...)
	}
	own := storedlog.VoterOf(o.Controller).Addresses // the node is stopped, but a proxy in front of it may respond
	slices.Sort(addresses)
	return slices.DeleteFunc(slices.Compact(addresses), func(a string) bool { return slices.Contains(own, a) })
}

// refuseLive refuses a recovery beside another controller that runs or may run: there would be two clusters. A voter
// that cannot be checked counts as running unless it is in o.Lost. unchecked has the voters that pass for this reason.
func (s *Survey) refuseLive(o Options) (unchecked []int32, problems []*problem.Problem) {
	const stop = "stop it. If a majority of the controllers can run on their own disks, start them instead"
	peers, known := s.peers(o)
	responds := func(address string) bool { return o.Responds[address] }
	tried := func(address string) bool { _, ok := o.Responds[address]; return ok }
	var named []string
	var unconfirmed []int32
	for _, p := range peers {
		named = append(named, p.addresses...)
		switch i := slices.IndexFunc(p.addresses, responds); {
		case i >= 0:
			fix := stop
			if !p.votes {
				fix += "\nif another program has this address now, add the controller to --lost: --lost " +
					idList(append([]int32{p.nodeID}, o.Lost...))
			}
			problems = append(problems, newProblem(
				fmt.Sprintf("controller %d is still responding: a recovery would create two clusters", p.nodeID),
				p.addresses[i], fix))
		case !p.votes || slices.ContainsFunc(p.addresses, tried):
		case slices.Contains(o.Lost, p.nodeID):
			unchecked = append(unchecked, p.nodeID)
		default:
			unconfirmed = append(unconfirmed, p.nodeID)
		}
	}
	for _, address := range o.BootstrapServers {
		if responds(address) && !slices.Contains(named, address) {
			problems = append(problems, newProblem("a controller is still responding: a recovery would create two clusters",
				"controller.quorum.bootstrap.servers: "+address,
				stop+"\nif only a proxy responds there, take the address out of the setting until the recovery is done"))
		}
	}
	const confirm = "make sure that they are stopped. If a majority of the controllers can run, start them instead\n"
	self := int32(o.Controller.Key.NodeID)
	switch {
	case len(problems) > 0: // the advice to pass --lost would be wrong
	case len(unconfirmed) > 0:
		problems = append(problems, newProblem("voters "+idList(unconfirmed)+" were not checked, and may still be running",
			"neither the copies nor the configuration have their addresses",
			confirm+"then add them to --lost: --lost "+idList(append(unconfirmed, o.Lost...))))
	case !known && !slices.Contains(o.Lost, self):
		problems = append(problems, newProblem("the other voters were not checked, and may still be running",
			"no copy names the voters of this static quorum",
			confirm+"then add this node to --lost: --lost "+idList(append([]int32{self}, o.Lost...))))
	}
	return unchecked, problems
}

// idList writes node ids as --lost takes them.
func idList(ids []int32) string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(slices.Sorted(slices.Values(ids))), "[]"), " ", ",")
}
