package autoformat

import (
	"cmp"
	"errors"
	"fmt"

	"kstorage/format"
	"kstorage/metaprops"
)

// joinOptions returns the options for a node without a vote of its own. clusterID is the id as the servers have it.
func (n *node) joinOptions(clusterID string) format.Options {
	o := n.Format
	isTyped := o.ClusterID != nil && metaprops.AsKafkaReads(*o.ClusterID) == clusterID
	if !isTyped {
		o.ClusterID = &clusterID
		o.ExactClusterID = true
	}
	o.NoInitialControllers = o.Controller
	o.IgnoreFormatted = len(n.dirs.In(metaprops.Formatted)) > 0
	if !o.Controller {
		o.Scram = nil // all nodes run the same command
	}
	return o
}

// addOptions returns the options for the empty data directories of a formatted node.
func (n *node) addOptions() format.Options {
	o := n.Format
	o.IgnoreFormatted = true
	o.NoInitialControllers = o.Controller
	o.Scram = nil
	o.Server = cmp.Or(n.rewriteFor, o.Server)
	o.Rewrite = n.rewriteFor != nil
	if id, _ := n.dirs.ClusterID(); id == "" && n.Kstorage {
		o.Server = nil // the node learns its id, although the Kafka beside the program could not
	}
	return o
}

// preview plans the empty data directories of a formatted node, to find faults early. Only the plan that is applied
// checks that Kafka reads the files, because that reads the metadata log, and a join may still give a broker its id.
func (n *node) preview() (*format.Plan, error) {
	o := n.addOptions()
	o.Kafka = format.KafkaUnexpected
	plan, err := n.plan(o)
	if err != nil || len(plan.Skipped) == 0 {
		return plan, err
	}
	// If a skipped directory will stop the run, the broker must not first wait, or give up its clean shutdown.
	_, err = n.plan(n.addOptions())
	if _, isUnusable := errors.AsType[*format.DirError](err); isUnusable {
		return nil, err
	}
	return plan, nil
}

func (n *node) addDirectories() (Result, error) {
	plan, err := n.apply(n.addOptions())
	if err != nil || len(plan.Rewritten) == 0 {
		return Result{Outcome: Nothing, Plan: plan}, err
	}
	note := fmt.Sprintf("The node was formatted for a newer release than Kafka %v, and has not run. It keeps its ids, "+
		"voters, users and log. You may have to run this command on the other controllers too.", n.rewriteFor)
	return Result{Outcome: Rewritten, Plan: plan, Notes: append(n.found(), note)}, nil
}

func (n *node) plan(o format.Options) (*format.Plan, error) {
	if n.Kstorage {
		o = forKstorage(o)
	}
	return format.New(o)
}

// apply plans and formats. A dry run only plans.
func (n *node) apply(o format.Options) (*format.Plan, error) {
	plan, err := n.plan(o)
	if err != nil || n.DryRun {
		return plan, err
	}
	return plan, plan.Apply()
}
