package health

import (
	"fmt"
	"slices"
	"strings"

	"kstorage/features"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
)

// Requirements are what a healthy cluster needs beside a leader and voters that are all up and caught up.
type Requirements struct {
	Voters     int  // the minimum number of voters
	Brokers    int  // the minimum number of brokers that can lead partitions
	Partitions bool // no broker is fenced or down, and no partition is offline or under-replicated
}

// Status is the health of a cluster. Without a leader, its numbers are -1, and its nodes are in Controllers.
type Status struct {
	Healthy       bool             `json:"healthy"`
	Reason        string           `json:"reason"`
	Covers        string           `json:"covers"` // what Healthy is about
	ClusterID     string           `json:"clusterId"`
	LeaderID      int32            `json:"leaderId"`
	LeaderEpoch   int32            `json:"leaderEpoch"`
	HighWatermark int64            `json:"highWatermark"`
	Voters        []NodeStatus     `json:"voters"`
	Brokers       []NodeStatus     `json:"brokers"`
	Observers     []NodeStatus     `json:"observers"` // that are not known as brokers
	Features      []features.Level `json:"features"`
	Partitions    *PartitionStatus `json:"partitions,omitempty"`
	Warnings      []string         `json:"-"`
	FormerBrokers []int32          `json:"-"` // fenced brokers that may have given up that role

	// These are set by AddCensus.
	Controllers []ControllerStatus `json:"controllers"`
	Outage      *Outage            `json:"outage,omitempty"`
}

// NodeStatus is a node as the leader sees it. Its numbers are -1 if it has not fetched from this leader.
type NodeStatus struct {
	NodeID         int32     `json:"nodeId"`
	State          NodeState `json:"state"`
	Lag            int64     `json:"lag"` // committed records that it lacks
	FetchAgeMillis int64     `json:"lastFetchAgeMs"`
	Address        string    `json:"address"` // "" if it is not known
	Leader         bool      `json:"leader"`  // it leads the quorum; never set for the broker of a combined node
}

// PartitionStatus counts the partitions. An offline one does not also count as under-replicated.
type PartitionStatus struct {
	Total           int   `json:"total"`
	Offline         Tally `json:"offline"`
	UnderReplicated Tally `json:"underReplicated"`
}

// Tally counts partitions, and keeps the names of the first few.
type Tally struct {
	Count int      `json:"count"`
	Names []string `json:"names"`
}

// tallyNames is how many names a Tally keeps.
const tallyNames = 5

func (t *Tally) add(p *Partition) {
	t.Count++
	if t.Count <= tallyNames {
		t.Names = append(t.Names, fmt.Sprintf("%s-%d", p.Topic, p.ID))
	}
}

// describe returns the count with a noun such as "offline partition", and the names.
func (t Tally) describe(noun string) string {
	names := strings.Join(t.Names, ", ")
	if t.Count > len(t.Names) {
		names += ", ..."
	}
	return fmt.Sprintf("%s (%s)", problem.Counted(t.Count, noun), names)
}

// sentence returns one sentence about the partitions, or none if there are none.
func (t Tally) sentence(predicate string) []string {
	if t.Count == 0 {
		return nil
	}
	return []string{t.describe("partition") + " " + predicate}
}

// NoLeader is the reason of a verdict without a view.
const NoLeader = "no leader responds"

// NewStatus judges the health of a cluster. v is nil if no leader responds.
func NewStatus(v *View, r Requirements) *Status {
	s := &Status{
		Reason:        NoLeader,
		Covers:        "the quorum",
		LeaderID:      unknownNumber,
		LeaderEpoch:   unknownNumber,
		HighWatermark: unknownNumber,
		Voters:        []NodeStatus{},
		Brokers:       []NodeStatus{},
		Observers:     []NodeStatus{},
		Features:      []features.Level{},
		Controllers:   []ControllerStatus{},
	}
	if v == nil {
		return s
	}
	q := v.Watch.Last
	s.ClusterID = q.ClusterID
	s.LeaderID = q.LeaderID
	s.LeaderEpoch = q.LeaderEpoch
	s.HighWatermark = q.HighWatermark
	s.Features = append(s.Features, v.Levels...)
	s.Covers = v.covers(r)
	s.Warnings = slices.Concat(v.probeWarnings(), v.sharedAddressWarnings(), v.AdditionFixes(r.Voters))
	s.addNodes(v)

	faults := v.quorumFaults(r)
	faults = append(faults, v.brokerFaults(r)...)
	if r.Partitions {
		faults = append(faults, s.addPartitions(v)...)
		s.FormerBrokers = v.formerBrokers()
	}
	s.Healthy = len(faults) == 0
	if s.Healthy {
		s.Reason = s.healthyReason(v, r)
	} else {
		s.Reason = strings.Join(faults, ", ")
	}
	return s
}

