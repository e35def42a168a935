package client

import (
	"context"
	"iter"
	"maps"
	"slices"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/tools/election"
	"kstorage/internal/tools/health"
)

// outageIn returns the offline partitions of a view that has all partitions, and the logs of the offline ones.
func (c *Cluster) outageIn(ctx context.Context, v *health.View) *election.Outage {
	addProcesses(v, v.Offline)
	q := v.Watch.Last
	partitions, _ := v.Partitions.Get()
	outage := &election.Outage{
		ClusterID: q.ClusterID, Partitions: v.Offline, Online: onlineAmong(partitions), Voters: len(q.Voters),
		FailedLeaders: v.FailedLeaders(), MayNeverFence: v.MayNeverFence(),
	}
	outage.Addresses = map[int32]string{}
	for id, n := range v.Nodes {
		outage.Addresses[id], _ = n.BrokerAddress.Get()
	}
	for _, id := range brokersWithReplicas(partitions) {
		switch n := v.Node(id); {
		case !v.Watch.IsUp(id):
			outage.Down = append(outage.Down, id)
		case !n.Unfenced.IsYes(), n.Responds.IsNo():
			outage.Starting = append(outage.Starting, id)
		}
	}
	silent := v.Watch.Silent(q.Voters)
	for _, voter := range q.Voters {
		if !slices.Contains(silent, voter.NodeID) {
			outage.VotersUp = append(outage.VotersUp, voter.NodeID)
		}
	}
	if len(outage.Partitions) > 0 {
		c.addTopicSettings(ctx, v, outage)
	}
	return outage
}

// addProcesses notes what runs on the nodes of the fenced replicas. A node that waits in format --auto does not count
// as fetching, because it reads the metadata log without a node id.
func addProcesses(v *health.View, partitions []election.Partition) {
	for _, p := range partitions {
		for i, r := range p.Replicas {
			if !v.Node(r.Broker).Unfenced.IsYes() {
				p.Replicas[i].Fetches = v.Watch.IsUp(r.Broker)
				p.Replicas[i].IsController = v.Votes(r.Broker) || v.Node(r.Broker).Controller.IsYes()
			}
		}
	}
}

func onlineAmong(partitions iter.Seq[*health.Partition]) iter.Seq2[election.Key, metadata.Brokers] {
	return func(yield func(election.Key, metadata.Brokers) bool) {
		for p := range partitions {
			if p.Leader != metadata.NoLeader && !yield(election.Key{Topic: p.Topic, ID: p.ID}, p.ISR) {
				return
			}
		}
	}
}

func brokersWithReplicas(partitions iter.Seq[*health.Partition]) []int32 {
	brokers := map[int32]bool{}
	for p := range partitions {
		for i := range p.Replicas.Len() {
			brokers[p.Replicas.At(i)] = true
		}
	}
	return slices.Sorted(maps.Keys(brokers))
}

// mayStartBroker reports whether a view without partitions has a node that is down or starting. While ZooKeeper has the
// partitions, the quorum does not elect their leaders.
func mayStartBroker(v *health.View) bool {
	hasFenced := slices.ContainsFunc(slices.Collect(maps.Values(v.Nodes)), (*health.Node).IsFenced)
	return (hasFenced || v.HasNodeDown()) && v.Migration != health.BeforeCopy
}
