// Package autoformat decides how a node is formatted when the operator does not say so: for --auto, for
// --cluster-id-from-quorum, and for start --standalone. It has their guards against data loss. Package format writes
// the files, and package rendezvous is the rule by which empty nodes agree.
//
// With --auto, a node polls the configured controllers with a Fetch that has its rendezvous.Status in a tagged field.
// An initial voter that does not run yet binds its controller listener, and responds with the same field. A running
// controller skips the field, and reports its leader and whether it has the cluster id of the request.
//
// A node that joins reads the committed metadata from the leader, and checks that its empty disk harms nothing. All
// this needs only CLUSTER_ACTION, which every node has. Learning an unknown cluster id needs ALTER, and the check of a
// static voter needs DESCRIBE.
package autoformat

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"kstorage/features"
	"kstorage/format"
	"kstorage/internal/autoformat/rendezvous"
	"kstorage/internal/config"
	"kstorage/internal/kafkaid"
	"kstorage/internal/problem"
	"kstorage/internal/wire"
	"kstorage/metaprops"
)

// Options describe a node and its run.
type Options struct {
	Config *config.Config
	// Format has the node, a given cluster id, and the choices for a new cluster. Its Random and LocalHostName are set.
	Format   format.Options
	Scram    []string      // the texts of Format.Scram, for the listener
	Kstorage bool          // the server will be kstorage, whatever Format.Server says
	DryRun   bool          // ask each controller once, without binding a listener or writing a file
	Timeout  time.Duration // 0: none
	Log      *slog.Logger  // for the listener
	// Waits is called when the reason to wait changes. The problem's What completes the words "waiting for".
	Waits func(*problem.Problem)

	AcceptLostReplicas bool // a formatted broker does not wait for other leaders of the replicas that it has lost

	// These reach the machine. nil stands for the real one.
	Dial   wire.DialFunc                              // connects, without TLS and SASL
	Listen func(address string) (net.Listener, error) // binds a TCP address
	Root   fs.FS                                      // the root directory, for etc/fstab and proc/self/mountinfo
}

// Outcome is what a run has done, or what a dry run would do.
type Outcome string

// The outcomes.
const (
	Bootstrapped Outcome = "bootstrapped"
	Joined       Outcome = "joined"
	Nothing      Outcome = "nothing" // the node was formatted before; it may have got new data directories
	Waiting      Outcome = "waiting" // only in a dry run
)

// Result describes a successful run.
type Result struct {
	Outcome  Outcome
	Plan     *format.Plan     // applied, except in a dry run; it formats nothing if the outcome is Waiting
	Waits    *problem.Problem // if the outcome is Waiting: see Options.Waits
	Notes    []string
	Warnings []string // in addition to those of Plan
}

// node is the state of one run. It is complete before runRendezvous starts.
type node struct {
	Options
	dirs     directories
	self     string   // its entry among the initial voters, or ""
	voters   []string // the addresses of the initial voters
	required string   // the only cluster that it may join, or ""
	joinOnly string   // why a controller does not bootstrap, or ""
	lostData bool     // a broker has kept its metadata directory, but lost replicas
	store    store
}

// Run formats a node as --auto does. Errors are *problem.Problem, those of package format, and that of ctx.
func Run(ctx context.Context, o Options) (Result, error) {
	n := &node{Options: o, dirs: readDirectories(o.Config), store: store{o.Config.MetadataLogDir}}
	n.voters, n.self = o.Config.InitialVoters(o.Format.LocalHostName)
	state := n.store.load(o.Config.NodeID)
	if n.dirs.metadata().State == metaprops.Formatted {
		return n.complete(ctx, state)
	}
	n.required, _ = n.dirs.ClusterID()
	if o.Format.ClusterID != nil {
		n.required = *o.Format.ClusterID
	}
	if err := n.dirs.checkEmpty(n.required != ""); err != nil {
		return Result{}, err
	}
	if n.store.interrupted(state, o.Format.StaticVoters) {
		if state.Formatted = false; !o.DryRun {
			if err := n.store.unmark(); err != nil {
				return Result{}, err
			}
		}
	}
	oldClusterFile := n.dirs.oldClusterFile(state.Proposal != nil && !state.Formatted)
	if state.Formatted || oldClusterFile != "" || n.required != "" && n.required != state.ClusterID() {
		state = rendezvous.State{} // its directory id may have voted, or its proposal is another cluster
	}
	n.joinOnly = n.whyJoinOnly(oldClusterFile)
	settings, err := n.checkPlan()
	if err != nil {
		return Result{}, err
	}
	if !n.bootstraps() && len(n.peers()) == 0 {
		return Result{}, n.noPeersError()
	}
	return n.runRendezvous(ctx, settings, state, Result{})
}

func (n *node) bootstraps() bool { return n.Config.IsController && n.joinOnly == "" && !n.lostData }

func (n *node) whyJoinOnly(oldClusterFile string) string {
	switch {
	case !n.Config.IsController:
		return ""
	case n.Format.ClusterID != nil:
		return n.Format.ClusterIDFrom + " gives a cluster id, and an old id must never get an empty log"
	case oldClusterFile != "":
		return oldClusterFile + " shows that it has been part of a cluster"
	case n.self == "":
		return "controller.quorum.bootstrap.servers does not have its advertised address " + n.advertised() + " exactly once"
	}
	return ""
}

