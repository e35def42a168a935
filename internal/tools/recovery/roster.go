package recovery

import (
	"slices"

	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/tools/election"
)

// roster sorts the Kafka brokers for the steps after a recovery, and says which nodes the printed commands ask.
type roster struct {
	running []int32 // they have called and need not stop, or a step before the elections starts their nodes
	silent  []int32 // the others that are not declared lost, even with a copy; they may run, or have crashed

	stopsIfRestarted []int32 // the silent ones, if the start of a broker can delete records

	lostDisks election.Lost
	brokers   shell.Target // the running ones come first
	cluster   shell.Target // the recovered controller, or the brokers at a level at which it serves no tools

	// needsFirstBroker is set if only brokers serve the tools, and none is known to run once the recovered node does.
	needsFirstBroker bool
}

// roster takes the recovered metadata.
func (s *Survey) roster(o Options, image *metadata.Image) roster {
	withDisk, _ := s.splitByDisk(s.formerVoters(o), o) // these voters return before the elections
	r := roster{cluster: o.Arguments}
	callers := s.brokersLeftRunning(o)
	runsFromStart := func(id int32) bool { return slices.Contains(callers, id) || (id == o.self() && o.IsBroker) }
	for _, b := range image.Brokers() {
		returnsAsVoter := slices.ContainsFunc(withDisk, func(p peer) bool { return p.nodeID == b.ID })
		mayHaveDroppedRole := (returnsAsVoter || b.ID == o.self()) && b.Fenced && image.Replicas(b.ID) == 0
		switch {
		case !b.StoresTopics():
		case runsFromStart(b.ID):
			r.running = append(r.running, b.ID)
		case o.declaresLost(b.ID), mayHaveDroppedRole:
		case returnsAsVoter:
			r.running = append(r.running, b.ID)
		default:
			r.silent = append(r.silent, b.ID)
		}
	}
	if o.crashWarning(image) != "" {
		r.stopsIfRestarted = r.silent
	}
	r.lostDisks.AddBrokers(o.lostDisks(image)...)
	r.brokers = election.Connection(image, o.BrokerListener, r.lostDisks, r.running)
	if s.addressKind(o) != listedAddress {
		r.brokers = s.brokersAtNewAddresses(o, image, r)
	}
	if !s.controllersServeTools() {
		r.cluster = r.brokers
		r.needsFirstBroker = !slices.ContainsFunc(r.running, runsFromStart)
	}
	return r
}

// controllersServeTools is false below 3.7-IV0, where controllers do not describe their cluster, or report its id.
func (s *Survey) controllersServeTools() bool {
	return s.furthest().Image.MetadataVersion().SupportsControllerRegistration()
}

// brokersLeftRunning returns the other brokers that have called, are not declared lost, and need not stop. The result
// is never nil. An open port does not count, because a proxy may accept connections for a stopped broker.
func (s *Survey) brokersLeftRunning(o Options) []int32 {
	callers := fetcherIDs(o, func(Fetcher) bool { return true })
	earlier, _ := o.earlier.Get()
	if earlier.Running != nil && s.isRecovered(o) { // a run that writes nothing does not wait for the calls
		callers = earlier.Running
	}
	restarted := s.restartedBrokers(o)
	ids := []int32{}
	for _, b := range s.otherBrokers(o) {
		if slices.Contains(callers, b.ID) && !o.declaresLost(b.ID) && !slices.Contains(restarted, b.ID) {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// restartedBrokers returns the brokers that must stop, because they have started during the outage. They would all
// register as soon as the controller runs, and one that has lost its newest records could become a leader. That does no
// harm if no partition has a second replica left, and the steps must then wait for them as for any running broker.
func (s *Survey) restartedBrokers(o Options) (ids []int32) {
	if o.crashWarning(s.furthest().Image) == "" {
		return nil
	}
	restarted := fetcherIDs(o, func(f Fetcher) bool { return f.Restarted })
	for _, b := range s.otherBrokers(o) {
		if slices.Contains(restarted, b.ID) && b.StoresTopics() && !o.declaresLost(b.ID) {
			ids = append(ids, b.ID)
		}
	}
	return ids
}
