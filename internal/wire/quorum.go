package wire

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/record"
)

// RaftAPIs lists the APIs of the core with their supported versions. The newest versions are those of Kafka 4.4.0.
// Versions of Fetch below 13 do not use topic ids: they are served, but always refused.
var RaftAPIs = []API{
	{int16(kmsg.Fetch), 4, 18},
	{int16(kmsg.Vote), 0, 2},
	{int16(kmsg.BeginQuorumEpoch), 0, 1},
	{int16(kmsg.EndQuorumEpoch), 0, 1},
	{int16(kmsg.DescribeQuorum), 0, 2},
	{int16(kmsg.FetchSnapshot), 0, 1},
	{int16(kmsg.AddRaftVoter), 0, 1},
	{int16(kmsg.RemoveRaftVoter), 0, 0},
	{int16(kmsg.UpdateRaftVoter), 0, 0},
}

// newestOf returns the newest version of an API that the core's requests are sent in.
func newestOf(key int16) int16 {
	for _, a := range RaftAPIs {
		if a.Key == key {
			return a.Max
		}
	}
	return maxApiVersions
}

// payloadOf returns the batches of a Fetch response or the bytes of a FetchSnapshot response, and otherwise nil.
func payloadOf(r kmsg.Response) *[]byte {
	switch r := r.(type) {
	case *kmsg.FetchResponse:
		if len(r.Topics) == 1 && len(r.Topics[0].Partitions) == 1 {
			return &r.Topics[0].Partitions[0].RecordBatches
		}
	case *kmsg.FetchSnapshotResponse:
		if len(r.Topics) == 1 && len(r.Topics[0].Partitions) == 1 {
			return &r.Topics[0].Partitions[0].Bytes
		}
	}
	return nil
}

// truncatePayload returns as much of a response's payload as fits into limit: whole batches, at least one, or a part of
// a snapshot. The replica then fetches the rest.
func truncatePayload(r kmsg.Response, data []byte, limit int) []byte {
	if _, ok := r.(*kmsg.FetchSnapshotResponse); ok {
		return data[:min(len(data), limit)]
	}
	end := 0
	for end < len(data) {
		next := end + record.PeekBatch(data[end:]).Size
		if end > 0 && next > limit {
			break
		}
		end = next
	}
	return data[:end]
}
