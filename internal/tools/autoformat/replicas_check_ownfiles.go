package autoformat

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/google/uuid"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/tools/rendezvous"
	"kstorage/metaprops"
)

// loss is why a formatted broker must ask the leader before it starts.
type loss struct {
	hasReplicas evidence.Fact // no, or unknown
	hasLog      evidence.Fact // any file of a metadata log
	hasRecords  evidence.Fact // in that log
	missing     []replica     // the lost replicas that have others, if that log shows them
	tiered      []replica     // see remoteSegmentsAtStake

	salvage *salvage // nil unless that log shows one

	corrupt bool // records of that log are lost, so it shows nothing
	tooNew  bool // this release has skipped records of it that may show more
}

func newLoss(hasReplicas evidence.Fact, d directories, log ownLog) *loss {
	l := &loss{
		hasReplicas: hasReplicas,
		hasLog:      log.exists,
		hasRecords:  log.hasRecords(),
		corrupt:     log.hasLostRecords(),
		tooNew:      log.skipped.Replicas,
	}
	if view, isCurrent := log.current(); isCurrent && hasReplicas.IsNo() {
		l.missing = slices.DeleteFunc(replicasNotIn(view, d.partitions()), replica.isOnlyOne)
		l.tiered = d.remoteSegmentsAtStake(view, l.missing)
		l.salvage = d.findSalvage(view, hasOthers)
	}
	return l
}

// hasOthers stands for isEndangered in a broker's own log, because only the leader knows which replicas are safe.
func hasOthers(r replica) bool { return !r.isOnlyOne() }

// verb completes a sentence about the broker.
func (l *loss) verb() string {
	if l.salvage != nil {
		return l.salvage.verb
	}
	if l.hasReplicas.IsNo() {
		return "has lost replicas"
	}
	if l.corrupt {
		return "has a corrupt metadata log (" + l.hasReplicas.Reason() + ") that does not show its replicas"
	}
	return "may have lost replicas (" + l.hasReplicas.Reason() + ")"
}

// checkData formats the new data directories of a formatted node. A broker that has lost replicas first waits until it
// could lead none of them.
func (n *formattedNode) checkData(ctx context.Context) (Result, error) {
	if !n.Config.IsBroker {
		n.warnOfLostBrokerRole()
		return n.finishFormatted()
	}
	// A kstorage broker stores no topics. The guard only keeps it from formatting the disk of a Kafka broker.
	formatsNothing := len(n.dirs.In(metaprops.Empty)) == 0
	if n.Kstorage && formatsNothing {
		return n.finishFormatted()
	}
	var log ownLog
	n.dirs, log = readBroker(n.dirs, n.Config.NodeID)
	if err := n.refuseUnreadable(log); err != nil {
		return Result{}, err
	}
	n.warnOfSkipped("the metadata log", log.skipped)
	view, known := log.view.Get()
	if known && !log.skipped.Replicas {
		if err := n.checkCopiedDisks(view); err != nil {
			return Result{}, err
		}
		if err := n.dirs.refusePartialCopies(view); err != nil {
			return Result{}, err
		}
	}
	if known {
		if err := n.dirs.refuseStartWithoutEpochs(view); err != nil {
			return Result{}, err
		}
	}
	if err := n.dirs.refuseBlockedFutures(); err != nil {
		return Result{}, err
	}
	if err := n.writeOwnTopicIDs(ctx, log); err != nil {
		return Result{}, err
	}
	result, err := n.awaitReplicas(ctx, log)
	if err != nil {
		return Result{}, err
	}
	return result, n.storeDropped(log)
}

// awaitReplicas lets a broker start if it has its replicas, or if the leader or the operator allows it to lack them.
func (n *formattedNode) awaitReplicas(ctx context.Context, log ownLog) (Result, error) {
	hasReplicas := n.dirs.hasReplicas(log, n.Config.NodeID)
	if !hasReplicas.IsYes() && !n.AcceptLostReplicas && !n.wasAccepted(log) {
		if err := n.dirs.refuseForbidden(); err != nil {
			return Result{}, err
		}
		n.loss = newLoss(hasReplicas, n.dirs, log)
		return n.askLeader(ctx)
	}
	view, known := log.current()
	if known {
		n.warnOfLayout(view)
		n.warnOfOtherDisk(view)
		n.warnOfMinimum(view)
	}
	// A log without the broker's registration is newer than its last shutdown, and cannot show a lost replica.
	logIsNew := known && view.Registration() == nil
	if logIsNew || log.exists.IsNo() {
		if err := n.forgetCleanShutdown(); err != nil {
			return Result{}, err
		}
	}
	if hasReplicas.IsYes() {
		if err := n.dropAcceptance(); err != nil {
			return Result{}, err
		}
		return n.finishFormatted()
	}
	return n.accept(newLoss(hasReplicas, n.dirs, log))
}

func (n *formattedNode) finishFormatted() (Result, error) {
	result, err := n.addDirectories()
	if err != nil || n.DryRun {
		return result, err
	}
	return result, n.store.clear()
}

