package client

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"time"

	"kstorage/internal/tools/election"
	"kstorage/internal/tools/health"
)

// Look implements election.Cluster.
func (e *Elections) Look(ctx context.Context, keys []election.Key) (map[election.Key]election.Partition, error) {
	e.restartTimeout()
	var partitions []election.Partition
	err := e.cluster.retry(ctx, e.looker.task, func(ctx context.Context) (err error) {
		partitions, err = e.look(ctx, keys)
		return err
	})
	return byKey(partitions), err
}

// LookAtLogs implements election.Cluster. The logs take many requests, so it looks at the metadata before and after.
func (e *Elections) LookAtLogs(ctx context.Context, keys []election.Key) (map[election.Key]election.Partition, error) {
	settleUntil := e.restartTimeout()
	var partitions map[election.Key]election.Partition
	err := e.cluster.retry(ctx, e.looker.task, func(ctx context.Context) error {
		before, err := e.look(ctx, keys)
		if err != nil {
			return err
		}
		offline := e.withLogs(ctx, before)
		if why := unreadLog(offline); why != "" && time.Now().Before(settleUntil) {
			return pendingf("%s", why)
		}
		after, err := e.look(ctx, keys)
		if err != nil {
			return err
		}
		if !reflect.DeepEqual(before, after) {
			return pendingf("the partitions or their brokers are changing")
		}
		partitions = byKey(after)
		maps.Copy(partitions, byKey(offline))
		return nil
	})
	return partitions, err
}

// withLogs returns copies of the offline partitions of the last look, with their logs.
func (e *Elections) withLogs(ctx context.Context, partitions []election.Partition) []election.Partition {
	offline := slices.DeleteFunc(slices.Clone(partitions), hasLeader)
	for i, p := range offline {
		offline[i].Replicas = slices.Clone(p.Replicas)
	}
	e.looker.view.Offline = offline
	e.looker.addLogs(ctx)
	return offline
}

func byKey(partitions []election.Partition) map[election.Key]election.Partition {
	index := map[election.Key]election.Partition{}
	for _, p := range partitions {
		index[p.Key()] = p
	}
	return index
}

// look makes one attempt. Unlike a survey, it does not watch the nodes, so it takes only a few round trips.
func (e *Elections) look(ctx context.Context, keys []election.Key) ([]election.Partition, error) {
	q, err := e.cluster.Quorum().askCommitted(ctx)
	if err != nil {
		return nil, err
	}
	if q.ClusterID != e.watch.Last.ClusterID {
		return nil, pendingf("an address belongs to cluster %s", q.ClusterID)
	}
	sameLeader := e.watch.Add(q)
	if !sameLeader {
		e.watch = health.NewWatch(q)
	}
	e.looker.view = &health.View{Watch: e.watch}
	e.looker.addresses = map[int32][]Node{}
	through := e.lookThroughBroker
	if e.cluster.options.Controllers {
		through = e.lookThroughController
	}
	partitions, err := through(ctx, keys)
	for _, p := range partitions {
		for i, r := range p.Replicas {
			p.Replicas[i].Running = e.looker.canLead(r.Broker)
		}
	}
	addProcesses(e.looker.view, partitions)
	return partitions, err
}

func (e *Elections) lookThroughController(ctx context.Context, keys []election.Key) ([]election.Partition, error) {
	leader, err := e.cluster.readMetadata(ctx, e.watch.Last)
	if err != nil {
		return nil, err
	}
	e.target = leader
	image := e.cluster.reader.Backup().Image
	e.looker.addImage(leader, image)
	var partitions []election.Partition
	for _, key := range keys {
		if p, exists := image.Partition(key.TopicID, key.ID); exists {
			topic, _ := image.TopicByID(key.TopicID)
			partitions = append(partitions, partitionOfImage(image, topic, &p))
		}
	}
	return partitions, nil
}

func (e *Elections) lookThroughBroker(ctx context.Context, keys []election.Key) ([]election.Partition, error) {
	s := e.looker
	asked, err := e.cluster.discovery.responsible(ctx)
	if err != nil {
		return nil, err
	}
	broker, found := s.findCaughtUpBroker(ctx, asked)
	if !found {
		return nil, pendingf("%v is behind in the metadata log", asked)
	}
	connection := e.cluster.connections.of(broker).Connection()
	wanted := map[election.Key]bool{}
	topics := map[string]bool{}
	for _, key := range keys {
		wanted[key] = true
		topics[key.Topic] = true
	}
	partitions, err := s.askPartitions(ctx, broker, slices.Sorted(maps.Keys(topics)))
	if err != nil {
		return nil, err
	}
	// The brokers come last, because a fencing that the look misses would change the winner.
	if err := s.addBrokers(ctx, broker); err != nil {
		return nil, err
	}
	if e.cluster.connections.of(broker).Connection() != connection {
		return nil, pendingf("the connection to %v broke while it described the partitions", broker)
	}
	e.target = broker
	return slices.DeleteFunc(partitions, func(p election.Partition) bool { return !wanted[p.Key()] }), nil
}
