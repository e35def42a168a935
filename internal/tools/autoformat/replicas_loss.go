package autoformat

import (
	"fmt"
	"slices"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/problem"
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