func (n *formattedNode) askLeader(ctx context.Context) (Result, error) {
	what := fmt.Sprintf("broker %d %s, and as their leader it would truncate the others", n.Config.NodeID, n.loss.verb())
	if n.loss.salvage != nil { // these may have no other replica
		what = fmt.Sprintf("broker %d %s, and would lead them with empty logs", n.Config.NodeID, n.loss.verb())
	}
	isNeeded := n.Config.IsController && n.quorumNeedsNode(readVoters(n.dirs.MetadataDir)).IsYes()
	switch {
	case isNeeded && !n.seesOtherLeader(ctx): // a recovery may have changed the voters since the node has stopped
		return Result{}, &problem.Problem{
			What:  what,
			Where: "the quorum cannot elect other leaders without this node",
			Fix:   n.fixSalvageOr(n.fixLostData()),
		}
	case len(n.peers()) == 0:
		return Result{}, &problem.Problem{
			What:  what,
			Where: "the node knows no other controller that could elect leaders",
			Fix:   n.fixNoQuorum("if the cluster has other controllers, add them to controller.quorum.bootstrap.servers"),
		}
	}
	if _, err := n.connector(); err != nil {
		return Result{}, n.cannotAsk(err)
	}
	return n.meetControllers(ctx, rendezvous.State{}, Result{})
}

// cannotAsk is the error of a formatted broker whose TLS or SASL settings the command cannot use. The fixes of cause
// are for an empty node, which can be formatted by hand.
func (n *formattedNode) cannotAsk(cause error) error {
	condition := "once the controller has fenced this broker, kafka-topics.sh --describe --unavailable-partitions " +
		"must list none of its partitions"
	if n.Config.IsController {
		condition += ", and all other voters must be up and caught up"
	}
	fix := n.dirs.findSegmentLoss(n.loss.missing).advice() +
		"check that the disks are mounted, and correct that setting if it is wrong\n" + n.remoteSegmentsAtRisk() +
		"if it works only in Java, check the cluster yourself: " + condition + ". Only then run: " + n.acceptCommand()
	return &problem.Problem{
		What:  fmt.Sprintf("broker %d %s, and cannot ask the leader whether it may start", n.Config.NodeID, n.loss.verb()),
		Where: problem.All(cause)[0].Error(),
		Fix:   n.fixUnaskedLeader() + n.fixSalvageOr(fix),
	}
}

// quorumNeedsNode finds out whether the other voters are no majority.
func (n *formattedNode) quorumNeedsNode(stored evidence.Value[[]raft.Voter]) evidence.Fact {
	const fewest = 3 // voters that can do without one
	voters, known := stored.Get()
	switch {
	case known:
		votes := slices.ContainsFunc(voters, func(v raft.Voter) bool { return int32(v.Key.NodeID) == n.Config.NodeID })
		return evidence.Is(votes && len(voters) < fewest)
	case n.Format.StaticVoters:
		return evidence.Is(len(n.Config.QuorumVoters) < fewest)
	}
	return evidence.Unknown("%s", stored.Reason())
}

// fixNoQuorum adds to the step that would give the broker a leader to ask.
func (n *node) fixNoQuorum(step string) string {
	return n.fixSalvageOr(step + "\n" + n.fixLostData())
}

// fixSalvageOr returns fix, unless the broker has a salvage, whose ways out need no leader.
func (n *node) fixSalvageOr(fix string) string {
	if n.loss.salvage == nil {
		return fix
	}
	return n.fixSalvage(n.loss.salvage)
}

// fixLostData is for a broker with lost replicas that finds no quorum.
func (n *node) fixLostData() string {
	const noVote = "without its metadata log, this node must not complete a majority: see docs/disaster-recovery.md"
	if n.Config.IsController && n.loss.hasLog.IsNo() {
		return "check that the disk is mounted\n" + noVote
	}
	switch {
	case n.loss.corrupt && n.Config.IsController:
		return "without all records of its metadata log, this node must not complete a majority: " +
			"see docs/disaster-recovery.md"
	case n.loss.corrupt:
		return "keep the metadata log: once the controllers have a leader, the broker fetches the lost records again"
	case n.loss.tooNew && n.loss.hasReplicas.IsUnknown():
		return "check that the disks are mounted\n" + fixSkipped
	}
	fix := n.fixWithoutLeader()
	if n.Config.IsController && !n.loss.hasRecords.IsYes() {
		fix += "\n" + noVote
	}
	return fix
}

// fixWithoutLeader is for a broker that must start although no controller can say which replicas would lead. It may
// lead even where others were in sync: after a crash of all, the broker that registers last stays in the ISR.
func (n *node) fixWithoutLeader() string {
	const ifNeeded = "check that the disk is mounted. If it is lost, and the quorum needs this node, "
	const atRisk = " can then lose its records on all brokers, so first save the directories of its other replicas"
	if len(n.loss.missing) == 0 {
		return n.remoteSegmentsAtRisk() + ifNeeded + "run: " + n.acceptCommand() +
			"\neach partition that was on that disk" + atRisk
	}
	segments := n.dirs.findSegmentLoss(n.loss.missing)
	step := ifNeeded + "stop the service, and copy the directories of its partitions to the new disk, "
	if segments.explainsAll() {
		step = "if the quorum needs this node, stop the service, and replace these directories with copies "
	}
	return segments.advice() + n.remoteSegmentsAtRisk() +
		step + "from the broker with the newest records: " + abbreviate(n.loss.missing) +
		"\nonly if you cannot, run: " + n.acceptCommand() + "\neach of these partitions" + atRisk
}

