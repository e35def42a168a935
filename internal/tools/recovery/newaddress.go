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

// addressKind says what the old cluster knows of the recovered node's address.
type addressKind int

const (
	listedAddress   addressKind = iota // each old voter finds the node there
	unlistedAddress                    // a voter may not find it, but the brokers may know the address
	newAddress                         // the configuration names it, and the old cluster has not used it
)

func (s *Survey) addressKind(o Options) addressKind {
	old := s.oldAddresses(o)
	used := slices.Concat(old.Listed, s.registeredAddresses(o))
	for _, p := range s.formerVoters(o) {
		used = append(used, p.addresses...)
	}
	mayBeOwn := func(address string) bool { return isSpellingOf(address, o.address()) }
	switch {
	case !s.furthest().Dynamic, o.isAmong(old.Listed) && !old.Misleading:
		return listedAddress
	case o.UsesMachineName, slices.ContainsFunc(used, mayBeOwn):
		return unlistedAddress
	}
	return newAddress
}

// oldAddresses is what the voter sets from before the recovery say about the recovered node. The summary stores it.
type oldAddresses struct {
	Listed     []string `json:"listed"`     // in the furthest copy; sorted
	Misleading bool     `json:"misleading"` // the log of another voter may not lead to these addresses
}

func (s *Survey) oldAddresses(o Options) oldAddresses {
	old := oldAddresses{Listed: listedAddresses(s.furthest(), o.self())}
	earlier, isRepeated := o.earlier.Get()
	registered := s.registeredAddresses(o)
	switch {
	case earlier.Own != nil:
		old = *earlier.Own
	case isRepeated && len(registered) > 0: // an older release has replaced the voters, and has not stored them
		old.Listed = slices.Sorted(slices.Values(registered))
	}
	for _, p := range s.formerVoters(o) {
		for _, c := range s.Copies {
			// A node that has led for a moment may have stored its address only in its own log.
			differs := !slices.Equal(listedAddresses(c, o.self()), old.Listed)
			if p.hasLogIn(c) && (differs || hasSharedAddress(c.Voters)) {
				old.Misleading = true
			}
		}
	}
	return old
}

// registeredAddresses can be newer than those in the voter set, which Kafka before 4.1 rarely updates.
func (s *Survey) registeredAddresses(o Options) []string {
	if registration := s.furthest().Image.Controller(o.self()); registration != nil {
		return addressesOf(registration.Endpoints)
	}
	return nil
}

// listedAddresses returns the sorted addresses that a log has for a voter.
func listedAddresses(c *storedlog.Copy, id int32) []string {
	for _, v := range c.Voters {
		if v.NodeID == id {
			return slices.Sorted(slices.Values(v.Addresses))
		}
	}
	return nil
}

// hasSharedAddress reports whether two voters have the same addresses. Kafka's former leader can then connect to
// itself, and exit.
func hasSharedAddress(voters []storedlog.Voter) bool {
	for i, v := range voters {
		isTwin := func(other storedlog.Voter) bool { return slices.Equal(other.Addresses, v.Addresses) }
		if slices.ContainsFunc(voters[:i], isTwin) {
			return true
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
		"So stop the broker if that list had only outdated addresses when it started. ",
		"So stop all brokers whose list had only outdated addresses when they started. "+
			"Stop them together, because restarting one at a time can lose records. ")
	text += "Wait for the shutdown, which can take five minutes, and do not start any broker until a later step says so."
	return Step{NodeID: brokers[0], Text: text}
}

// unlistedSteps brings back one voter whose log lacks the address of the recovered node.
func (s *Survey) unlistedSteps(p peer, o Options, cluster shell.Target) (steps []Step) {
	p.addresses = nil // the voter may have moved too, so its steps name no host
	checkList := checkListText(p.name(), o)
	switch {
	case s.hasDisk(p, o):
		steps = append(steps, Step{NodeID: p.nodeID, Text: checkList + " " + copySnapshotText(p, o)})
	case s.wasCopied(p, o): // the node is declared lost, but the next step keeps a log that is intact
		const condition = " Skip the rest of this step unless its log is intact. "
		steps = append(steps, Step{NodeID: p.nodeID, Text: checkList + condition + copySnapshotText(p, o)})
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
