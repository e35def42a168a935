package remote

import (
	"context"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/raft"
	"kstorage/internal/raftrpc"
)

// A leader that has committed nothing must not pass for a cluster without brokers and topics.
func TestCatchUpNeedsCommittedRecords(t *testing.T) {
	for _, highWatermark := range []raft.Offset{raft.Unknown, 0} {
		send := func(_ context.Context, r raft.Request) (kmsg.Response, error) {
			q, err := raftrpc.EncodeRequest(r, 17)
			if err != nil {
				return nil, err
			}
			return raftrpc.EncodeResponse(q, &raft.FetchResponse{HighWatermark: highWatermark}, nil, nil), nil
		}
		log := LogReader{ClusterID: "c"}
		err := log.CatchUp(t.Context(), LogSource{Name: "node 1", Send: send}, raft.Unknown)
		if !errors.As(err, new(StallError)) {
			t.Errorf("high watermark %d: got %v, want a StallError", highWatermark, err)
		}
	}
}
