package health

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/metadata"
)

// StopRequest names the node that is to stop, and has the operator's options.
type StopRequest struct {
	NodeID        int32
	MinISR        int  // min.insync.replicas in the files of the brokers, or NotSet
	AllowDowntime bool // a quorum of one or two voters may have no leader while the node is down

	WithoutVoterList *int32 // a controller whose file is known to lack controller.quorum.voters
}

// Stop says whether a node can stop.
type Stop struct {
	NodeID  int32  `json:"nodeId"`
	Allowed bool   `json:"allowed"`
	Reason  string `json:"reason"`

	NeedsMoreVoters bool     `json:"-"` // waiting does not help, unless another controller becomes a voter
	NeedsRepair     bool     `json:"-"` // waiting does not help, because the command has read a wrong file
	Warnings        []string `json:"-"`
}

// CanStop judges whether a majority of caught-up voters remains without a node, and whether each of its partitions
// keeps a leader and min.insync.replicas. v is nil if no leader responds. The error is for an unknown id.
func CanStop(v *View, r StopRequest) (*Stop, error) {
	s := &Stop{NodeID: r.NodeID}
	if v == nil {
		s.Reason = NoLeader
		return s, nil
	}
	if p := v.distrustLeader(); p != nil {
		s.Reason = p.What
		return s, nil
	}
	if why := v.droppedVoterList(r.WithoutVoterList); why != "" {
		s.Reason = why
		s.NeedsRepair = true
		return s, nil
	}
	n := v.Nodes[r.NodeID]
	brokersKnown := !v.Partitions.IsUnknown() // a client that sees the partitions also sees the brokers
	if brokersKnown && n == nil {
		return nil, v.unknownNode(r.NodeID)
	}
	if brokersKnown && !v.Watch.IsUp(r.NodeID) && n.RunsWithZooKeeper {
		s.Reason = rolledBack()
		return s, nil
	}
	// A broker that does not fetch may only be cut off from the controllers. It leads partitions until it is fenced.
	roleKnown := brokersKnown || v.isOnlyController(r.NodeID)
	if roleKnown && !v.Watch.IsUp(r.NodeID) && n.Unfenced.IsNo() {
		s.Allowed = true
		s.Reason = "it is down already"
		return s, nil
	}

	stale := v.sharedWithStaleBrokers(r.NodeID)
	partitionObstacles, unavailable := v.checkPartitions(r, stale)
	s.NeedsMoreVoters = v.needsDowntime(r.NodeID) && !r.AllowDowntime
	s.Warnings = slices.Concat(v.handshakeWarnings(), unavailable)
	obstacles := slices.Concat(
		v.duplicateObstacles(r.NodeID),
		v.quorumObstacles(r),
		v.certificateObstacles(r.NodeID),
		partitionObstacles,
		v.staleBrokerObstacles(r.NodeID, stale),
		v.uncheckedAddressObstacles(r.NodeID),
	)
	if len(obstacles) > 0 {
		s.Reason = strings.Join(withoutRepeats(obstacles), "; ")
		return s, nil
	}

	s.Allowed = true
	s.Reason = "a majority of the voters remains"
	if v.needsDowntime(r.NodeID) {
		s.Reason = "the quorum has no leader until it is back"
	}
	switch {
	case n != nil && n.Broker.IsNo():
		s.Reason += ", and the node is not a broker"
	case len(unavailable) > 0:
		s.Reason += ", but some of its partitions will be offline or refuse acks=all while it is down"
	default:
		s.Reason += ", and its partitions keep a leader and min.insync.replicas"
	}
	return s, nil
}

func (v *View) unknownNode(id int32) error {
	return &problem.Problem{
		What:  fmt.Sprintf("there is no node %d", id),
		Where: listAll("node", slices.Sorted(maps.Keys(v.Nodes))),
	}
}

// needsDowntime reports whether the node is a voter of a quorum that is too small to have a majority without it.
func (v *View) needsDowntime(id int32) bool { return v.Votes(id) && len(v.Watch.Last.Voters) <= 2 }

