package apis

import (
	"bytes"
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestNoMetricsAreAskedFor compares with the response of Kafka 4.4.0 without a subscription.
func TestNoMetricsAreAskedFor(t *testing.T) {
	id := uuid.MustParse("7c4b4e61-f5ba-432a-8034-c97235389c3d")
	want := &kmsg.GetTelemetrySubscriptionsResponse{
		ClientInstanceID: id, SubscriptionID: -398851110, AcceptedCompressionTypes: []int8{4, 3, 1, 2},
		PushIntervalMillis: 300000, TelemetryMaxBytes: 1048576, DeltaTemporality: true,
	}
	got := telemetrySubscriptions(&kmsg.GetTelemetrySubscriptionsRequest{ClientInstanceID: id}, nil)
	if !bytes.Equal(got.AppendTo(nil), want.AppendTo(nil)) {
		t.Errorf("%+v, want %+v", got, want)
	}
}
