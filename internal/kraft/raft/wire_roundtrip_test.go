package raft_test

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
)

// TestWireFrames converts every recorded frame to the core's messages and back to the same bytes.
func TestWireFrames(t *testing.T) {
	for _, name := range []string{"static", "dynamic", "dynamic2"} {
		for _, f := range readTrace(t, name).frames {
			if f.api == kmsg.ApiVersions || f.api == kmsg.DescribeQuorum {
				continue // it is converted in one direction only
			}
			if _, newest := served(f.api); f.version != newest {
				t.Errorf("%s: version %d, real nodes speak %d", f.name, f.version, newest)
			}
			q, clientID, correlationID := f.request(t)
			if !f.response {
				r, refused := raftrpc.DecodeRequest(q, "")
				if refused != nil {
					t.Fatalf("%s is refused: %v", f.name, refused)
				}
				back, err := raftrpc.EncodeRequest(r, f.version)
				if err != nil {
					t.Fatalf("%s: %v", f.name, err)
				}
				if got := requestFrame(back, clientID, correlationID); !bytes.Equal(got, f.bytes) {
					t.Errorf("%s: %s", f.name, diffBytes(got, f.bytes, back, q))
				}
				continue
			}
			r, correlationID := f.decodedResponse(t)
			core, payload, err := raftrpc.DecodeResponse(r)
			if err != nil {
				t.Fatalf("%s: %v", f.name, err)
			}
			if q, ok := q.(*kmsg.FetchSnapshotRequest); ok {
				q.Topics = []kmsg.FetchSnapshotRequestTopic{{Topic: metadataTopic,
					Partitions: make([]kmsg.FetchSnapshotRequestTopicPartition, 1)}}
			}
			back := raftrpc.EncodeResponse(q, core, payload, nil)
			if got := responseFrame(back, correlationID); !bytes.Equal(got, f.bytes) {
				t.Errorf("%s: %s", f.name, diffBytes(got, f.bytes, back, r))
			}
		}
	}
}

// TestWireApiVersions decodes the response to the probe of a new voter.
func TestWireApiVersions(t *testing.T) {
	f := readTrace(t, "dynamic").byName["12.521 ApiVersions 2>1"]
	r, _ := f.decodedResponse(t)
	got, _, err := raftrpc.DecodeResponse(r)
	want := &raft.ApiVersionsResponse{
		HasKRaftVersion: true, MaxKRaftVersion: 1, MinMetadataVersion: 7, MaxMetadataVersion: 33,
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
}