// duplicateObstacles describes the other node ids that several machines have. Two controllers with one id and auto-join
// keep removing each other, so the voter set in the view does not last.
func (v *View) duplicateObstacles(stopping int32) (obstacles []string) {
	for _, d := range v.Watch.Duplicates() {
		if d.NodeID != stopping {
			obstacles = append(obstacles, d.String())
		}
	}
	return obstacles
}

// quorumObstacles returns why the quorum cannot do without the node.
func (v *View) quorumObstacles(r StopRequest) []string {
	voters := v.Watch.Last.Voters
	remaining, unreachable := v.votersWithout(r.NodeID)
	switch {
	case v.needsDowntime(r.NodeID) && !r.AllowDowntime:
		return []string{fmt.Sprintf("a quorum of %s has no majority without it: add voters first. If you only restart the "+
			"node, you can instead pass --allow-downtime to accept that the quorum has no leader while the node is down",
			problem.Counted(len(voters), "voter"))}
	case v.needsDowntime(r.NodeID):
		return slices.Concat(v.downtimeObstacles(), unreachable)
	case !isMajority(len(remaining), len(voters)):
		left := "only " + problem.IDs(remaining)
		if len(remaining) == 0 {
			left = "none"
		}
		noMajority := fmt.Sprintf("of the voters %s, %s would be up, caught up and reachable, which is no majority",
			problem.IDs(nodeIDs(voters)), left)
		if len(voters) == 1 {
			noMajority = fmt.Sprintf("the only voter, %d, would not be up, caught up and reachable", voters[0].NodeID)
		}
		return slices.Concat([]string{noMajority}, unreachable)
	}
	return nil
}

// downtimeObstacles describes each voter that is not caught up. That can also be the only voter: it then has records
// that it cannot sync to its disk.
func (v *View) downtimeObstacles() (obstacles []string) {
	for _, voter := range sortedVoters(v.Watch.Last) {
		if state := v.Watch.state(voter); state != Up {
			obstacles = append(obstacles, fmt.Sprintf("voter %d is %s", voter.NodeID, state))
		}
	}
	return obstacles
}

// votersWithout returns the voters that keep the quorum going when a node stops. unreachable describes the voters that
// are caught up, but do not count because they accept no connections.
func (v *View) votersWithout(id int32) (remaining []int32, unreachable []string) {
	// An unreachable follower must restart to be repaired. That starts no election, so the other followers count if they
	// fetch. Otherwise two unreachable followers would each block the repair of the other.
	isFollower := v.Votes(id) && id != v.Watch.Last.LeaderID
	isRepair := isFollower && v.needsRepair(id)
	for _, voter := range sortedVoters(v.Watch.Last) {
		if voter.NodeID == id || v.Watch.state(voter) != Up {
			continue
		}
		if u := v.unreachable(voter.NodeID); u != nil && !isRepair {
			unreachable = append(unreachable, u.describe(voter.NodeID))
			continue
		}
		remaining = append(remaining, voter.NodeID)
	}
	return remaining, unreachable
}

// stopEffects counts the partitions of a stopping node by what would happen to them.
type stopEffects struct {
	// These forbid the stop.
	offline        Tally // it has no leader now, and the node may have its best log
	leaderless     Tally // no other replica is in sync
	belowMinimum   Tally // too few other replicas are in sync
	unknownMinimum Tally // min.insync.replicas is not known

	// These have too few replicas to ever spare one. Waiting would not help, so they only get a warning.
	singleReplica  Tally
	noSpareReplica Tally // they have at most min.insync.replicas replicas

	cutOffLeaders map[int32]bool // see View.cutOffLeaders
	cutOff        Tally          // such a broker leads them, and too few other replicas are in sync
}