// advertised returns the address of a controller.
func (n *node) advertised() string {
	l := n.Config.AdvertisedControllerListeners[0]
	if l.Host == "" {
		l.Host = n.Format.LocalHostName()
	}
	return config.Address{Host: l.Host, Port: uint16(l.Port)}.HostPort()
}

// peers returns the addresses to ask.
func (n *node) peers() []string {
	return slices.DeleteFunc(slices.Clone(n.voters), func(address string) bool { return address == n.self })
}

func (n *node) noPeersError() error {
	return &problem.Problem{
		What:  fmt.Sprintf("node %d can only join a cluster, but it knows no other controller", n.Config.NodeID),
		Where: n.joinOnly,
		Fix: "for a new cluster, use empty directories and no cluster id\n" +
			"if the cluster has other controllers, add them to controller.quorum.bootstrap.servers\n" +
			"if this was its only controller, check that the disk is mounted, or see docs/disaster-recovery.md",
	}
}

// checkPlan reports what would stop the formatting, before any peer relies on this node. It returns the settings that
// the initial voters must share.
func (n *node) checkPlan() (rendezvous.Settings, error) {
	o := n.joinOptions(cmp.Or(n.required, kafkaid.String(uuid.UUID{1})))
	if !n.bootstraps() {
		o.Release, o.Features = 0, nil
	}
	plan, err := format.New(o)
	if err != nil {
		return nil, err
	}
	var levels, users []string
	for _, l := range plan.Features {
		levels = append(levels, l.String())
	}
	for _, u := range plan.Users {
		users = append(users, fmt.Sprintf("%s=[name=%s]", u.Mechanism, u.Name))
	}
	slices.Sort(users)
	voters := n.voters
	if o.StaticVoters {
		voters = nil
		for _, v := range n.Config.QuorumVoters {
			voters = append(voters, fmt.Sprintf("%d@%s", v.NodeID, v.HostPort()))
		}
	}
	settings := rendezvous.Settings{
		"--add-scram":                    cmp.Or(strings.Join(slices.Compact(users), ", "), "no users"),
		"--release-version or --feature": strings.Join(levels, ", "),
		"the list of initial voters":     strings.Join(voters, ","),
	}
	if !n.Kstorage { // it starts from the files of any release
		settings["--kafka-version"] = features.LatestKafka.Release()
		if o.Server != nil {
			settings["--kafka-version"] = o.Server.String()
		}
	}
	return settings, nil
}

// joinOptions returns the options for a node without a vote of its own.
func (n *node) joinOptions(clusterID string) format.Options {
	o := n.Format
	o.ClusterID, o.NoInitialControllers = &clusterID, o.Controller
	o.IgnoreFormatted = len(n.dirs.In(metaprops.Formatted)) > 0
	if !o.Controller {
		o.Scram = nil // all nodes run the same command
	}
	return o
}

// complete formats the new data directories of a formatted node, and finishes an interrupted bootstrap.
func (n *node) complete(ctx context.Context, state rendezvous.State) (Result, error) {
	if n.Config.IsController && !n.Kstorage { // kstorage checks that at its start, and knows whether the node votes
		if err := n.dirs.checkLog(len(n.peers()) == 0); err != nil {
			return Result{}, err
		}
	}
	if n.Config.IsBroker && len(n.dirs.In(metaprops.Empty)) > 0 && n.dirs.lostReplicas(n.Config.NodeID) {
		return n.replaceData(ctx)
	}
	result, err := n.addDirectories()
	if err != nil || n.DryRun {
		return result, err
	}
	if state.Proposal == nil || state.ClusterID() != result.Plan.ClusterID || n.self == "" || n.dirs.hasRun() {
		return result, n.store.clear()
	}
	state.Formatted, result.Outcome = true, Bootstrapped
	return n.runRendezvous(ctx, nil, state, result)
}

// addOptions returns the options for the empty data directories of a formatted node.
func (n *node) addOptions() format.Options {
	o := n.Format
	o.IgnoreFormatted, o.NoInitialControllers, o.Scram = true, o.Controller, nil
	return o
}

func (n *node) addDirectories() (Result, error) {
	plan, err := n.apply(n.addOptions())
	return Result{Outcome: Nothing, Plan: plan}, err
}

// bootstrap formats the node as an initial voter.
func (n *node) bootstrap(state rendezvous.State) (Result, error) {
	o := n.joinOptions(state.ClusterID())
	o.NoInitialControllers = false
	var list, ids []string
	for _, v := range state.Proposal {
		list = append(list, fmt.Sprintf("%d@%s:%s", v.NodeID, v.Address, kafkaid.String(v.DirectoryID)))
		ids = append(ids, fmt.Sprintf("%d@%s", v.NodeID, v.Address))
	}
	if !o.StaticVoters {
		o.InitialControllers = new(strings.Join(list, ","))
	}
	plan, err := n.apply(o)
	note := fmt.Sprintf("The initial voters were empty, so the cluster %s is new: %s.",
		state.ClusterID(), strings.Join(ids, ", "))
	return Result{Outcome: Bootstrapped, Plan: plan, Notes: []string{note}}, err
}

func (n *node) apply(o format.Options) (*format.Plan, error) {
	if n.Kstorage {
		o = forKstorage(o)
	}
	plan, err := format.New(o)
	if err != nil || n.DryRun {
		return plan, err
	}
	return plan, plan.Apply()
}
