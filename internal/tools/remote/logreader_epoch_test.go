package remote

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
)

// The two leaders have logs of one record, with different levels.
func TestReaderDropsTheLogOfAnotherQuorum(t *testing.T) {
	reader := LogReader{ClusterID: "id"}
	for epoch, level := range []features.MetadataVersion{21, 20} {
		entry := record.Entry{Value: snapshot.FeatureLevel(features.MetadataVersionName, int16(level))}
		send := func(context.Context, raft.Request) (kmsg.Response, error) {
			batch := record.AppendBatch(nil, record.BatchHeader{}, entry)
			return raftrpc.EncodeResponse(&kmsg.FetchRequest{Version: 17}, &raft.FetchResponse{}, batch, nil), nil
		}
		if err := reader.CatchUp(t.Context(), LogSource{Epoch: raft.Epoch(epoch), Send: send}, 1); err != nil {
			t.Fatal(err)
		}
		if got := reader.Backup().Image.MetadataVersion(); got != level {
			t.Errorf("epoch %d: got %v, want %v", epoch, got, level)
		}
	}
}
