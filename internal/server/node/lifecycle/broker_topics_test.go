package lifecycle

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
)

// TestBrokerWithReplicasStops: before it runs, and also when they come later.
func TestBrokerWithReplicasStops(t *testing.T) {
	handler := unfences(func(context.Context, *kmsg.BrokerHeartbeatRequest, *kmsg.BrokerHeartbeatResponse) {})
	id := uuid.UUID{0: 1}
	topic := &record.Topic{TopicID: id}
	replica := metadata.Partition{Replicas: metadata.BrokersOf(1), Directories: metadata.DirectoriesOf(uuid.Nil)}
	for name, late := range map[string]bool{"at the start": false, "later": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v := viewOf(t, handler)
				withReplica := imageOf(t, topic)
				if err := withReplica.SetPartition(id, replica); err != nil {
					t.Fatal(err)
				}
				if !late {
					v.Image = withReplica
				}
				b, _, done := startBroker(t, v)
				if late {
					soon(t, b.running, "RUNNING")
					v.Image = withReplica
					b.views.Publish(v)
				}
				if reason := (*problem.Problem)(nil); !errors.As(soon(t, done, "the end"), &reason) {
					t.Error("no reason")
				}
			})
		})
	}
}

// The broker never asks to be unfenced, also if no Kafka broker is registered, because it could become a leader.
func TestBrokerOfControllerStaysFencedWithReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := viewOf(t, func(_ context.Context, q kmsg.Request) kmsg.Response {
			r, isHeartbeat := q.ResponseKind().(*kmsg.BrokerHeartbeatResponse)
			if !isHeartbeat {
				return q.ResponseKind()
			}
			if !q.(*kmsg.BrokerHeartbeatRequest).WantFence {
				t.Error("the broker asks to be unfenced")
			}
			r.IsCaughtUp = true
			r.IsFenced = true
			return r
		})
		id := uuid.UUID{0: 1}
		v.Image = imageOf(t, &record.Topic{TopicID: id})
		replica := metadata.Partition{Replicas: metadata.BrokersOf(1), Directories: metadata.DirectoriesOf(uuid.Nil)}
		if err := v.Image.SetPartition(id, replica); err != nil {
			t.Fatal(err)
		}
		var log strings.Builder
		b, _, done := startBroker(t, v, func(b *Broker) {
			b.KeepsRunning = true
			b.log = slog.New(slog.NewTextHandler(&log, nil))
		})
		soon(t, b.running, "RUNNING")
		select {
		case err := <-done:
			t.Errorf("the broker has stopped: %v", err)
		case <-time.After(20 * b.HeartbeatInterval):
		}
		synctest.Wait()
		if strings.Count(log.String(), "unregister --broker-only 1") != 1 {
			t.Errorf("want one warning:\n%s", &log)
		}
	})
}

// imageOf returns the image of a cluster at the newest level, with these records.
func imageOf(t *testing.T, records ...record.Record) *metadata.Image {
	t.Helper()
	image := metadata.NewImage()
	level := &record.FeatureLevel{Name: features.MetadataVersionName, FeatureLevel: int16(features.KIP1262)}
	for _, r := range append(records, level) {
		if err := image.Replay(r, image.Offset+1); err != nil {
			t.Fatal(err)
		}
	}
	return image
}

// TestBrokerStepsAside: while another broker has topics, this one asks to be fenced, and runs all the same. It asks as
// soon as it learns of the other one.
func TestBrokerStepsAside(t *testing.T) {
	own := (&metadata.Broker{ID: 1, Features: features.Claims(false)}).Record(features.KIP1262)
	kafka := (&metadata.Broker{ID: 3}).Record(features.KIP1262)
	alone, joined := imageOf(t, own), imageOf(t, own, kafka)
	for _, test := range []struct {
		reason string
		image  *metadata.Image
		want   []bool // whether a heartbeat asks for the fence, from the start on
		change *metadata.Image
		then   bool
	}{
		{"a broker with topics joins", alone, []bool{true, false, false}, joined, true},
		{"the last one is gone", joined, []bool{true, true, true}, alone, false},
	} {
		t.Run(test.reason, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				asked := make(chan bool)
				active := func(ctx context.Context, q kmsg.Request) kmsg.Response {
					r, ok := q.ResponseKind().(*kmsg.BrokerHeartbeatResponse)
					if !ok {
						return q.ResponseKind()
					}
					select {
					case asked <- q.(*kmsg.BrokerHeartbeatRequest).WantFence:
					case <-ctx.Done():
					}
					r.IsCaughtUp, r.IsFenced = true, q.(*kmsg.BrokerHeartbeatRequest).WantFence
					return r
				}
				v := viewOf(t, active)
				v.Image = test.image
				b, _, _ := startBroker(t, v, func(b *Broker) { b.HeartbeatInterval = time.Hour })
				for i, want := range test.want {
					if got := soon(t, asked, "a heartbeat"); got != want {
						t.Errorf("heartbeat %d: %v", i, got)
					}
				}
				soon(t, b.running, "RUNNING")
				v.Image = test.change
				b.views.Publish(v)
				if got := soon(t, asked, "a heartbeat at once"); got != test.then {
					t.Errorf("after the change: %v", got)
				}
			})
		})
	}
}
