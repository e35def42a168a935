package sim

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
)

// position is the last record that an active controller had loaded or written.
type position struct {
	epoch  raft.Epoch
	offset raft.Offset
}

// acknowledged checks a response. The log must be committed up to its decision, and have what it promises. Later
// decisions may undo that, so the image at that offset counts. The checker ensures that it is never lost.
func (h *history) acknowledged(p *process, decided position, request kmsg.Request, response kmsg.Response) {
	image := h.images[decided.offset]
	require := func(code int16, count *int, holds func() bool) {
		if code != 0 {
			return
		}
		if *count++; image == nil || image.Epoch != decided.epoch || !holds() {
			h.w.fail("%s acknowledges %s, but the change is not committed at offset %d: %+v",
				p, kmsg.NameForKey(request.Key()), decided.offset, request)
		}
	}
	switch counts := &h.w.counts; r := response.(type) {
	case *kmsg.AlterClientQuotasResponse:
		for i, e := range request.(*kmsg.AlterClientQuotasRequest).Entries {
			number := int64(e.Ops[0].Value)
			require(r.Entries[i].ErrorCode, &counts.acked, func() bool { return h.writes[number] > 0 })
			if r.Entries[i].ErrorCode == 0 && !h.w.faulting && number > h.w.writesBefore {
				h.progress = cmp.Or(h.progress, h.writes[number])
			}
		}
	case *kmsg.CreateTopicsResponse:
		require(r.Topics[0].ErrorCode, &counts.created, func() bool {
			want := request.(*kmsg.CreateTopicsRequest).Topics[0]
			t, _ := image.TopicByID(r.Topics[0].TopicID)
			return t.Name == want.Topic && t.Partitions == int(want.NumPartitions)
		})
	case *kmsg.DeleteTopicsResponse:
		require(r.Topics[0].ErrorCode, &counts.deleted, func() bool {
			id := request.(*kmsg.DeleteTopicsRequest).Topics[0].TopicID
			_, exists := image.TopicByID(id)
			return !exists && r.Topics[0].TopicID == id
		})
	case *kmsg.AlterPartitionAssignmentsResponse:
		require(errorcode.Of(r), &counts.reassignments, func() bool {
			return isReassigned(image, request.(*kmsg.AlterPartitionAssignmentsRequest))
		})
	case *kmsg.ElectLeadersResponse:
		require(errorcode.Of(r), &counts.requestedElections, func() bool {
			return isElected(image, request.(*kmsg.ElectLeadersRequest))
		})
	case *kmsg.AlterPartitionResponse:
		if r.ErrorCode != 0 {
			return
		}
		for i, t := range request.(*kmsg.AlterPartitionRequest).Topics {
			result := r.Topics[i].Partitions[0]
			require(result.ErrorCode, &counts.isrChanges, func() bool {
				got, _ := image.Partition(t.TopicID, t.Partitions[0].Partition)
				return hasISR(&got, &t.Partitions[0]) && slices.Equal(got.ISR.IDs(), result.ISR) &&
					got.Epoch == result.PartitionEpoch && got.Leader == result.LeaderID && got.LeaderEpoch == result.LeaderEpoch
			})
		}
	case *kmsg.AssignReplicasToDirsResponse:
		if r.ErrorCode != 0 {
			return
		}
		q := request.(*kmsg.AssignReplicasToDirsRequest)
		for i, t := range q.Directories[0].Topics {
			require(r.Directories[0].Topics[i].Partitions[0].ErrorCode, &counts.directoryAssignments, func() bool {
				got, exists := image.Partition(t.TopicID, t.Partitions[0].Partition)
				// Any change of a partition can complete a reassignment that removes this replica.
				return exists && (got.Directory(q.BrokerID) == q.Directories[0].ID || !got.Replicas.Contains(q.BrokerID))
			})
		}
	case *kmsg.BrokerRegistrationResponse:
		require(r.ErrorCode, &counts.registrations, func() bool {
			q := request.(*kmsg.BrokerRegistrationRequest)
			b := image.Broker(q.BrokerID)
			return b != nil && b.Epoch == r.BrokerEpoch && b.IncarnationID == q.IncarnationID
		})
	case *kmsg.UpdateFeaturesResponse:
		switch q := request.(*kmsg.UpdateFeaturesRequest); {
		case q.ValidateOnly:
		case q.FeatureUpdates[0].Feature == features.KRaftVersionName:
			require(r.ErrorCode, &counts.kraftUpgrades, func() bool { return h.kraftVersion == 1 })
		default:
			u := q.FeatureUpdates[0]
			require(r.ErrorCode, &counts.levelChanges, func() bool { return image.FeatureLevel(u.Feature) == u.MaxVersionLevel })
		}
	case *kmsg.AllocateProducerIDsResponse:
		block := producerIDBlock{r.ProducerIDStart, r.ProducerIDStart + int64(r.ProducerIDLen)}
		if r.ErrorCode == 0 {
			h.checkAllocation(p, block)
		}
		require(r.ErrorCode, &counts.producerIDs, func() bool { return image.NextProducerID() == block.end })
	}
}

// isReassigned reports whether a partition has or is getting the replicas of a request.
func isReassigned(image *metadata.Image, q *kmsg.AlterPartitionAssignmentsRequest) bool {
	want := q.Topics[0].Partitions[0]
	topic, _ := image.TopicByName(q.Topics[0].Topic)
	p, exists := image.Partition(topic.ID, want.Partition)
	if want.Replicas == nil {
		return exists && !p.Reassigning()
	}
	return slices.Equal(slices.DeleteFunc(p.Replicas.IDs(), p.Removing.Contains), want.Replicas)
}

// hasISR reports whether a partition has the proposed ISR, without the replicas that a reassignment has removed.
func hasISR(p *metadata.Partition, proposal *kmsg.AlterPartitionRequestTopicPartition) bool {
	var want []int32
	for _, member := range proposal.NewEpochISR {
		if p.Replicas.Contains(member.BrokerID) {
			want = append(want, member.BrokerID)
		}
	}
	return slices.Equal(p.ISR.IDs(), want)
}

// isElected reports whether the requested leader leads, if it can. An election succeeds with any change of its
// partition, such as the completion of a reassignment.
func isElected(image *metadata.Image, q *kmsg.ElectLeadersRequest) bool {
	topic, _ := image.TopicByName(q.Topics[0].Topic)
	p, exists := image.Partition(topic.ID, q.Topics[0].Partitions[0])
	if !exists {
		return false
	}
	serves := func(id int32) bool { return canServe(image, &p, id) }
	if q.ElectionType == uncleanElection {
		return p.Leader != metadata.NoLeader || !slices.ContainsFunc(p.Replicas.IDs(), serves)
	}
	preferred := p.Replicas.At(0)
	return p.Leader == preferred || !serves(preferred) || !p.ISR.Contains(preferred)
}

type producerIDBlock struct{ start, end int64 }

func (h *history) checkAllocation(p *process, block producerIDBlock) {
	for _, other := range h.producerIDs {
		if first := max(block.start, other.start); first < min(block.end, other.end) {
			h.w.fail("%s hands out producer id %d twice", p, first)
		}
	}
	h.producerIDs = append(h.producerIDs, block)
}