// whichBrokers returns what follows the word "broker" in a verdict. If the view may lack fenced brokers, the verdict
// covers only the brokers with replicas.
func (v *View) whichBrokers() string {
	if v.HasFencedBrokers.IsYes() {
		return ""
	}
	return " with replicas"
}

func (v *View) covers(r Requirements) string {
	quorum := "the quorum of " + problem.Counted(len(v.Watch.Last.Voters), "voter")
	switch {
	case r.Partitions:
		return quorum + ", the brokers" + v.whichBrokers() + " and the partitions"
	case r.Brokers > 0:
		return quorum + " and the number of brokers, but no partitions"
	}
	return quorum + ", but no brokers or partitions"
}

func (s *Status) healthyReason(v *View, r Requirements) string {
	reason := "every voter is up and caught up"
	down := v.brokersDown()
	switch {
	case r.Partitions && len(s.Brokers) == 0:
		reason += ", and there is no broker"
	case r.Partitions:
		which := v.whichBrokers()
		if len(down) > 0 { // only kstorage brokers can be down here, and they have no replicas
			which = " with replicas"
		}
		reason += ", every broker" + which + " is up, and every partition is fully replicated"
	}
	if len(down) > 0 {
		reason += ", but " + v.describeSilent(down)
	}
	return reason
}

// describeSilent names brokers that do not fetch. Like outOfService, it does not call an unfenced one down.
func (v *View) describeSilent(brokers []int32) string {
	mayServe := func(id int32) bool { return v.Nodes[id].Unfenced.IsYes() }
	switch {
	case !slices.ContainsFunc(brokers, mayServe):
		return namedAre("broker", brokers) + " down"
	case len(brokers) == 1:
		return problem.Named("broker", brokers) + " fetches no metadata"
	}
	return "the " + problem.Named("broker", brokers) + " fetch no metadata"
}

func (s *Status) addNodes(v *View) {
	w := v.Watch
	for _, voter := range sortedVoters(w.Last) {
		s.Voters = append(s.Voters, v.controllerStatus(voter, w.state(voter)))
	}
	for _, n := range v.sortedNodes() {
		r := w.replica(n.ID)
		switch {
		case n.Broker.IsYes():
			broker := w.nodeStatus(r, v.state(n))
			broker.Address, _ = n.BrokerAddress.Get()
			s.Brokers = append(s.Brokers, broker)
		case r.hasFetched() && !w.Last.isVoter(r):
			s.Observers = append(s.Observers, v.controllerStatus(r, v.state(n)))
		}
	}
}

// controllerStatus returns the status of a voter or an observer. It prefers the registered address to the one in the
// voter set, because the registered one belongs to the listener that the client uses.
func (v *View) controllerStatus(r Replica, state NodeState) NodeStatus {
	s := v.Watch.nodeStatus(r, state)
	s.Leader = v.Watch.Last.isLeader(r)
	if len(r.Endpoints) > 0 {
		s.Address = r.Endpoints[0].Address()
	}
	if n := v.Nodes[r.NodeID]; n != nil && !n.ControllerAddress.IsUnknown() {
		s.Address, _ = n.ControllerAddress.Get()
	}
	return s
}

func (w *Watch) nodeStatus(r Replica, state NodeState) NodeStatus {
	s := NodeStatus{NodeID: r.NodeID, State: state, Lag: unknownNumber, FetchAgeMillis: unknownNumber}
	if r.hasFetched() {
		s.Lag = max(0, w.Last.HighWatermark-r.LogEndOffset)
		s.FetchAgeMillis = max(0, w.Last.now()-r.LastFetch)
	}
	return s
}

func (v *View) quorumFaults(r Requirements) (faults []string) {
	if split := v.Split(); split != nil {
		faults = append(faults, split.What)
	}
	for _, d := range v.Watch.Duplicates() {
		faults = append(faults, d.String())
	}
	voters := sortedVoters(v.Watch.Last)
	for _, voter := range voters {
		if state := v.Watch.state(voter); state != Up {
			faults = append(faults, fmt.Sprintf("voter %d is %s", voter.NodeID, state))
		} else if u := v.unreachable(voter.NodeID); u != nil && u.certain {
			faults = append(faults, u.describe(voter.NodeID))
		}
	}
	if len(voters) < r.Voters {
		faults = append(faults, fmt.Sprintf("the quorum has %s, not %d", problem.Counted(len(voters), "voter"), r.Voters))
	}
	return faults
}

