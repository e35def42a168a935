package client

import (
	"context"
	"errors"
	"fmt"

	"kstorage/internal/base/problem"
	"kstorage/internal/tools/remote"
)

// explainAddress returns a problem if the leader's address is the reason for err, which is the result of locating the
// leader. Without an error, localhost may still be a follower of the same cluster.
func (d *discovery) explainAddress(ctx context.Context, leader Node, err error) *problem.Problem {
	if remote.IsOtherCluster(err) {
		return nil
	}
	localhost := remote.LocalhostLeader(leader.ID, leader.route(), leader.askedAt())
	if localhost == nil {
		return d.explainUnreached(ctx, leader, err)
	}
	if err == nil {
		_, err = d.connections.of(leader).DescribeQuorum(ctx)
		if !remote.IsPartitionRefusal(err) {
			return nil
		}
	}
	if remote.Expired(ctx) {
		return nil
	}
	return localhost
}

// explainUnreached returns a problem if the leader responds at the bootstrap address, but not at its own.
func (d *discovery) explainUnreached(ctx context.Context, leader Node, err error) *problem.Problem {
	avoidsTunnel := d.options.Server != nil || d.search.found.Load()
	if err == nil || !avoidsTunnel || leader.askedAt() == leader.Address {
		return nil
	}
	f := remote.Classify(err)
	if !f.IsDown() && !f.IsOutOfReach() {
		return nil
	}
	q, err := d.connections.to(leader.askedAt()).DescribeQuorum(ctx)
	if err != nil || q.LeaderID != leader.ID {
		return nil
	}
	cause := &remote.AddressError{Text: fmt.Sprintf("node %d leads, but this machine does not reach it at %s",
		leader.ID, f.At(leader.Address))}
	setting := "controller.quorum.voters"
	if q.Dynamic() {
		setting = fmt.Sprintf("advertised.listeners of node %d", leader.ID)
	}
	fix := "a server on this machine needs that address: make it reachable, or correct " + setting
	// Among several voters, only a check shows whether the quorum can spare the leader.
	stored, found := d.endpointOf(q, leader)
	if found && q.Dynamic() && len(q.Voters) == 1 && stored.Address() != leader.Address {
		fix += fmt.Sprintf("\nif node %d already advertises %s, restart it, "+
			"because Kafka may not repeat a failed registration", leader.ID, stored.Address()) // KAFKA-20247
	}
	return &problem.Problem{Where: cause.Text, Fix: problem.Lines(f.Fix.Node, fix), Err: cause}
}

// misdirected returns why this machine does not reach a leader, if an address or a cluster id is the reason for err.
// The cluster may then be healthy.
func misdirected(err error) (why string, is bool) {
	if address, ok := errors.AsType[*remote.AddressError](err); ok {
		return address.Text, true
	}
	if only, ok := errors.AsType[onlyForeignError](err); ok {
		return only.Error(), true
	}
	if remote.IsOtherCluster(err) {
		return "another cluster responds at the leader's advertised address", true
	}
	return "", false
}
