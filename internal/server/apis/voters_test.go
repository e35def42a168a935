package apis

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/wire"
)

func TestVoterWithInvalidUTF8(t *testing.T) {
	c := &Controller{
		Cluster: func() Cluster { return Cluster{Image: metadata.NewImage(), Loaded: true} },
		Quorum:  func(_ context.Context, r *wire.Request) kmsg.Response { return r.Body.ResponseKind() },
	}
	for text, want := range map[string]int16{"ü": 0, "\xfc": kerr.InvalidRequest.Code} {
		for _, q := range []kmsg.Request{
			&kmsg.AddRaftVoterRequest{Listeners: []kmsg.AddRaftVoterRequestListener{{Name: text}}},
			&kmsg.UpdateRaftVoterRequest{Listeners: []kmsg.UpdateRaftVoterRequestListener{{Host: text}}},
		} {
			if got := errorcode.Of(c.Handle(t.Context(), &wire.Request{Body: q})); got != want {
				t.Errorf("%T with %q: error %d, want %d", q, text, got, want)
			}
		}
	}
}
