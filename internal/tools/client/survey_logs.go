package client

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/internal/base/evidence"
	"kstorage/internal/tools/election"
	"kstorage/internal/tools/remote"
)

// brokerLogs is the replicas of offline partitions that one running broker has.
type brokerLogs struct {
	id       int32
	node     Node // zero until the broker has responded
	replicas []offlineReplica
	older    map[int32][]olderReplica // by their brokers, because a request can name a partition only once
}

// olderReplica is a replica whose log ends in an older epoch than the best one.
type olderReplica struct {
	*election.Replica
	best offlineReplica
}

// olderReplicas returns those of the partitions in which the broker has the best log.
func (b *brokerLogs) olderReplicas() map[int32][]olderReplica {
	byBroker := map[int32][]olderReplica{}
	for _, own := range b.replicas {
		best, older := own.partition.OlderLogs()
		if best != b.id {
			continue
		}
		for _, r := range older {
			byBroker[r.Broker] = append(byBroker[r.Broker], olderReplica{r, own})
		}
	}
	return byBroker
}

// offlineReplica points into the view.
type offlineReplica struct {
	partition *election.Partition
	*election.Replica
}

func (r offlineReplica) name() remote.Partition {
	return remote.Partition{Topic: r.partition.Topic, TopicID: r.partition.TopicID, ID: r.partition.ID}
}

func (r offlineReplica) end() remote.LogEnd {
	log, _ := r.Log.Get()
	return remote.LogEnd{Partition: r.name(), Offset: log.EndOffset}
}

// addLogs asks the running brokers for their logs of the offline partitions. The second round asks for the epochs,
// which takes more requests and more permissions, so it covers only the partitions that have several logs with records.
// The third round asks the brokers with the best logs whether the older ones have diverged.
func (s *surveyor) addLogs(ctx context.Context) {
	brokers := s.runningReplicas()
	var requests sync.WaitGroup
	for _, b := range brokers {
		requests.Go(func() { s.askOffsets(ctx, b) })
	}
	requests.Wait()

	contested := map[int32][]offlineReplica{}
	for _, b := range brokers {
		for _, r := range b.replicas {
			if r.partition.NeedsEpoch(*r.Replica) {
				contested[b.id] = append(contested[b.id], r)
			}
		}
	}
	for id, replicas := range contested {
		requests.Go(func() { s.askEpochs(ctx, brokers[id].node, replicas) })
	}
	requests.Wait()

	for _, b := range brokers {
		b.older = b.olderReplicas()
	}
	for _, b := range brokers {
		requests.Go(func() {
			for _, id := range slices.Sorted(maps.Keys(b.older)) {
				s.askPrefixes(ctx, b.node, b.older[id])
			}
		})
	}
	requests.Wait()
}

// canLead reports whether the controller could elect a broker.
func (s *surveyor) canLead(broker int32) bool {
	n := s.view.Node(broker)
	return n.Unfenced.IsYes() && !n.ShuttingDown.IsYes()
}

// runningReplicas marks the replicas that the controller could elect, and returns them by broker.
func (s *surveyor) runningReplicas() map[int32]*brokerLogs {
	brokers := map[int32]*brokerLogs{}
	for i := range s.view.Offline {
		p := &s.view.Offline[i]
		for j := range p.Replicas {
			r := &p.Replicas[j]
			r.Running = s.canLead(r.Broker)
			if !r.Running {
				continue
			}
			if brokers[r.Broker] == nil {
				brokers[r.Broker] = &brokerLogs{id: r.Broker}
			}
			brokers[r.Broker].replicas = append(brokers[r.Broker].replicas, offlineReplica{p, r})
		}
	}
	return brokers
}

func (s *surveyor) askOffsets(ctx context.Context, b *brokerLogs) {
	var err error
	b.node, err = s.findBroker(ctx, b.id)
	if err != nil {
		missLogs(b.replicas, err)
		return
	}
	var names []remote.Partition
	for _, r := range b.replicas {
		names = append(names, r.name())
	}
	offsets, err := s.cluster.connections.of(b.node).LogOffsets(ctx, names)
	if err != nil {
		missLogs(b.replicas, errors.New(remote.Classify(err).At(b.node.route())))
		return
	}
	for i, r := range b.replicas {
		o := offsets[i]
		switch {
		case r.hasFailed(o.Err):
			r.Running = false
			r.Failed = true
		case o.Err != nil:
			r.Log = refusedLog(o.Err)
		default:
			r.Log = evidence.Of(election.Log{StartOffset: o.Start, EndOffset: o.End, LastEpoch: election.NoEpoch})
		}
	}
}

// hasFailed reports whether a refusal shows that the directory of a replica has failed. A broker that has started with
// a dead disk does not know what was on it, and responds as for a replica that it has not loaded yet.
func (r offlineReplica) hasFailed(refusal error) bool {
	startedWithoutDisk := r.InOfflineDirectory && errors.Is(refusal, kerr.NotLeaderForPartition)
	return startedWithoutDisk || errors.Is(refusal, kerr.KafkaStorageError)
}

// refusedLog returns the unknown log of a replica that its broker does not describe.
func refusedLog(refusal error) evidence.Value[election.Log] {
	switch {
	case errors.Is(refusal, kerr.TopicAuthorizationFailed):
		return evidence.Missing[election.Log]("the user needs DESCRIBE and READ on the topics")
	case errors.Is(refusal, kerr.NotLeaderForPartition):
		return evidence.Missing[election.Log]("it has not loaded this replica: check its log if that lasts")
	}
	return evidence.Missing[election.Log]("%v", refusal)
}

func (s *surveyor) askEpochs(ctx context.Context, broker Node, replicas []offlineReplica) {
	var ends []remote.LogEnd
	for _, r := range replicas {
		ends = append(ends, r.end())
	}
	epochs, err := s.cluster.connections.of(broker).LastEpochs(ctx, ends)
	if err != nil {
		s.disconnectIfThrottled(broker, err)
		missLogs(replicas, errors.New(remote.Classify(err).At(broker.route())))
		return
	}
	for i, r := range replicas {
		if epochs[i].Err != nil {
			r.Log = refusedLog(epochs[i].Err)
			continue
		}
		log, _ := r.Log.Get()
		log.LastEpoch = epochs[i].Epoch
		r.Log = evidence.Of(log)
	}
}

func (s *surveyor) askPrefixes(ctx context.Context, broker Node, replicas []olderReplica) {
	var logs []remote.OlderLog
	for _, r := range replicas {
		log, _ := r.Log.Get()
		logs = append(logs, remote.OlderLog{Own: r.best.end(), EndOffset: log.EndOffset, LastEpoch: log.LastEpoch})
	}
	facts, err := s.cluster.connections.of(broker).HasPrefixes(ctx, logs)
	s.disconnectIfThrottled(broker, err)
	for i, r := range replicas {
		if err != nil {
			r.IsPrefix = evidence.Unknown("%s", remote.Classify(err).At(broker.route()))
		} else {
			r.IsPrefix = facts[i]
		}
	}
}

// disconnectIfThrottled keeps later requests, to which the quota does not apply, from waiting behind a Fetch.
func (s *surveyor) disconnectIfThrottled(broker Node, err error) {
	if errors.Is(err, remote.ErrThrottled) {
		s.cluster.connections.disconnect(broker.route())
	}
}

func missLogs(replicas []offlineReplica, reason error) {
	for _, r := range replicas {
		r.Log = evidence.Missing[election.Log]("%v", reason)
	}
}
