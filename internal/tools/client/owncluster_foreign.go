package client

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"kstorage/internal/base/problem"
	"kstorage/internal/tools/remote"
)

// This file explains the addresses in a node's configuration that lead to another cluster.

// foreignClusterError is a bootstrap address whose cluster is not the node's.
type foreignClusterError struct{ address, id string }

func (e foreignClusterError) Error() string { return "it belongs to the cluster " + e.id }

func (foreignClusterError) Unwrap() error { return problem.ErrNotAdmitted }

// onlyForeignError means that the bootstrap addresses have shown other cluster ids, but never the node's. It does not
// wrap the failures of the addresses, because they would be reported as an outage.
type onlyForeignError struct{ failures error }

func (onlyForeignError) Error() string { return "the node's cluster id is not that of the controllers" }

func (onlyForeignError) Unwrap() error { return problem.ErrNotAdmitted }

// explain returns the problem for one address.
func (o *ownCluster) explain(other foreignClusterError) *problem.Problem {
	fix := "list the controllers of the node's cluster in " + o.setting
	if other.address == o.fallback {
		fix = "start the controllers of the node's cluster, or list those that run in " + o.setting
	}
	return o.newProblem([]foreignClusterError{other}, fix, other)
}

// explainIfAbsent replaces the failures of all bootstrap addresses with one problem, if they show only another cluster.
// Otherwise it returns them unchanged.
func (o *ownCluster) explainIfAbsent(failures error) error {
	var foreign []foreignClusterError
	var others []error
	withoutID := 0 // a controller that has had no leader since its start refuses to show its cluster id
	for _, err := range problem.All(failures) {
		other, isForeign := errors.AsType[foreignClusterError](err)
		if !isForeign {
			others = append(others, err)
		} else if other.address != o.fallback { // the shipped list often leads to another cluster
			foreign = append(foreign, other)
		}
		if errors.As(err, new(*remote.Refusal)) {
			withoutID++
		}
	}
	if len(foreign) <= withoutID {
		return failures
	}
	fix := "check whether the node was formatted with another cluster id, whether that directory is a leftover of an " +
		"earlier cluster, or whether " + o.setting + " lists the wrong controllers"
	p := o.newProblem(foreign, fix, onlyForeignError{failures})
	if len(others) > len(foreign) { // the node's cluster may be down, and one outdated address must not hide that
		p.Where += "; most addresses show no cluster id: " + reasons(errors.Join(others...))
		p.Fix = "if the node's controllers are down, start them first\n" + p.Fix
	}
	return p
}

func (o *ownCluster) newProblem(foreign []foreignClusterError, fix string, cause error) *problem.Problem {
	var addresses, ids []string
	for _, other := range foreign {
		addresses = append(addresses, other.address)
		if !slices.Contains(ids, other.id) {
			ids = append(ids, other.id)
		}
	}
	return &problem.Problem{
		What: fmt.Sprintf("%s %s to the cluster %s, which is not the node's cluster",
			strings.Join(addresses, ", "), problem.ForCount(addresses, "belongs", "belong"), strings.Join(ids, " or ")),
		Where: fmt.Sprintf("%s has the cluster id %s", o.source, o.id),
		Fix: fmt.Sprintf("%s\nonly if the command is meant for the cluster %s, add --bootstrap-controller %s",
			fix, ids[0], addresses[0]),
		Err: cause,
	}
}
