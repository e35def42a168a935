package remote

import (
	"context"
	"errors"
	"math"
	"slices"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/evidence"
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
	open := slices.Clone(searches)
	for len(open) > 0 {
		if err := c.narrowAll(ctx, open); err != nil {
			return nil, err
		}
		open = slices.DeleteFunc(open, func(s *epochSearch) bool { return s.result != nil })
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

// narrowAll sends the guess of each search.
func (c *Client) narrowAll(ctx context.Context, searches []*epochSearch) error {
	var checks []epochCheck
	for _, s := range searches {
		checks = append(checks, epochCheck{s.LogEnd, s.guess()})
	}
	responses, err := c.checkEpochs(ctx, checks)
	if err != nil {
		return err
	}
	for i, s := range searches {
		if responses[i] == nil {
			s.result = &LastEpoch{Err: errUnlisted}
		} else {
			s.narrow(*responses[i])
		}
	}
	return nil
}

// OlderLog is the log of another replica, which ends in an older epoch than that of the broker.
type OlderLog struct {
	Own       LogEnd // of the broker's log
	EndOffset int64
	LastEpoch int32
}

// HasPrefixes finds out whether the broker's logs continue the older ones, which must be of different partitions. Like
// LastEpochs, it fetches at the end of the broker's logs, and so reads no record.
func (c *Client) HasPrefixes(ctx context.Context, logs []OlderLog) ([]evidence.Fact, error) {
	var checks []epochCheck
	for _, l := range logs {
		checks = append(checks, epochCheck{l.Own, l.LastEpoch})
	}
	responses, err := c.checkEpochs(ctx, checks)
	if err != nil {
		return nil, err
	}
	facts := make([]evidence.Fact, len(logs))
	for i, l := range logs {
		facts[i] = l.isPrefix(responses[i])
	}
	return facts, nil
}

// isPrefix takes the response that says where the log's last epoch ends on the broker.
func (l OlderLog) isPrefix(r *kmsg.FetchResponseTopicPartition) evidence.Fact {
	switch {
	case r == nil:
		return evidence.Unknown("%v", errUnlisted)
	case r.ErrorCode != 0:
		return evidence.Unknown("%v", Refuse(kmsg.Fetch, r.ErrorCode, nil))
	}
	return evidence.Is(r.DivergingEpoch.Epoch == l.LastEpoch && r.DivergingEpoch.EndOffset >= l.EndOffset)
}

// epochCheck asks a broker whether an epoch lasts until the end of its log.
type epochCheck struct {
	LogEnd
	epoch int32
}

// checkEpochs returns the response to each check, or nil if there is none. It finds a partition by its topic id. A
// broker that is too old to send the id cannot check epochs either.
func (c *Client) checkEpochs(ctx context.Context, checks []epochCheck) ([]*kmsg.FetchResponseTopicPartition, error) {
	response, err := c.fetchWithinQuota(ctx, fetchOf(checks))
	if err != nil {
		return nil, err
	}
	byPartition := map[Partition]*kmsg.FetchResponseTopicPartition{}
	for _, t := range response.Topics {
		for i, p := range t.Partitions {
			byPartition[Partition{TopicID: t.TopicID, ID: p.Partition}] = &t.Partitions[i]
		}
	}
	responses := make([]*kmsg.FetchResponseTopicPartition, len(checks))
	for i, check := range checks {
		responses[i] = byPartition[Partition{TopicID: check.TopicID, ID: check.ID}]
	}
	return responses, nil
}

func fetchOf(checks []epochCheck) *kmsg.FetchRequest {
	q := kmsg.NewPtrFetchRequest()
	for i, check := range checks {
		if i == 0 || checks[i-1].Topic != check.Topic {
			q.Topics = append(q.Topics, kmsg.FetchRequestTopic{Topic: check.Topic, TopicID: check.TopicID})
		}
		entry := kmsg.NewFetchRequestTopicPartition()
		entry.Partition = check.ID
		entry.FetchOffset = check.Offset
		entry.LastFetchedEpoch = check.epoch
		topic := &q.Topics[len(q.Topics)-1]
		topic.Partitions = append(topic.Partitions, entry)
	}
	return q
}
