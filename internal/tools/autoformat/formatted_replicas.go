package autoformat

import (
	"context"
	"fmt"
	"slices"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/tools/remote"
	"kstorage/internal/tools/rendezvous"
	"kstorage/metaprops"
)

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

// askWhoLeads returns the image of the quorum's leader, if one responds now. It never waits for an election, because
// the quorum may need nodes that have had the same accident.
func (n *formattedNode) askWhoLeads(ctx context.Context) evidence.Value[*metadata.Image] {
	unknown := func(reason string) evidence.Value[*metadata.Image] {
		return evidence.Missing[*metadata.Image]("%s", reason)
	}
	connect, err := n.connector()
	if err != nil {
		return unknown(problem.All(err)[0].Error())
	}
	joining := &joiningNode{node: n.node, connect: connect}
	cluster, obstacle := joining.readCluster(ctx)
	if obstacle != nil { // one lost request must not pass for a quorum without a leader
		cluster, obstacle = joining.readCluster(ctx)
	}
	switch {
	case obstacle != nil:
		return unknown(obstacle.Where)
	case cluster.skipped.Replicas: // a replica that is left to Kafka would then keep the broker waiting
		return unknown("this release of kstorage cannot read " + cluster.skipped.What)
	}
	return evidence.Of(cluster.image)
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

// seesOtherLeader asks each peer once, and briefly, whether another node leads the quorum.
func (n *formattedNode) seesOtherLeader(ctx context.Context) bool {
	connect, err := n.connector()
	if err != nil {
		return false
	}
	return slices.ContainsFunc(n.peers(), func(address string) bool {
		ctx, cancel := context.WithTimeout(ctx, remote.ReportAfter)
		defer cancel()
		c := connect(address)
		defer c.Close()
		r := ask(ctx, c, address, rendezvous.Status{}, n.required)
		return r.HasLeader && r.leaderID != n.Config.NodeID
	})
}
