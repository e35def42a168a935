package autoformat

import (
	"fmt"

	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/tools/health"
)

// judgeJoin returns what the node must wait for before it joins, or nil. The obstacles that last come first.
func (n *joiningNode) judgeJoin(view clusterView) *problem.Problem {
	id := n.Config.NodeID
	if view.image.MetadataVersion() == 0 && view.skipped.What == "" {
		if p := metadata.UnsupportedServer(view.image.FinalizedFeatures()); p != nil {
			return &problem.Problem{What: "a supported cluster", Where: p.What, Fix: p.Fix}
		}
		return &problem.Problem{What: "the first records of the cluster", Where: view.leader + " has not committed them"}
	}
	if p := n.judgeRollback(view); p != nil {
		return p
	}
	if view.idInUse.IsYes() {
		return &problem.Problem{
			What:  fmt.Sprintf("the other node %d to stop", id),
			Where: fmt.Sprintf("the leader at %s sees a running node with this node.id", view.leader),
			Fix: "give this node a node.id of its own\n" +
				fmt.Sprintf("if this machine replaces the other one, stop node %d there", id),
		}
	}
	if p := n.judgeRoute(view); p != nil {
		return p
	}
	if n.votesWithoutLog(view) {
		if p := n.judgeVoterList(view); p != nil {
			return n.replicas.AddRecoverableReplicas(n.clusterForGuard(view), p)
		}
	}
	// On a formatted node, the command that accepts lost replicas skips the check of the voters too.
	if n.rejoinsAfterLoss() && n.votesWithoutLog(view) {
		if p := n.judgeOtherVoters(view); p != nil {
			return n.replicas.AddRecoverableReplicas(n.clusterForGuard(view), p)
		}
	}
	if p := n.judgeBroker(view); p != nil {
		return p
	}
	// A user with only CLUSTER_ACTION could never join otherwise. A formatted node brings its id with it.
	excused := view.denied || n.rejoinsAfterLoss()
	if !view.idInUse.IsNo() && !excused {
		return &problem.Problem{
			What:  fmt.Sprintf("the old node %d to stay silent for %v", id, health.WatchTime),
			Where: "another machine may run with this node.id",
		}
	}
	if n.votesWithoutLog(view) {
		return n.judgeOtherVoters(view)
	}
	return nil
}

// judgeBroker returns what a broker must wait for so that the cluster loses no records, or nil.
func (n *joiningNode) judgeBroker(view clusterView) *problem.Problem {
	if !n.Config.IsBroker {
		return nil
	}
	if p := n.judgeProtections(view); p != nil {
		return p
	}
	if p := n.judgeMinInSync(view); p != nil {
		return p
	}
	return n.replicas.ReasonToWait(n.clusterForGuard(view))
}
