package remote

import (
	"context"
	"errors"
	"math"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file asks a Kafka broker about its own logs of partitions that it does not lead.

// Partition names a partition of a topic.
type Partition struct {
	Topic   string
	TopicID uuid.UUID
	ID      int32
}

// Offsets is the range of a log.
type Offsets struct {
	Start, End int64
	Err        error
}

var (
	errUnlisted = errors.New("the response lacks the partition")
	errNoEpochs = errors.New("the broker does not know the leader epoch of its last record")
)

// The special values of ListOffsets.
const (
	debuggingReplicaID = -2 // a follower responds too, with the end of its log instead of the high watermark
	earliestTimestamp  = -2
	latestTimestamp    = -1
)

// LogOffsets returns the range of the broker's log for each partition. It needs DESCRIBE on the topics.
func (c *Client) LogOffsets(ctx context.Context, partitions []Partition) ([]Offsets, error) {
	starts, err := c.listOffsets(ctx, partitions, earliestTimestamp)
	if err != nil {
		return nil, err
	}
	ends, err := c.listOffsets(ctx, partitions, latestTimestamp)
	if err != nil {
		return nil, err
	}
	offsets := make([]Offsets, len(partitions))
	for i, p := range partitions {
		p.TopicID = uuid.Nil
		start, hasStart := starts[p]
		end, hasEnd := ends[p]
		offsets[i] = Offsets{Start: start.Offset, End: end.Offset}
		switch {
		case !hasStart || !hasEnd:
			offsets[i].Err = errUnlisted
		case end.ErrorCode != 0:
			offsets[i].Err = Refuse(kmsg.ListOffsets, end.ErrorCode, nil)
		case start.ErrorCode != 0:
			offsets[i].Err = Refuse(kmsg.ListOffsets, start.ErrorCode, nil)
		case start.Offset < 0 || end.Offset < 0:
			offsets[i].Err = errUnlisted
		}
	}
	return offsets, nil
}

// listOffsets returns the responses by partition, without topic ids.
func (c *Client) listOffsets(
	ctx context.Context, partitions []Partition, timestamp int64,
) (map[Partition]kmsg.ListOffsetsResponseTopicPartition, error) {
	q := kmsg.NewPtrListOffsetsRequest()
	q.ReplicaID = debuggingReplicaID
	for i, p := range partitions {
		if i == 0 || partitions[i-1].Topic != p.Topic {
			q.Topics = append(q.Topics, kmsg.ListOffsetsRequestTopic{Topic: p.Topic})
		}
		entry := kmsg.NewListOffsetsRequestTopicPartition()
		entry.Partition = p.ID
		entry.Timestamp = timestamp
		topic := &q.Topics[len(q.Topics)-1]
		topic.Partitions = append(topic.Partitions, entry)
	}
	response, err := c.Do(ctx, q)
	if err != nil {
		return nil, err
	}
	byPartition := map[Partition]kmsg.ListOffsetsResponseTopicPartition{}
	for _, t := range response.(*kmsg.ListOffsetsResponse).Topics {
		for _, p := range t.Partitions {
			byPartition[Partition{Topic: t.Topic, ID: p.Partition}] = p
		}
	}
	return byPartition, nil
}

// LogEnd is the end offset of a log that has records.
type LogEnd struct {
	Partition
	Offset int64
}

// LastEpoch is the leader epoch of a log's last record.
type LastEpoch struct {
	Epoch int32
	Err   error
}

// LastEpochs returns the epoch of the last record of each log. It needs READ on the topics, but reads no record.
//
// Only a leader responds to OffsetForLeaderEpoch, and a consumer cannot fetch beyond the high watermark. But any
// replica checks the LastFetchedEpoch of a Fetch against its own log. So LastEpochs fetches at the end of each log, and
// bisects the epochs: the broker reports an earlier end for an epoch that is too low.
func (c *Client) LastEpochs(ctx context.Context, ends []LogEnd) ([]LastEpoch, error) {
	searches := make([]*epochSearch, len(ends))
	for i, end := range ends {
		searches[i] = &epochSearch{LogEnd: end, high: math.MaxInt32}
	}
	for {
		q := nextFetch(searches)
		if len(q.Topics) == 0 {
			break
		}
		response, err := Query[*kmsg.FetchResponse](ctx, c, q)
		if err != nil {
			return nil, err
		}
		narrowAll(searches, response)
	}
	epochs := make([]LastEpoch, len(ends))
	for i, s := range searches {
		epochs[i] = *s.result
	}
	return epochs, nil
}

// epochSearch is the bisection for one log.
type epochSearch struct {
	LogEnd
	low, high int64      // the epoch is in this range, both included
	result    *LastEpoch // nil while the search goes on
}

func (s *epochSearch) guess() int32 { return int32((s.low + s.high) / 2) }

// narrow takes the response to the guess.
func (s *epochSearch) narrow(r kmsg.FetchResponseTopicPartition) {
	guess := int64(s.guess())
	diverging := r.DivergingEpoch
	switch {
	case r.ErrorCode == kerr.OffsetOutOfRange.Code: // the log knows no such epoch, and no later one
		s.high = guess - 1
	case r.ErrorCode != 0:
		s.result = &LastEpoch{Err: Refuse(kmsg.Fetch, r.ErrorCode, nil)}
		return
	case diverging.EndOffset >= 0 && diverging.EndOffset < s.Offset:
		s.low = guess + 1
	case s.low == s.high:
		s.result = &LastEpoch{Epoch: int32(guess)}
		return
	default: // the guess fits, but it may be a later epoch in which the replica has led without appending a record
		s.high = guess
	}
	if s.low > s.high {
		s.result = &LastEpoch{Err: errNoEpochs}
	}
}

func nextFetch(searches []*epochSearch) *kmsg.FetchRequest {
	q := kmsg.NewPtrFetchRequest()
	for _, s := range searches {
		if s.result != nil {
			continue
		}
		if len(q.Topics) == 0 || q.Topics[len(q.Topics)-1].Topic != s.Topic {
			q.Topics = append(q.Topics, kmsg.FetchRequestTopic{Topic: s.Topic, TopicID: s.TopicID})
		}
		entry := kmsg.NewFetchRequestTopicPartition()
		entry.Partition = s.ID
		entry.FetchOffset = s.Offset
		entry.LastFetchedEpoch = s.guess()
		topic := &q.Topics[len(q.Topics)-1]
		topic.Partitions = append(topic.Partitions, entry)
	}
	return q
}

// narrowAll finds a partition by its topic id. A broker that is too old to send the id cannot check epochs either.
func narrowAll(searches []*epochSearch, response *kmsg.FetchResponse) {
	byPartition := map[Partition]kmsg.FetchResponseTopicPartition{}
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			byPartition[Partition{TopicID: t.TopicID, ID: p.Partition}] = p
		}
	}
	for _, s := range searches {
		if s.result != nil {
			continue
		}
		if r, listed := byPartition[Partition{TopicID: s.TopicID, ID: s.ID}]; listed {
			s.narrow(r)
		} else {
			s.result = &LastEpoch{Err: errUnlisted}
		}
	}
}
