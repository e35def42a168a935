package node

import (
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestClientInstanceIDOfTelemetry has the rows of KIP-1313's table, over real connections.
func TestClientInstanceIDOfTelemetry(t *testing.T) {
	n, stop := serving(t, new(lines))
	defer stop()
	broker := n.servers[0]
	if broker.IsController {
		broker = n.servers[1]
	}
	for _, test := range []struct {
		name         string
		header, body uuid.UUID
		get, push    int16
	}{
		{"no header, zero body", uuid.Nil, uuid.Nil, 0, kerr.InvalidRequest.Code},
		{"no header, an id in the body", uuid.Nil, idA, 0, 0},
		{"header, zero body", idA, uuid.Nil, kerr.InvalidRequest.Code, kerr.InvalidRequest.Code},
		{"header, another id in the body", idA, idB, kerr.InvalidRequest.Code, kerr.InvalidRequest.Code},
		{"header, the same id in the body", idB, idB, 0, 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := converse(t, broker)
			c.ask(softly(), test.header)
			get := &kmsg.GetTelemetrySubscriptionsRequest{ClientInstanceID: test.body}
			r := c.ask(get, test.header).(*kmsg.GetTelemetrySubscriptionsResponse)
			if r.ErrorCode != test.get {
				t.Errorf("subscriptions: error %d, want %d", r.ErrorCode, test.get)
			}
			id := uuid.UUID(r.ClientInstanceID)
			if refused := test.get != 0; refused != (id == uuid.Nil) || (!refused && test.body != uuid.Nil && id != test.body) {
				t.Errorf("subscriptions: id %s", id)
			}
			push := &kmsg.PushTelemetryRequest{ClientInstanceID: test.body, SubscriptionID: r.SubscriptionID}
			push.Metrics = []byte("metrics")
			if p := c.ask(push, test.header).(*kmsg.PushTelemetryResponse); p.ErrorCode != test.push {
				t.Errorf("push: error %d, want %d", p.ErrorCode, test.push)
			}
			push.SubscriptionID++ // as another broker may have given it
			p := c.ask(push, test.header).(*kmsg.PushTelemetryResponse)
			if test.push == 0 && p.ErrorCode != kerr.UnknownSubscriptionID.Code {
				t.Errorf("push for another subscription: error %d", p.ErrorCode)
			}
		})
	}
}
