package controller

import (
	"math"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
)

// TestProducerIDsEnd checks that no block goes beyond the largest id. testdata/producer-ids-4.4.jsonl has the other
// responses.
func TestProducerIDsEnd(t *testing.T) {
	for next, left := range map[int64]int{
		math.MaxInt64 - 2*producerIDBlock:   2,
		math.MaxInt64 - producerIDBlock:     1,
		math.MaxInt64 - producerIDBlock + 1: 0,
		math.MaxInt64:                       0,
	} {
		taken := record.NewProducerIDs(0)
		taken.NextProducerID = next
		w := newWorld(t, feature(features.MetadataVersionName, int64(features.KIP1262)), clusterID("the id"), taken,
			(&metadata.Broker{ID: 1, Epoch: 7, Fenced: true}).Record(features.KIP1262))
		for i := range left + 2 {
			q := kmsg.NewPtrAllocateProducerIDsRequest()
			q.BrokerID, q.BrokerEpoch = 1, 7
			d, resp := w.c.Handle(0, 10, q)
			r := resp.(*kmsg.AllocateProducerIDsResponse)
			good := r.ErrorCode == 0 && r.ProducerIDStart == next && r.ProducerIDLen == producerIDBlock && d.Len() == 1
			switch {
			case i < left && !good:
				t.Errorf("block %d from %d: %+v", i, next, r)
			case i >= left && (r.ErrorCode != kerr.UnknownServerError.Code || d.Len() != 0):
				t.Errorf("behind the end: %+v, %d records", r, d.Len())
			}
			if d != nil {
				w.c.Appended(d)
				next += producerIDBlock
			}
		}
	}
}
