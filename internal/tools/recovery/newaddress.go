package recovery

import (
	"cmp"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"

	"kstorage/checkpoint"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/tools/election"
)

// This file has the rules for a dynamic quorum whose other nodes may not know the address of the recovered node.

// addressKind says what the old cluster knows of the recovered node's address. The summary stores it.
type addressKind string

const (
	listedAddress   addressKind = "listed"   // the old voters have it for this node
	unlistedAddress addressKind = "unlisted" // they lack it, but it may be an old address in another spelling
	newAddress      addressKind = "new"      // the configuration names it, and the old cluster has not used it
)

func (s *Survey) addressKind(o Options) addressKind {
	if earlier, _ := o.earlier.Get(); earlier.AddressKind != "" {
		return earlier.AddressKind
	}
	from := s.furthest()
	var listed, used []string
	for _, v := range from.Voters {
		if v.NodeID == o.self() {
			listed = v.Addresses
		}
	}
	if registration := from.Image.Controller(o.self()); registration != nil {
		used = addressesOf(registration.Endpoints) // Kafka before 4.1 rarely updates the voters to that address
		if !o.earlier.IsUnknown() {                // an older release has replaced the voters, and stored no kind
			listed = used
		}
	}
	for _, p := range s.formerVoters(o) {
		used = append(used, p.addresses...)
	}

	isOwn := func(address string) bool { return strings.EqualFold(address, o.address()) }
	mayBeOwn := func(address string) bool { return isSpellingOf(address, o.address()) }
	switch {
	case !from.Dynamic, slices.ContainsFunc(listed, isOwn):
		return listedAddress
	case o.UsesMachineName, slices.ContainsFunc(slices.Concat(listed, used), mayBeOwn):
		return unlistedAddress
	}
	return newAddress
}

// isSpellingOf reports whether two addresses differ only in their case, or in that one of them lacks the domain.
func isSpellingOf(a, b string) bool {
	hostA, portA, _ := net.SplitHostPort(strings.ToLower(a))
	hostB, portB, _ := net.SplitHostPort(strings.ToLower(b))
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