// add counts a partition of the stopping node. minimums is from otherBrokers.
func (e *stopEffects) add(p *Partition, minimums map[int32]evidence.Value[int], r StopRequest) {
	others := p.Replicas.Len() - 1
	inSync, needed := p.remaining(minimums)
	minimum, minimumKnown := needed.Get()
	switch {
	case others == 0:
		e.singleReplica.add(p)
	case e.cutOffLeaders[p.Leader] && inSync < max(minimum, 1):
		e.cutOff.add(p)
	case inSync == 0 && p.Leader == metadata.NoLeader:
		e.offline.add(p)
	case inSync == 0:
		e.leaderless.add(p)
	case !minimumKnown:
		// The partition passes if the operator has given a minimum, and waiting could bring no more replicas in sync.
		passes := r.MinISR != NotSet && inSync == others
		if !passes {
			e.unknownMinimum.add(p)
		}
	case inSync < min(minimum, others):
		e.belowMinimum.add(p)
	case others < minimum:
		e.noSpareReplica.add(p)
	}
}

// offlineSentence refers to elect, whose steps may ask for the very stop that this check refuses.
func (e *stopEffects) offlineSentence() []string {
	verb := problem.ForCount(e.offline.Names, "is", "are")
	return e.offline.sentence(fmt.Sprintf("%s offline already: for offline partitions, follow the steps that %v prints "+
		"instead of this check", verb, shell.Kstorage("elect")))
}

// checkPartitions returns the obstacles among the partitions of the node. unavailable has warnings about the partitions
// that will be offline or refuse acks=all, whenever the node stops. stale is from sharedWithStaleBrokers.
func (v *View) checkPartitions(r StopRequest, stale map[int32]*Tally) (obstacles, unavailable []string) {
	if v.isOnlyController(r.NodeID) {
		return nil, nil
	}
	partitions, known := v.Partitions.Get()
	if !known {
		return []string{v.partitionsUnseen()}, nil
	}
	minimums, absent := v.otherBrokers(r)
	effects := stopEffects{cutOffLeaders: v.cutOffLeaders(r.NodeID)}
	for p := range partitions {
		if p.Replicas.Contains(r.NodeID) {
			effects.add(p, minimums, r)
		}
	}

	obstacles = slices.Concat(
		effects.offlineSentence(),
		effects.leaderless.sentence("would have no leader"),
		effects.belowMinimum.sentence("would be below min.insync.replicas"),
	)
	if len(obstacles) > 0 { // the absent brokers are the likely cause
		for _, n := range absent {
			if stale[n.ID] == nil { // staleBrokerObstacles describes the others
				obstacles = append(obstacles, v.absence(n, v.addressObstacle))
			}
		}
		obstacles = append(obstacles, v.ownCopiedAddress(r.NodeID)...)
	}
	wayOut := "allow this client to describe the configurations of brokers and topics, " +
		"or pass the highest value of any broker, including dynamic values, with --min-insync-replicas"
	if r.MinISR != NotSet {
		wayOut = "allow this client to describe the configurations of topics, or wait until all replicas are in sync"
	}
	unknown := effects.unknownMinimum.sentence("would depend on an unknown min.insync.replicas: " + wayOut)
	obstacles = append(obstacles, unknown...)

	meanwhile := fmt.Sprintf(" while node %d is down", r.NodeID)
	unavailable = slices.Concat(
		effects.singleReplica.sentence("with one replica will be offline"+meanwhile),
		effects.noSpareReplica.sentence("with no more replicas than min.insync.replicas will refuse acks=all"+meanwhile),
		effects.cutOff.sentence("whose leader has a copied address will be offline or refuse acks=all"+meanwhile),
	)
	return obstacles, unavailable
}

