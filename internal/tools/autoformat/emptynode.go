package autoformat

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/storage/storedlog"
	"kstorage/internal/tools/autoformat/inventory"
	"kstorage/internal/tools/rendezvous"
	"kstorage/metaprops"
)

// runEmpty formats a node whose metadata directory is not formatted.
func (n *node) runEmpty(ctx context.Context, state rendezvous.State) (Result, error) {
	if err := n.checkImage(); err != nil {
		return Result{}, err
	}
	if err := n.Config.CheckControllerLists(); err != nil {
		return Result{}, err
	}
	if err := n.refuseSharedAddress(); err != nil {
		return Result{}, err
	}
	n.required = n.requiredCluster()
	if n.required == "" {
		if err := refusePartitions(n.dirs); err != nil {
			return Result{}, err
		}
	}
	if n.store.interrupted(state, n.Format.StaticVoters) {
		state.Formatted = false
		if !n.DryRun {
			if err := n.store.unmark(); err != nil {
				return Result{}, err
			}
		}
	}
	proposed := state.Proposal != nil && !state.Formatted
	oldClusterFile := n.dirs.OldClusterFile(proposed)
	mayHaveVoted := state.Formatted || oldClusterFile != ""
	proposedAnother := n.required != "" && n.required != state.ClusterID()
	if mayHaveVoted || proposedAnother {
		state = rendezvous.State{}
	}
	if oldClusterFile == "" {
		n.noBootstrap = n.refuseNewCluster()
	}
	if n.Config.Addresses().WouldStoreWildcard() { // like localhost, it is none of the listed addresses
		n.self = ""
	}
	n.joinOnly = n.whyJoinOnly(oldClusterFile)
	if p := cmp.Or(n.Config.CheckProtocolMap(), checkPasswords(n.Config, n.Scram)); p != nil && n.bootstraps() {
		n.noBootstrap = p
		n.joinOnly = p.Where
	}
	if n.bootstraps() {
		n.warnOfIgnoredMigration()
	}
	bootstrapping := &bootstrappingNode{node: n}
	settings, err := bootstrapping.chooseRelease(state)
	if err != nil {
		return Result{}, err
	}
	if !n.bootstraps() && len(n.peers()) == 0 {
		return Result{}, n.noPeersError()
	}
	n.replicas.PrepareTopicIDs()
	return runRendezvous(ctx, bootstrapping, settings, state, Result{})
}

// refuseSharedAddress refuses a static voter that lists all others at its own address. It knows its peers only by their
// addresses, so it could not join them, and would bootstrap a cluster alone.
func (n *node) refuseSharedAddress() error {
	if len(n.Config.QuorumVoters) < 2 || len(n.peers()) > 0 {
		return nil
	}
	return &problem.Problem{
		What:  "controller.quorum.voters: all voters have the same address, so this node cannot find the others",
		Where: n.Config.Source("controller.quorum.voters"),
		Fix:   "on all nodes, list each voter at its own host and port, where the others reach it; then run this again",
	}
}

func (n *node) whyJoinOnly(oldClusterFile string) string {
	switch {
	case !n.Config.IsController:
		return ""
	case n.noBootstrap != nil:
		return "it is configured for a migration from ZooKeeper"
	case n.Format.ClusterID != nil:
		return n.Format.ClusterIDFrom + " gives a cluster id, and --auto never creates a cluster with a given id"
	case oldClusterFile != "":
		return oldClusterFile + " shows that it has been part of a cluster"
	case n.self == "":
		return n.notListed()
	}
	return n.meeting.obstacle
}

func (n *node) notListed() string {
	if n.Config.Addresses().WouldStoreWildcard() {
		return "it advertises " + n.advertised() + ", where nodes on other machines do not reach it"
	}
	return listKey + " does not have its advertised address " + n.advertised() + " exactly once"
}

func (n *node) noPeersError() error {
	if n.noBootstrap != nil {
		p := *n.noBootstrap
		p.AddFix("if the cluster has had a controller, check that its disk is mounted, or see docs/disaster-recovery.md")
		return &p
	}
	return &problem.Problem{
		What:  fmt.Sprintf("node %d can only join a cluster, but it knows no other controller", n.Config.NodeID),
		Where: n.joinOnly,
		Fix: "if the cluster has other controllers, add them to controller.quorum.bootstrap.servers\n" +
			"if this was its only controller, check that the disk is mounted, or see docs/disaster-recovery.md\n" +
			"only for a new cluster, use empty directories and no cluster id",
	}
}

// refusePartitions refuses unformatted directories with topic data. The data may be of another cluster than the one
// that responds, and the broker would then give it up.
func refusePartitions(d inventory.Directories) error {
	for _, dir := range d.In(metaprops.Empty) {
		// format.New does not format a directory that it cannot list, and says why.
		c := d.ContentOf(dir.Path)
		if partitions := slices.Concat(c.Partitions, c.Unloaded); len(partitions) > 0 {
			return &problem.Problem{
				What:  dir.Path + " has partitions, but no meta.properties that names their cluster",
				Where: disk.Join(dir.Path, partitions[0]),
				Fix:   storedlog.FixLostProperties(disk.OS, d.Ensemble, dir.Path, d.NodeID),
			}
		}
	}
	return nil
}
