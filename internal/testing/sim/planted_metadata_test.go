package sim

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/metadata"
	"kstorage/internal/raft"
	"kstorage/internal/record"
	"kstorage/internal/replica"
)

// rewrite changes the records of one type on their way from the active controller to the log.
func rewrite(m *record.Message, change func(committed *metadata.Image, r record.Record)) tamper {
	return tamper{input: func(p *process, in raft.Input) raft.Input {
		received, _ := in.(raft.Received)
		q, ok := received.Request.(*raft.AppendRequest)
		if !ok {
			return in
		}
		var entries []record.Entry
		for _, r := range records(q.Batch.Bytes) {
			if r.Message == m {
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
	return rewrite(record.RegisterController, func(_ *metadata.Image, r record.Record) { r.SetInt("ControllerId", 99) })
}

func staleLeader() tamper {
	return rewrite(record.PartitionChange, func(image *metadata.Image, r record.Record) {
		p, _ := image.Partition(r.UUID("TopicId"), int32(r.Int("PartitionId")))
		for _, id := range p.Replicas.IDs() {
			if !p.Reassigning() && canServe(image, &p, id) && !p.ISR.Contains(id) && !p.ELR.Contains(id) {
				r.SetInt("Leader", int64(id))
			}
		}
	})
}

func reusedBrokerEpoch() tamper {
	return rewrite(record.RegisterBroker, func(image *metadata.Image, r record.Record) {
		if old := image.Broker(int32(r.Int("BrokerId"))); old != nil {
			r.SetInt("BrokerEpoch", old.Epoch)
		}
	})
}

// Each election that a client asks for is an unclean one, of all partitions.
func alwaysUnclean() tamper {
	return tamper{request: func(q kmsg.Request) {
		if q, ok := q.(*kmsg.ElectLeadersRequest); ok {
			q.ElectionType, q.Topics = 1, nil
		}
	}}
}

// The controller only validates new topics, and reports success.
func phantomTopic() tamper {
	return tamper{request: func(q kmsg.Request) {
		if q, ok := q.(*kmsg.CreateTopicsRequest); ok {
			q.ValidateOnly = true
		}
	}}
}

func reusedProducerIDs() tamper {
	return tamper{response: func(r kmsg.Response) {
		if r, ok := r.(*kmsg.AllocateProducerIDsResponse); ok {
			r.ProducerIDStart = 0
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
