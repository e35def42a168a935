package apis

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/controller"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/wire"
)

// TestQuotaOfResolvedHost: as in Kafka, a name that resolves can have a quota. A DNS server that hangs costs one
// timeout, before the active controller is asked.
func TestQuotaOfResolvedHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		image := metadata.NewImage()
		c := &Controller{
			Cluster: func() Cluster { return Cluster{Image: image, Loaded: true} },
			Decide: func(_ context.Context, q kmsg.Request) kmsg.Response {
				_, r := controller.New(controller.Config{}, image, 0, false).Handle(0, 0, q)
				return r
			},
			LookupHost: func(ctx context.Context, host string) ([]string, error) {
				switch host {
				case "known.example":
					return []string{"192.0.2.1"}, nil
				case "unknown.example":
					return nil, errors.New("no such host")
				}
				<-ctx.Done()
				return nil, ctx.Err()
			},
		}
		q := kmsg.NewPtrAlterClientQuotasRequest()
		for _, name := range []string{"known.example", "unknown.example", "slow.example", "slower.example", "192.0.2.2"} {
			q.Entries = append(q.Entries, kmsg.AlterClientQuotasRequestEntry{
				Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "ip", Name: &name}},
				Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "connection_creation_rate", Value: 5}},
			})
		}
		began := time.Now()
		var codes []int16
		for _, e := range c.Handle(t.Context(), &wire.Request{Body: q}).(*kmsg.AlterClientQuotasResponse).Entries {
			codes = append(codes, e.ErrorCode)
		}
		invalid := kerr.InvalidRequest.Code
		if !slices.Equal(codes, []int16{0, invalid, invalid, invalid, 0}) || time.Since(began) != lookupTimeout {
			t.Errorf("errors %v after %v", codes, time.Since(began))
		}
	})
}
