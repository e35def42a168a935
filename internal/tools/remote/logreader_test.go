package remote

import (
	"context"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/kraft/record"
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

// A backup must lack no record, whereas a guard can do with an outline.
func TestOnlyATolerantReaderSkipsRecords(t *testing.T) {
	for _, unknown := range []record.Entry{
		{Value: []byte{1, 120, 0, 0}},
		{Key: []byte{0, 0, 0, 99}, Value: []byte{0, 0}},
	} {
		batch := record.AppendBatch(nil, record.BatchHeader{LeaderEpoch: 1, Control: unknown.Key != nil}, unknown)
		source := LogSource{Send: func(_ context.Context, r raft.Request) (kmsg.Response, error) {
			q, err := raftrpc.EncodeRequest(r, 17)
			if err != nil {
				return nil, err
			}
			return raftrpc.EncodeResponse(q, &raft.FetchResponse{HighWatermark: 1}, batch, nil), nil
		}}
		strict := LogReader{ClusterID: "c"}
		if err := strict.CatchUp(t.Context(), source, raft.Unknown); !errors.As(err, new(UnreadableError)) {
			t.Errorf("got %v, want an UnreadableError", err)
		}
		tolerant := LogReader{ClusterID: "c", Tolerant: true}
		if err := tolerant.CatchUp(t.Context(), source, raft.Unknown); err != nil {
			t.Fatal(err)
		}
		if tolerant.Outline().Skipped.What == "" {
			t.Error("the reader does not report the record")
		}
	}
}
