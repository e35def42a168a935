package listener

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
)

func TestFetchShowsRestart(t *testing.T) {
	for _, c := range []struct {
		name          string
		version       int16
		highWatermark raft.Offset
		restarted     bool
	}{
		{"Kafka 4.1 after its start", 18, raft.Unknown, true},
		{"Kafka 4.1 after it has had a leader", 18, 40, false},
		{"Kafka 4.0 sends no high watermark", 17, raft.Unknown, false},
	} {
		sent, err := raftrpc.EncodeRequest(&raft.FetchRequest{HighWatermark: c.highWatermark}, c.version)
		if err != nil {
			t.Fatal(err)
		}
		received := &kmsg.FetchRequest{Version: c.version}
		if err := received.ReadFrom(sent.AppendTo(nil)); err != nil {
			t.Fatal(err)
		}
		var call Call
		call.setFetch(received)
		if call.LogEnd.IsUnknown() || call.Restarted != c.restarted {
			t.Errorf("%s: %+v", c.name, call)
		}
	}
}
