package apis

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/config"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/wire"
)

// TestRelay: the unfenced brokers that store topics and have the listener are asked in turn, until one responds.
func TestRelay(t *testing.T) {
	image := metadata.NewImage()
	for _, b := range []metadata.Broker{
		{ID: 1, Features: features.Claims(false)}, // of kstorage
		{ID: 2, Fenced: true},
		{ID: 3},
		{ID: 4, Endpoints: []metadata.Endpoint{{Name: "CLIENTS", Host: "four", Port: 9092}}},
		{ID: 5},
	} {
		if b.Endpoints == nil {
			host := []string{1: "one", 2: "two", 3: "three", 5: "five"}[b.ID]
			b.Endpoints = []metadata.Endpoint{
				{Name: "BROKERS", Host: host, Port: 9092}, {Name: "CLIENTS", Host: host + ".example", Port: 9094},
			}
		}
		if err := image.Replay(b.Record(features.LatestKafka), image.Offset+1); err != nil {
			t.Fatal(err)
		}
	}
	coordinator, producer := kmsg.NewPtrFindCoordinatorRequest(), kmsg.NewPtrInitProducerIDRequest()
	coordinator.Version, coordinator.CoordinatorKeys = 4, []string{"readers"}
	for _, test := range []struct {
		alive string // the address that responds
		q     kmsg.Request
		want  string
	}{
		{"three:9092", coordinator, "NONE"},
		{"five:9092", coordinator, "NONE"},
		{"five:9092", producer, "NONE"},
		{"one:9092", coordinator, "COORDINATOR_NOT_AVAILABLE"},
		{"one:9092", producer, "COORDINATOR_LOAD_IN_PROGRESS"},
	} {
		var asked []string
		b := &Broker{
			Config:  &config.Config{BrokerListener: "BROKERS"},
			Cluster: func() Cluster { return Cluster{Image: image} },
			Ask: func(_ context.Context, address string, q kmsg.Request) (kmsg.Response, error) {
				asked = append(asked, address)
				if address != test.alive {
					return nil, errors.New("it does not respond")
				}
				resp := q.ResponseKind()
				if r, ok := resp.(*kmsg.FindCoordinatorResponse); ok { // has the address for brokers
					r.Coordinators = []kmsg.FindCoordinatorResponseCoordinator{{Key: "readers", NodeID: 5, Host: "five", Port: 9092}}
				}
				return resp, nil
			},
		}
		resp := b.Handle(t.Context(), &wire.Request{Listener: "CLIENTS", Body: test.q})
		if r, ok := resp.(*kmsg.FindCoordinatorResponse); ok && test.want == "NONE" &&
			(r.Coordinators[0].Host != "five.example" || r.Coordinators[0].Port != 9094) {
			t.Errorf("clients are sent to %+v", r.Coordinators[0])
		}
		if got := errorcode.Name(errorcode.Of(resp)); got != test.want {
			t.Errorf("%T with %s alive: %s, want %s", test.q, test.alive, got, test.want)
		}
		want := []string{"three:9092", "five:9092"}
		if test.alive == "three:9092" {
			want = want[:1]
		}
		if !slices.Equal(asked, want) {
			t.Errorf("%T with %s alive: %q were asked", test.q, test.alive, asked)
		}
	}
}

// TestOtherCoordinators: what no right is known for is not passed on to a broker, which would believe that a node asks.
func TestOtherCoordinators(t *testing.T) {
	b := &Broker{Cluster: func() Cluster { return Cluster{Image: metadata.NewImage(), Loaded: true} }}
	q := kmsg.NewPtrFindCoordinatorRequest()
	q.Version, q.CoordinatorType, q.CoordinatorKeys = 4, 2, []string{"group:topic:0"} // of share groups
	r := b.Handle(t.Context(), sentBy("a", q)).(*kmsg.FindCoordinatorResponse)
	if len(r.Coordinators) != 1 || r.Coordinators[0].ErrorCode != kerr.InvalidRequest.Code {
		t.Errorf("%+v", r)
	}
}