// hasReplicas finds out whether a formatted broker can start without creating an empty replica in place of a lost one.
// It leaves out a lost partition without another replica, for which waiting would save nothing, unless it is tiered or
// a salvage.
func (d directories) hasReplicas(log ownLog, broker int32) evidence.Fact {
	if log.exists.IsNo() && d.brokerHasRun().IsNo() {
		return evidence.Yes()
	}
	view, known := log.view.Get()
	if !known {
		return evidence.Unknown("%s", log.view.Reason())
	}
	registration := view.Registration()
	cannotJudge := evidence.Unknown("its disks have changed, and this release of kstorage cannot read all of its metadata")
	if log.skipped.Partitions && d.hasChangedDisks(log) {
		return cannotJudge
	}
	if log.skipped.Partitions {
		return d.hasListedPartitions(view)
	}
	missing := replicasNotIn(view, d.partitions())
	if len(missing) > 0 {
		// Beside any other missing replica, even a harmless one, a tiered partition is no salvage.
		hasLostTiered := len(d.lostTieredPartitions(view, d.lostReplicas(view))) > 0
		if hasLostTiered || d.findSalvage(view, hasOthers) != nil {
			return evidence.No()
		}
	}
	missing = slices.DeleteFunc(missing, replica.isOnlyOne)
	var knownIDs []uuid.UUID
	if registration != nil && !log.skipped.Registrations {
		knownIDs = slices.Clone(registration.LogDirs)
	}
	for _, r := range missing { // a directory leaves the registration when it fails
		knownIDs = append(knownIDs, r.Directory(broker))
	}
	diskChanged := len(d.In(metaprops.Empty)) > 0 || d.lacksDisk(knownIDs)
	if diskChanged && len(missing) > 0 {
		return evidence.No()
	}
	if diskChanged && log.skipped.Replicas {
		return cannotJudge
	}
	// On unchanged disks, an unknown partition is from the last moments before a power failure.
	logIsNew := registration == nil && !log.skipped.Registrations
	if diskChanged || logIsNew {
		var present []string // also those that have lost files, for which the leader may know a way out
		for _, c := range d.contents {
			present = append(present, c.partitions...)
		}
		if names := unknownPartitions(view, present); len(names) > 0 {
			return evidence.Unknown("its metadata log does not know its partition %s", names[0])
		}
	}
	return d.hasReplicasOnSameDisks(missing, broker)
}

// hasReplicasOnSameDisks judges the missing replicas of a broker whose directories are all still listed.
func (d directories) hasReplicasOnSameDisks(missing []replica, broker int32) evidence.Fact {
	var online []replica
	for _, r := range missing {
		id := r.Directory(broker)
		switch {
		case d.failedDisks() > 0 && !d.hasID(id): // Kafka keeps it offline
		case id == metadata.LostDirectory:
			return evidence.No()
		default:
			online = append(online, r)
		}
	}
	// After a power failure, all nodes may lack the directories of the newest topic. They must not wait for each other.
	held := d.hasHeld(online)
	if held.IsUnknown() {
		return evidence.Unknown("it lacks %s", abbreviate(online))
	}
	return evidence.Is(held.IsNo())
}

// isGivenUp reports whether Kafka has renamed a partition that it no longer serves.
func isGivenUp(name string) bool {
	return strings.HasSuffix(name, "-delete") || strings.HasSuffix(name, "-stray")
}

// unknownPartitions returns the partitions in present that the view does not assign to the broker, sorted.
func unknownPartitions(view metadata.BrokerView, present []string) []string {
	assigned := map[string]bool{}
	for _, r := range replicasOf(view) {
		assigned[r.name()] = true
	}
	var unknown []string
	for _, name := range present {
		isCopy := strings.HasSuffix(name, "-future")
		if !assigned[name] && !isGivenUp(name) && !isCopy {
			unknown = append(unknown, name)
		}
	}
	slices.Sort(unknown)
	return unknown
}

// brokerHasRun looks for the files that a Kafka broker leaves in each of its data directories.
func (d directories) brokerHasRun() evidence.Fact {
	if d.hasTopicData() {
		return evidence.Yes()
	}
	result := evidence.Unknown("none of the data directories is formatted")
	for _, dir := range d.Dirs {
		c := d.contents[dir.Path]
		traces := has(c.entries, isOfBroker)
		if !traces.IsNo() {
			return traces
		}
		if !c.hasStopped.IsNo() {
			return c.hasStopped
		}
		if c.forData && dir.State == metaprops.Formatted {
			result = evidence.No()
		}
	}
	return result
}
