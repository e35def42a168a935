package recovery

import (
	"cmp"
	"fmt"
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
	switch {
	case !from.Dynamic, slices.ContainsFunc(listed, isOwn):
		return listedAddress
	case o.UsesMachineName, slices.ContainsFunc(used, isOwn):
		return unlistedAddress
	}
	return newAddress
}

// stopStrandedStep is for silent brokers, which may run with only the old addresses. Such a broker never learns that it
// is fenced. If another broker took over its partitions, it would keep accepting records, and later truncate them.
func stopStrandedStep(brokers []int32, o Options) Step {
	text := fmt.Sprintf("On %s, make sure that controller.quorum.bootstrap.servers leads to %s, under any name. ",
		problem.Named("broker", brokers), o.address())
	text += problem.ForCount(brokers,
		"Only if that broker runs with a list that does not, stop it. ",
		"Only if brokers run with a list that does not, stop those brokers together, "+
			"because restarting one at a time can lose records. ")
	text += "Wait for the shutdown, which can take five minutes, and start no broker until a later step says so."
	return Step{NodeID: brokers[0], Text: text}
}

// unlistedSteps brings back one voter whose log lacks the address of the recovered node.
func (s *Survey) unlistedSteps(p peer, o Options, cluster shell.Target) (steps []Step) {
	if s.hasDisk(p, o) { // a log that was not passed may have newer records, so no step replaces it
		steps = append(steps, copySnapshotStep(p, o))
	}
	if !p.waitsEmpty(o.Attempts) {
		p.addresses = nil // the voter may have moved too, so its steps name no host
	}
	return append(steps, s.dynamicSteps(p, o, cluster)...)
}

// copySnapshotStep makes an old voter start as an observer, which looks for the leader at the bootstrap servers. As a
// voter, Kafka's former leader would only ask the stored addresses for votes. The step does not name the snapshot of
// the recovery, because retention may have deleted that by then.
func copySnapshotStep(p peer, o Options) Step {
	text := fmt.Sprintf("On node %d, make sure that controller.quorum.bootstrap.servers leads to %s. "+
		"While the node is stopped, copy the newest .checkpoint file from %s on node %d into %s on node %[1]d, "+
		"and let the user of its service read it. That file replaces the old log, with which Kafka may not find the leader.",
		p.nodeID, o.address(), filepath.Join(o.Directory, checkpoint.MetadataDir), o.self(), checkpoint.MetadataDir)
	return Step{NodeID: p.nodeID, Text: text}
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
