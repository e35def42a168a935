package guards

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/tools/client"
	"kstorage/internal/tools/election"
)

// This file runs kstorage elect, and serves the requests with which it changes partitions.

const neverKilled = -1

// runElect is the command. It is killed when it has sent this many changes.
func (w *world) runElect(c commandLine, changes int) (result election.Result, steps []election.Step, err error) {
	lost, err := election.ParseLost(c.value("--lost-disks"))
	must(err)
	b := w.bootstrapOf(c)
	options := client.Options{
		Bootstrap: b.addresses, Controllers: b.controllers, Settings: client.DefaultSettings(), Program: "kstorage",
		Dial: w.dialer(nil), OnWait: func(string) {},
	}
	w.outside(func() {
		cluster := client.NewCluster(options)
		defer cluster.Close()
		elections := &mortalRun{cluster.Elections(), changes}
		result, err = election.Run(w.ctx, elections, lost, c.value("--confirm"), func(int, int) {})
	})
	w.logf("elect %v elects %d, and says %t: %v %s", c, len(result.Elected), result.Done(), result.Warnings, textOf(err))
	if err != nil {
		return result, nil, err
	}
	if result.Done() {
		w.checkElected(result.Plan)
	}
	in := election.Invocation{Connection: strings.Fields(c.connection()), Lost: result.Lost, Outage: result.Outage}
	return result, result.Plan.Steps(in), nil
}

// checkElected checks a yes of elect, which has listed the partitions without a surviving replica.
func (w *world) checkElected(listed election.Plan) {
	for p := range w.committedPartitions() {
		isListed := func(d election.Decision) bool { return d.Topic == p.topic.Name && d.Partition == p.ID }
		if p.Leader == metadata.NoLeader && !slices.ContainsFunc(listed, isListed) {
			w.fail("elect succeeds, but %s has no leader", p.name)
		}
	}
}

// mortalRun lets only some changes through, which is all that a cluster notices of a kill.
type mortalRun struct {
	election.Cluster
	changes int
}

func (m *mortalRun) Reorder(ctx context.Context, assignments []election.Assignment) (election.Refusals, error) {
	if m.changes == 0 {
		return nil, context.Canceled
	}
	m.changes--
	return m.Cluster.Reorder(ctx, assignments)
}

func (m *mortalRun) Elect(ctx context.Context, keys []election.Key) (election.Refusals, error) {
	if m.changes == 0 {
		return nil, context.Canceled
	}
	m.changes--
	return m.Cluster.Elect(ctx, keys)
}

// commit hands a request to the leader, and returns nil unless its records are committed.
func (s server) commit(q kmsg.Request) kmsg.Response {
	l := s.n.leader
	switch {
	case !s.isBroker && !s.n.leads():
		return errorcode.Response(q, kerr.NotController.Code, "This node is not the active controller.")
	case l == nil || l.ended:
		return nil
	}
	response := s.handle(l, q)
	end := l.node.log().end()
	s.pass(2 * tickTime)
	if l.highWatermark() < end {
		return nil
	}
	return response
}

// reorder fails the case if a request would change a set of replicas, or replace a reassignment.
func (s server) reorder(q *kmsg.AlterPartitionAssignmentsRequest) kmsg.Response {
	sorted := func(ids []int32) []int32 { return slices.Sorted(slices.Values(ids)) }
	for p := range s.committedPartitions() {
		for _, t := range q.Topics {
			for _, asked := range t.Partitions {
				isReordering := !p.Reassigning() && slices.Equal(sorted(asked.Replicas), sorted(p.Replicas.IDs()))
				if t.Topic == p.topic.Name && asked.Partition == p.ID && !isReordering {
					s.fail("elect assigns %s to %v instead of %v", p.name, asked.Replicas, p.Replicas.IDs())
				}
			}
		}
	}
	return s.commit(q)
}

// electLeaders marks the partitions, so that nothing excuses a loss in them.
func (s server) electLeaders(q *kmsg.ElectLeadersRequest) kmsg.Response {
	for _, t := range q.Topics {
		for _, id := range t.Partitions {
			s.elected[election.Key{Topic: t.Topic, ID: id}.String()] = true
		}
	}
	return s.commit(q)
}

func reassignment(p partition, replicas []int32) *kmsg.AlterPartitionAssignmentsRequest {
	q := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	q.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
		Topic:      p.topic.Name,
		Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: p.ID, Replicas: replicas}},
	}}
	return q
}
