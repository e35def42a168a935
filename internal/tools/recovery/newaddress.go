package recovery

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"kstorage/checkpoint"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/storage/storedlog"
	"kstorage/internal/tools/election"
)

// This file has the rules for a dynamic quorum whose other nodes may not know the address of the recovered node.

// addressKind says what the old cluster knows of the recovered node's address. The summary stores it.
type addressKind string

const (
	listedAddress   addressKind = "listed"   // each old voter has it for this node
	unlistedAddress addressKind = "unlisted" // a voter may not find it, but the brokers may know it
	newAddress      addressKind = "new"      // the configuration names it, and the old cluster has not used it
)

func (s *Survey) addressKind(o Options) addressKind {
	earlier, isRepeated := o.earlier.Get()
	if earlier.AddressKind != "" && s.isRecovered(o) {
		return earlier.AddressKind
	}
	from := s.furthest()
	var registered []string // Kafka before 4.1 rarely updates the voters to these addresses
	if registration := from.Image.Controller(o.self()); registration != nil {
		registered = addressesOf(registration.Endpoints)
	}
	listed := listedAddresses(from, o.self())
	if isRepeated && len(registered) > 0 { // a run of an older release, or at another address, has replaced the voters
		listed = registered
	}
	used := slices.Concat(listed, registered)
	for _, p := range s.formerVoters(o) {
		used = append(used, p.addresses...)
	}

	mayBeOwn := func(address string) bool { return isSpellingOf(address, o.address()) }
	switch {
	case !from.Dynamic, o.isAmong(listed) && !s.anyVoterMissesLeader(o):
		return listedAddress
	case o.UsesMachineName, slices.ContainsFunc(used, mayBeOwn):
		return unlistedAddress
	}
	return newAddress
}

// anyVoterMissesLeader reports whether the log of another voter may not lead it to the recovered node. That log can
// lack an address that the recovered node has stored during a short leadership. And if two voters share an address in
// it, Kafka's former leader can connect to itself, and exit.
func (s *Survey) anyVoterMissesLeader(o Options) bool {
	for _, p := range s.formerVoters(o) {
		for _, c := range s.Copies {
			if p.hasLogIn(c) && (!o.isAmong(listedAddresses(c, o.self())) || hasSharedAddress(c.Voters)) {
				return true
			}
		}
	}
	return false
}

// listedAddresses returns the addresses that a log has for a voter.
func listedAddresses(c *storedlog.Copy, id int32) []string {
	for _, v := range c.Voters {
		if v.NodeID == id {
			return v.Addresses
		}
	}
	return nil
}

func hasSharedAddress(voters []storedlog.Voter) bool {
	owners := map[string]int32{}
	for _, v := range voters {
		for _, address := range v.Addresses {
			if owner, isTaken := owners[address]; isTaken && owner != v.NodeID {
				return true
			}
			owners[address] = v.NodeID
		}
	}
	return false
}

// isAmong reports whether the recovered node has one of these addresses.
func (o Options) isAmong(addresses []string) bool {
	return slices.ContainsFunc(addresses, func(a string) bool { return normalize(a) == normalize(o.address()) })
}

// normalize returns a name in lower case, and an IP address without the zeros that Java spells out.
func normalize(address string) string {
	if parsed, err := netip.ParseAddrPort(address); err == nil {
		return parsed.String()
	}
	return strings.ToLower(address)
}

// isSpellingOf reports whether two addresses are the same, except that one of them may lack the domain.
func isSpellingOf(a, b string) bool {
	hostA, portA, _ := net.SplitHostPort(normalize(a))
	hostB, portB, _ := net.SplitHostPort(normalize(b))
	return portA == portB && (strings.HasPrefix(hostA+".", hostB+".") || strings.HasPrefix(hostB, hostA+"."))
}

func checkListText(nodes string, o Options) string {
	return fmt.Sprintf("On %s, make sure that controller.quorum.bootstrap.servers leads to %s, under any name.",
		nodes, o.address())
}

// stopStrandedStep is for silent brokers, which may run with only the old addresses. Such a broker never learns that it
// is fenced. If another broker took over its partitions, it would keep accepting records, and later truncate them.
func stopStrandedStep(brokers []int32, o Options) Step {
	text := checkListText(problem.Named("broker", brokers), o) + " A broker reads that list only at its start. "
	text += problem.ForCount(brokers,
		"So stop the broker if it has started with only outdated addresses. ",
		"So stop all brokers that have started with only outdated addresses. "+
			"Stop them together, because restarting one at a time can lose records. ")
	text += "Wait for the shutdown, which can take five minutes, and start no broker until a later step says so."
	return Step{NodeID: brokers[0], Text: text}
}

// unlistedSteps brings back one voter whose log lacks the address of the recovered node.
func (s *Survey) unlistedSteps(p peer, o Options, cluster shell.Target) (steps []Step) {
	p.addresses = nil // the voter may have moved too, so its steps name no host
	checkList := checkListText(p.name(), o)
	switch {
	case s.hasDisk(p, o):
		steps = append(steps, Step{NodeID: p.nodeID, Text: checkList + " " + copySnapshotText(p, o)})
	case s.addressKind(o) == newAddress: // a log that was not passed may have newer records, so no step replaces it
		const page = ` If it later finds no leader on its old log, see "After the recovery" in docs/disaster-recovery.md.`
		steps = append(steps, Step{NodeID: p.nodeID, Text: checkList + page})
	}
	return append(steps, s.dynamicSteps(p, o, cluster)...)
}

// copySnapshotText makes an old voter start as an observer, which looks for the leader at the bootstrap servers. As a
// voter, Kafka's former leader would only ask the stored addresses for votes. The text does not name the snapshot of
// the recovery, because retention may have deleted that by then.
func copySnapshotText(p peer, o Options) string {
	return fmt.Sprintf("While the node is stopped, copy the newest .checkpoint file from %s on node %d into %s on %s, "+
		"and let the user of its service read it. That file replaces the old log. Without it, Kafka may find no leader.",
		filepath.Join(o.Directory, checkpoint.MetadataDir), o.self(), checkpoint.MetadataDir, p.name())
}

// brokersAtNewAddresses returns the nodes that status and elect ask, given that the brokers of combined nodes may have
// moved with their controllers. It prefers a broker, because the credentials for a controller may not read the logs.
func (s *Survey) brokersAtNewAddresses(o Options, image *metadata.Image, r roster) shell.Target {
	if slices.Contains(r.running, o.self()) {
		if own, found := image.Broker(o.self()).Endpoint(o.BrokerListener); found {
			own.Host = cmp.Or(o.BrokerAddress.Host, o.Controller.Endpoints[0].Host)
			own.Port = uint16(o.BrokerAddress.Port)
			return election.ConnectionTo([]metadata.Endpoint{own})
		}
	}
	callers := s.brokersLeftRunning(o)
	if len(callers) == 0 && s.controllersServeTools() {
		return o.Arguments
	}
	return election.Connection(image, o.BrokerListener, r.lostDisks, callers)
}
