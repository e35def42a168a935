package sim

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/server/replica"
)

// rewrite changes the records of one type on their way from the active controller to the log.
func rewrite[R record.Record](change func(committed *metadata.Image, r R)) tamper {
	return tamper{input: func(p *process, in raft.Input) raft.Input {
		received, _ := in.(raft.Received)
		q, ok := received.Request.(*raft.AppendRequest)
		if !ok {
			return in
		}
		var entries []record.Entry
		for _, r := range records(q.Batch.Bytes) {
			if r, ok := r.(R); ok {
				change(p.w.history.loader.Image(), r)
			}
			value, err := r.AppendValue(nil)
			must(err)
			entries = append(entries, record.Entry{Value: value})
		}
		q.Batch.Bytes = record.AppendBatch(nil, record.PeekBatch(q.Batch.Bytes).BatchHeader, entries...)
		return in
	}}
}

func otherRecord() tamper {
	return rewrite(func(_ *metadata.Image, r *record.RegisterController) { r.ControllerID = 99 })
}

func staleLeader() tamper {
	return rewrite(func(image *metadata.Image, r *record.PartitionChange) {
		p, _ := image.Partition(r.TopicID, r.PartitionID)
		for _, id := range p.Replicas.IDs() {
			if !p.Reassigning() && canServe(image, &p, id) && !p.ISR.Contains(id) && !p.ELR.Contains(id) {
				r.Leader = id
			}
		}
	})
}

func staleLastKnownLeader() tamper {
	return rewrite(func(image *metadata.Image, r *record.PartitionChange) {
		if image.FeatureLevel(metadata.EligibleReplicasFeature) > 0 && r.Leader == metadata.NoLeader {
			r.LastKnownELR = []int32{99}
		}
	})
}

func reusedBrokerEpoch() tamper {
	return rewrite(func(image *metadata.Image, r *record.RegisterBroker) {
		if old := image.Broker(r.BrokerID); old != nil {
			r.BrokerEpoch = old.Epoch
		}
	})
}

// resetPartition turns the record of a new partition into one that replaces a partition whose leader has changed. It
// keeps only one of the epochs ahead.
func resetPartition(leaderEpoch, partitionEpoch int32) func() tamper {
	return func() tamper {
		return rewrite(func(image *metadata.Image, r *record.Partition) {
			for topic, p := range image.AllPartitions() {
				if p.LeaderEpoch > 0 {
					r.TopicID = topic
					r.PartitionID = p.ID
					r.LeaderEpoch, r.PartitionEpoch = leaderEpoch, partitionEpoch
				}
			}
		})
	}
}

// misread gives the controller a changed copy of each request of one type.
func misread[Q kmsg.Request](change func(Q)) tamper {
	return tamper{request: func(q kmsg.Request) kmsg.Request {
		changed, ok := kmsg.RequestForKey(q.Key()).(Q)
		if !ok {
			return q
		}
		changed.SetVersion(q.GetVersion())
		must(changed.ReadFrom(q.AppendTo(nil)))
		change(changed)
		return changed
	}}
}

// Each election that a client asks for is an unclean one, of all partitions. The client gets an error.
func alwaysUnclean() tamper {
	t := misread(func(q *kmsg.ElectLeadersRequest) { q.ElectionType, q.Topics = uncleanElection, nil })
	t.response = func(r kmsg.Response) {
		if r, ok := r.(*kmsg.ElectLeadersResponse); ok {
			r.ErrorCode = kerr.UnknownServerError.Code
		}
	}
	return t
}

func phantomTopic() tamper {
	return misread(func(q *kmsg.CreateTopicsRequest) { q.ValidateOnly = true })
}

func phantomUpgrade() tamper {
	return misread(func(q *kmsg.UpdateFeaturesRequest) { q.ValidateOnly = true })
}

func phantomElection() tamper {
	return misread(func(q *kmsg.ElectLeadersRequest) { q.Topics = q.Topics[:0] })
}

func phantomReassignment() tamper {
	return misread(func(q *kmsg.AlterPartitionAssignmentsRequest) { q.Topics = nil })
}

// Each proposed ISR shrinks to its leader.
func phantomISR() tamper {
	return misread(func(q *kmsg.AlterPartitionRequest) {
		q.Topics[0].Partitions[0].NewEpochISR = []kmsg.AlterPartitionRequestTopicPartitionNewEpochISR{
			{BrokerID: q.BrokerID, BrokerEpoch: q.BrokerEpoch},
		}
	})
}

func phantomDirectory() tamper {
	return misread(func(q *kmsg.AssignReplicasToDirsRequest) { q.Directories[0].ID = metadata.UnassignedDirectory })
}

// A broker that has asked to be fenced is fenced again after its next heartbeat.
func repeatedFencing() tamper {
	since := map[session]int{}
	return misread(func(q *kmsg.BrokerHeartbeatRequest) {
		if s := (session{q.BrokerID, q.BrokerEpoch}); q.WantFence || since[s] > 0 {
			since[s]++
			q.WantFence = since[s]%2 == 1
		}
	})
}

// Each block begins with the last id of the one before.
func reusedProducerIDs() tamper {
	return tamper{response: func(r kmsg.Response) {
		if r, ok := r.(*kmsg.AllocateProducerIDsResponse); ok {
			r.ProducerIDStart, r.ProducerIDLen = r.ProducerIDStart-1, r.ProducerIDLen+1
		}
	}}
}

// sessionTimeout gives the controller another timeout than the checker's. A new leader finishes a split decision after
// an eighth of it, so with a very long one it never does.
func sessionTimeout(millis raft.Millis) func() tamper {
	return func() tamper {
		return tamper{config: func(_ *raft.Config, c *replica.Config) { c.Controller.SessionTimeoutMillis = millis }}
	}
}

func earlyReadiness() tamper {
	return tamper{effect: func(_ *process, e raft.Effect) raft.Effect {
		if c, ok := e.(raft.Committed); ok {
			return raft.Committed{HighWatermark: c.HighWatermark}
		}
		return e
	}}
}

func earlyCut() tamper {
	return tamper{config: func(c *raft.Config, _ *replica.Config) { c.MinRetentionMillis = 0 }}
}

func keptSegment() tamper {
	return tamper{effect: func(p *process, e raft.Effect) raft.Effect {
		if purge, ok := e.(raft.PurgePrefix); ok {
			p.w.minRetention = 0
			p.Notify(purge)
			return raft.DeletePrefix(purge)
		}
		return e
	}}
}
