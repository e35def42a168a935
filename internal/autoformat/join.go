package autoformat

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/google/uuid"

	"kstorage/features"
	"kstorage/format"
	"kstorage/internal/backup"
	"kstorage/internal/kafkaid"
	"kstorage/internal/problem"
	"kstorage/internal/raft"
)

// inspect reads the metadata of a cluster with a leader. It returns what the node must wait for before it joins.
func (m *host) inspect(ctx context.Context, r report) (*backup.Backup, *problem.Problem) {
	leader := m.connect(r.leader)
	defer leader.Close()
	var obstacle *problem.Problem
	var err error
	if m.Config.IsController && m.Format.StaticVoters && !m.lostData {
		obstacle, err = awaitOtherVoters(ctx, leader, m.Config.NodeID)
	}
	var cluster *backup.Backup
	if obstacle == nil && err == nil {
		cluster, err = m.readMetadata(ctx, leader, r)
	}
	switch {
	case err != nil:
		obstacle = explain(err)
		obstacle.Where = r.leader + " " + obstacle.Where
		// Without a majority, the remaining controllers keep naming their last leader.
		obstacle.What, obstacle.Fix = "a response of the leader", cmp.Or(obstacle.Fix, m.fixNoLeader())
	case obstacle != nil:
	case cluster.Image.MetadataVersion() == 0:
		obstacle = &problem.Problem{What: "the first records of the cluster", Where: r.leader + " has not committed them"}
	case m.Config.IsBroker:
		obstacle = checkReplicas(cluster, m.Config, m.dirs.partitions(), m.manualOptions(cluster))
	}
	return cluster, obstacle
}

// manualOptions returns the options of format with which the node joins without the guards.
func (n *node) manualOptions(cluster *backup.Backup) string {
	o, _ := atLevel(n.joinOptions(cluster.Header.ClusterID), cluster.Image.MetadataVersion())
	text := "--cluster-id " + cluster.Header.ClusterID
	if o.Controller {
		text += " --no-initial-controllers"
	}
	if o.Controller && o.Server != nil {
		text += " --kafka-version " + o.Server.String()
	}
	if o.IgnoreFormatted {
		text += " --ignore-formatted"
	}
	return text
}

// join formats the node with the id of a cluster that the controller at address has reported.
func (n *node) join(cluster *backup.Backup, address string) (Result, error) {
	id, level := cluster.Header.ClusterID, cluster.Image.MetadataVersion()
	o := n.joinOptions(id)
	if n.Format.ClusterID == nil {
		o.ClusterIDFrom = "the controller at " + address
	}
	if n.Kstorage {
		o.Server = nil
	}
	o, err := atLevel(o, level)
	if err != nil {
		return Result{}, err
	}
	plan, err := n.apply(o)
	r := Result{Outcome: Joined, Plan: plan}
	r.Notes = append(r.Notes, fmt.Sprintf("The node joins the cluster %s of the controller at %s.", id, address))
	if n.Format.ClusterID != nil {
		r.Notes = append(r.Notes, "With a given cluster id, --auto only joins.")
	}
	if text := ignoredOptions(n.Format, level); text != "" {
		r.Notes = append(r.Notes, "The node ignores "+text+".") // the command stays the same after an upgrade
	}
	if level.SupportsClusterID() && !n.Kstorage {
		r.Warnings = append(r.Warnings, kafkaCannotJoin(level, address))
	}
	if o.Controller && !o.StaticVoters {
		n.adviseOnVote(&r, cluster.Header.Voters, o.Server, address)
	}
	return r, err
}

// adviseOnVote adds to r how a new controller becomes a voter, unless auto-join does that.
func (n *node) adviseOnVote(r *Result, voters []raft.Voter, server *features.Release, address string) {
	conf := n.Config
	reason := "controller.quorum.auto.join.enable is not set"
	if conf.AutoJoin {
		autoJoin, _ := features.ParseVersion("4.2-IV0", false)
		if n.Kstorage || server == nil || server.DefaultVersion(false).Includes(autoJoin) {
			return
		}
		reason = "Kafka before 4.2 ignores controller.quorum.auto.join.enable"
	}
	command := fmt.Sprintf("kstorage quorum --bootstrap-controller %s add-controller %s", address, conf.Arguments)
	if conf.Protocols[conf.ControllerListener()] != "PLAINTEXT" {
		command += " --command-config CLIENT.properties"
	}
	i := slices.IndexFunc(voters, func(v raft.Voter) bool { return int32(v.Key.NodeID) == conf.NodeID })
	if i < 0 || voters[i].Key.DirectoryID == uuid.Nil {
		r.Notes = append(r.Notes, fmt.Sprintf("The node has no vote, and %s. Once it runs, make it a voter: %s",
			reason, command))
		return
	}
	r.Warnings = append(r.Warnings, fmt.Sprintf("voter %d has the directory id %s of a lost disk, so this node has no "+
		"vote, and %s. Once it runs, replace that voter: %s --replace",
		conf.NodeID, kafkaid.String(voters[i].Key.DirectoryID), reason, command))
}

func kafkaCannotJoin(level features.MetadataVersion, address string) string {
	return fmt.Sprintf("Kafka nodes cannot join at the cluster's metadata.version %s. Before you start one, run "+
		"kfeatures --bootstrap-controller %s downgrade --release-version %s --wait",
		level, address, features.LatestKafka.Release())
}

// atLevel makes o write files that are readable by every server that supports this level. It drops the levels of o,
// which are for a new cluster.
func atLevel(o format.Options, level features.MetadataVersion) (format.Options, error) {
	o.Release, o.Features = 0, nil
	if !level.Production() || level.SupportsClusterID() {
		return o, nil
	}
	if o.Server != nil && !o.Server.DefaultVersion(o.Unstable).Includes(level) {
		return o, &problem.Problem{
			What: fmt.Sprintf("the cluster's metadata.version %s is too new for Kafka %s", level, o.Server),
			Fix:  "run Kafka " + level.Release() + " or newer on this node, and correct or remove --kafka-version",
		}
	}
	oldest, _ := features.ParseRelease("3.9")
	if o.Release = level; !o.StaticVoters || len(o.Scram) > 0 {
		o.Release = max(level, oldest.DefaultVersion(false)) // its kraft.version 1 needs that
	}
	if o.Server == nil && !level.SupportsZeroCheckpoint() {
		if o.Server, _ = features.ParseRelease(level.Release()); o.Server == nil {
			o.Server = oldest
		}
	}
	return o, nil
}

// ignoredOptions names the options that atLevel drops, with the reason, or returns "".
func ignoredOptions(o format.Options, level features.MetadataVersion) string {
	var names []string
	if o.Release != 0 && o.Release != level {
		names = append(names, "--release-version")
	}
	if len(o.Features) > 0 {
		names = append(names, "--feature")
	}
	if names == nil {
		return ""
	}
	return fmt.Sprintf("%s: the cluster has its own levels, with metadata.version %s", strings.Join(names, " and "), level)
}
