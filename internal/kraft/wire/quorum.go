package wire

import "github.com/twmb/franz-go/pkg/kmsg"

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