// staleBrokerObstacles describes each stale broker on which a partition of the stopping node depends. A stale broker is
// out of service, but not fenced yet.
//
// The controller may elect a stale broker, which would not learn that it leads. If that broker leads already, it would
// not learn that the ISR has shrunk, and acks=all would wait for the node that has stopped.
func (v *View) staleBrokerObstacles(stopping int32, shared map[int32]*Tally) (obstacles []string) {
	isMutual := false
	for _, id := range slices.Sorted(maps.Keys(shared)) {
		n := v.Nodes[id]
		obstacle := fmt.Sprintf("broker %d %s, but is not fenced and may lead %s: stop or repair that broker",
			id, v.outOfService(n), shared[id].describe("partition"))
		if address := v.addressToBlame(n); address != nil {
			obstacle = v.addressObstacle(address)
		}
		obstacles = append(obstacles, obstacle)
		hasOwnWayOut := v.addressToBlame(n).isUnchecked()
		if !hasOwnWayOut && v.sharedWithStaleBrokers(id)[stopping] != nil {
			isMutual = true
		}
	}
	if isMutual {
		obstacles = append(obstacles, "this node is out of service too, so neither can stop safely: if that lasts, "+
			"restart both without this check")
	}
	return obstacles
}

// sharedWithStaleBrokers returns the partitions of the stopping node that depend on another stale broker, by the id of
// that broker.
func (v *View) sharedWithStaleBrokers(stopping int32) map[int32]*Tally {
	partitions, known := v.Partitions.Get()
	if !known { // checkPartitions reports that
		return nil
	}
	shared := map[int32]*Tally{}
	for _, n := range v.Nodes {
		mayBeElected := n.Broker.IsYes() && !n.Unfenced.IsNo() && !n.ShuttingDown.IsYes()
		if n.ID != stopping && mayBeElected && v.outOfServiceBeside(n, stopping) != "" {
			shared[n.ID] = new(Tally)
		}
	}
	if len(shared) == 0 {
		return nil
	}
	for p := range partitions {
		for _, id := range p.leadersWithout(stopping) {
			if tally, isStale := shared[id]; isStale {
				tally.add(p)
			}
		}
	}
	maps.DeleteFunc(shared, func(_ int32, partitions *Tally) bool { return partitions.Count == 0 })
	return shared
}

// leadersWithout returns the brokers that may lead a partition once one of its replicas has stopped.
func (p *Partition) leadersWithout(stopping int32) []int32 {
	switch {
	case p.ISR.Contains(stopping):
		return p.ISR.IDs()
	case p.Replicas.Contains(stopping): // no election follows, but a stale leader may still have the node in its ISR
		return []int32{p.Leader}
	}
	return nil
}

// otherBrokers returns the min.insync.replicas of each other broker that is in service. absent has the Kafka
// brokers that are out of service.
func (v *View) otherBrokers(r StopRequest) (minimums map[int32]evidence.Value[int], absent []*Node) {
	minimums = map[int32]evidence.Value[int]{}
	for _, n := range v.sortedNodes() {
		if !n.Broker.IsYes() || n.ID == r.NodeID {
			continue
		}
		switch {
		case v.outOfServiceBeside(n, r.NodeID) == "":
			minimums[n.ID] = v.minISR(n, r.MinISR)
		case n.storesTopics():
			absent = append(absent, n)
		}
	}
	return minimums, absent
}

// remaining returns how many of the brokers in minimums are in the ISR. minimum is the topic's min.insync.replicas,
// or else the highest one among these brokers, because any of them may become the leader.
func (p *Partition) remaining(minimums map[int32]evidence.Value[int]) (inSync int, minimum evidence.Value[int]) {
	ofBrokers := evidence.Of(NotSet)
	for i := range p.ISR.Len() {
		if own, inService := minimums[p.ISR.At(i)]; inService {
			inSync++
			ofBrokers = higher(ofBrokers, own)
		}
	}
	if ofTopic, known := p.MinISR.Get(); known && ofTopic == NotSet {
		return inSync, ofBrokers
	}
	return inSync, p.MinISR
}

// higher returns the higher of two values, or the one that is unknown.
func higher(a, b evidence.Value[int]) evidence.Value[int] {
	x, known := a.Get()
	if !known {
		return a
	}
	y, known := b.Get()
	if !known {
		return b
	}
	return evidence.Of(max(x, y))
}
