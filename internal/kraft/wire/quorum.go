package wire

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/record"
)

// newestOf returns the newest version of an API that the core's requests are sent in.
func newestOf(key int16) int16 {
	for _, a := range RaftAPIs {
		if a.Key == key {
			return a.Max
		}
	}
	return MaxApiVersions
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
