package autoformat

import (
	"context"
	"slices"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/tools/autoformat/lostreplicas"
	"kstorage/internal/tools/remote"
	"kstorage/internal/tools/rendezvous"
	"kstorage/metaprops"
)

// checkData formats the new data directories of a formatted node. A broker that has lost replicas first waits until it
// could lead none of them.
func (n *formattedNode) checkData(ctx context.Context) (Result, error) {
	if !n.Config.IsBroker {
		self := func() shell.Target { return n.controllerAt(n.advertised()) }
		lostreplicas.WarnOfLostBrokerRole(n.dirs, self, n.warn)
		return n.finishFormatted()
	}
	// A kstorage broker stores no topics. The guard only keeps it from formatting the disk of a Kafka broker.
	formatsNothing := len(n.dirs.In(metaprops.Empty)) == 0
	if n.Kstorage && formatsNothing {
		return n.finishFormatted()
	}
	err := n.replicas.CheckOwnFiles(ctx, lostreplicas.Callbacks{
		IsOnlyVoter:   n.isOnlyVoter,
		AskWhoLeads:   n.askWhoLeads,
		WarnOfMinimum: n.warnOfMinimum,
	})
	if err != nil {
		return Result{}, err
	}
	result, err := n.awaitReplicas(ctx)
	if err != nil {
		return Result{}, err
	}
	return result, n.replicas.SaveForNextRun()
}

// awaitReplicas lets a broker start if it has its replicas, or if the leader or the operator allows it to lack them.
func (n *formattedNode) awaitReplicas(ctx context.Context) (Result, error) {
	if n.rejoinsAfterLoss() {
		return n.askLeader(ctx)
	}
	return n.finishFormatted()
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
	const listOthers = "if the cluster has other controllers, add them to controller.quorum.bootstrap.servers"
	isNeeded := n.Config.IsController && n.quorumNeedsNode(readVoters(n.dirs.MetadataDir)).IsYes()
	switch {
	case isNeeded && !n.seesOtherLeader(ctx): // a recovery may have changed the voters since the node has stopped
		return Result{}, &problem.Problem{
			What:  n.replicas.Loss.WhyStartIsUnsafe(),
			Where: n.replicas.Loss.Where("the quorum cannot elect other leaders without this node"),
			Fix:   n.replicas.Loss.AdviceWithoutLeader(""),
		}
	case len(n.peers()) == 0:
		return Result{}, &problem.Problem{
			What:  n.replicas.Loss.WhyStartIsUnsafe(),
			Where: n.replicas.Loss.Where("the node knows no other controller that could elect leaders"),
			Fix:   n.replicas.Loss.AdviceWithoutLeader(listOthers),
		}
	}
	if _, err := n.connector(); err != nil {
		return Result{}, n.replicas.Loss.UnusableSettingsError(err)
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