func (v *View) brokerFaults(r Requirements) (faults []string) {
	if v.Migration == BeforeCopy {
		if r.Brokers > 0 && !r.Partitions { // the fault of the partitions has the same reason
			return []string{NotCopied()}
		}
		return nil
	}
	var absent []string
	inService := 0
	counted := map[*SharedAddress]bool{} // the brokers at an unchecked address count as one
	for _, n := range v.sortedNodes() {
		if !n.storesTopics() {
			continue
		}
		// A client that cannot see whether a broker is fenced cannot see the partitions either. That fault has the cause.
		reportedWithPartitions := r.Partitions && n.Unfenced.IsUnknown() && v.Watch.IsUp(n.ID)
		isCounted := n.Shared != nil && counted[n.Shared]
		switch {
		case v.outOfService(n) == "" && !isCounted:
			inService++
			counted[n.Shared] = true
		case !reportedWithPartitions:
			absent = append(absent, v.absence(n, (*SharedAddress).fault))
		}
	}
	if inService < r.Brokers {
		faults = append(faults, v.tooFewBrokers(inService, r.Brokers))
		faults = append(faults, v.unlistedObservers()...)
	}
	if inService < r.Brokers || r.Partitions {
		faults = append(faults, withoutRepeats(absent)...)
	}
	return faults
}

// tooFewBrokers is the fault of a view that shows fewer brokers in service than required.
func (v *View) tooFewBrokers(inService, required int) string {
	if slices.ContainsFunc(v.sortedNodes(), v.mayBeUnseenBroker) { // a warning, or the partitions' fault, says why
		return "the Kafka brokers in service could not be counted"
	}
	fault := fmt.Sprintf("the cluster has %s in service, not %d", problem.Counted(inService, "Kafka broker"), required)
	if slices.ContainsFunc(v.sortedNodes(), v.isRunningKstorageBroker) {
		fault += " (kstorage brokers store no topics, and do not count)"
	}
	return fault
}

// mayBeUnseenBroker reports whether a node may be in service, although the client has not read its registration.
func (v *View) mayBeUnseenBroker(n *Node) bool {
	return v.Watch.IsUp(n.ID) && !n.Broker.IsNo() && n.Unfenced.IsUnknown()
}

func (v *View) isRunningKstorageBroker(n *Node) bool {
	return n.Broker.IsYes() && n.isKstorage() && v.Watch.IsUp(n.ID)
}

// unlistedObservers describes the observers that a broker has not listed. It omits a broker without its listener.
func (v *View) unlistedObservers() (findings []string) {
	for _, n := range v.sortedNodes() {
		isUnlisted := n.Broker.IsUnknown() && n.Unfenced.IsNo()
		if isUnlisted && v.Watch.IsUp(n.ID) && !v.isController(n) {
			findings = append(findings, fmt.Sprintf("node %d is up, but is not listed as a broker on this listener", n.ID))
		}
	}
	return findings
}

func (v *View) partitionsUnseen() string {
	return "the partitions could not be read: " + v.Partitions.Reason()
}

// addPartitions counts the partitions, and returns their faults.
func (s *Status) addPartitions(v *View) (faults []string) {
	partitions, known := v.Partitions.Get()
	if !known {
		return []string{v.partitionsUnseen()}
	}
	counts := &PartitionStatus{Offline: Tally{Names: []string{}}, UnderReplicated: Tally{Names: []string{}}}
	for p := range partitions {
		counts.Total++
		switch {
		case p.Leader == metadata.NoLeader:
			counts.Offline.add(p)
		case p.ISR.Len() < p.replicationFactor():
			counts.UnderReplicated.add(p)
		}
	}
	s.Partitions = counts
	if counts.Offline.Count > 0 {
		faults = append(faults, counts.Offline.describe("offline partition"))
	}
	if counts.UnderReplicated.Count > 0 {
		faults = append(faults, counts.UnderReplicated.describe("under-replicated partition"))
	}
	return faults
}

// replicationFactor leaves out the replicas that a reassignment is known to add, as Kafka's UnderReplicatedPartitions
// does.
func (p *Partition) replicationFactor() int {
	if adding, known := p.Adding.Get(); known {
		return p.Replicas.Len() - adding
	}
	return p.Replicas.Len()
}
