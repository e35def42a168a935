package raftrpc

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
)

func TestLineageCrossesTheWire(t *testing.T) {
	sent, _ := EncodeRequest(&raft.FetchRequest{WantsLineage: true}, 17)
	q := &kmsg.FetchRequest{Version: 17}
	if err := q.ReadFrom(sent.AppendTo(nil)); err != nil {
		t.Fatal(err)
	}
	if r, _ := DecodeRequest(q, ""); !r.(*raft.FetchRequest).WantsLineage {
		t.Error("the request has lost its tag")
	}
	want := &raft.Lineage{
		Initial: raft.ReplicaKey{NodeID: raft.None}, Voters: []raft.ReplicaKey{{NodeID: 7, DirectoryID: [16]byte{1, 15: 2}}},
		HasLeader: true,
	}
	response := &kmsg.FetchResponse{Version: 17}
	encoded := EncodeResponse(q, &raft.FetchResponse{Lineage: want}, nil, nil).AppendTo(nil)
	if err := response.ReadFrom(encoded); err != nil {
		t.Fatal(err)
	}
	if r, _, _ := DecodeResponse(response); !reflect.DeepEqual(r.(*raft.FetchResponse).Lineage, want) {
		t.Errorf("%+v", r)
	}
	for _, size := range []int{0, 1, keyBytes, keyBytes + 2} {
		response.UnknownTags.Set(lineageTag, make([]byte, size))
		if l := decodeLineage(&response.UnknownTags); l != nil {
			t.Errorf("%d bytes give %+v", size, l)
		}
	}
}
