package replica

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
)

func brokerRegistration(id int32) *kmsg.BrokerRegistrationRequest {
	q := kmsg.NewPtrBrokerRegistrationRequest()
	q.BrokerID, q.ClusterID, q.LogDirs = id, clusterA, [][16]byte{{byte(id)}}
	q.Features = []kmsg.BrokerRegistrationRequestFeature{
		{Name: features.MetadataVersionName, MinSupportedVersion: 7, MaxSupportedVersion: 33},
	}
	return q
}

// A response waits for the commit, and its client can read the change at once.
func TestResponseFollowsView(t *testing.T) {
	n := newActive(t, clusterA)
	var seen []*metadata.Broker
	n.must(n.metadata.Handle(nil, brokerRegistration(7), func(kmsg.Response) {
		seen = append(seen, n.Load().Image.Broker(7))
	}))
	n.settle()
	if len(seen) != 1 || seen[0] == nil {
		t.Errorf("the responses saw %v", seen)
	}
}

// Of three brokers whose sessions expire together, the one with a heartbeat in the queue is not fenced.
func TestHeartbeatBeforeFencing(t *testing.T) {
	n := newActive(t, clusterA)
	var heartbeat *kmsg.BrokerHeartbeatRequest
	for _, id := range []int32{12, 11, 10} {
		epoch := n.request(brokerRegistration(id)).(*kmsg.BrokerRegistrationResponse).BrokerEpoch
		heartbeat = &kmsg.BrokerHeartbeatRequest{BrokerID: id, BrokerEpoch: epoch, CurrentMetadataOffset: epoch}
		n.request(heartbeat)
	}
	n.tickUntil(9000)
	heartbeat.CurrentMetadataOffset = -1 // it would not be unfenced again
	n.Post(func() error { return n.metadata.Handle(nil, heartbeat, func(kmsg.Response) {}) })
	n.tickUntil(12_000)
	for _, b := range n.Load().Image.Brokers() {
		if b.Fenced != (b.ID != heartbeat.BrokerID) {
			t.Errorf("broker %d: fenced %t", b.ID, b.Fenced)
		}
	}
}

// Oversized registrations neither stop the active controller nor fill its log.
func TestRefusedRegistrations(t *testing.T) {
	long := strings.Repeat("x", 1<<15) // too long for a record, too
	registration := func(name, host, feature string) kmsg.Request {
		q := kmsg.NewPtrControllerRegistrationRequest()
		q.Listeners = []kmsg.ControllerRegistrationRequestListener{{Name: name, Host: host, Port: 9093}}
		q.Features = []kmsg.ControllerRegistrationRequestFeature{{Name: feature}}
		return q
	}
	broker := brokerRegistration(7)
	broker.Rack = &long
	n := newActive(t, clusterA)
	for _, q := range []kmsg.Request{
		registration(long, "localhost", "a"), registration("CONTROLLER", long, "a"),
		registration("CONTROLLER", "localhost", long), broker,
	} {
		if r := n.request(q); errorcode.Of(r) != kerr.PolicyViolation.Code {
			t.Errorf("%+v", r)
		}
	}
	if lines := strings.Count(n.logged.String(), "at most 8192 bytes"); lines != 1 {
		t.Errorf("%d lines:\n%s", lines, &n.logged)
	}
}

// An active controller that does not know the cluster id cannot commit it.
func TestUpgradeWithoutClusterID(t *testing.T) {
	n := newActive(t, "")
	end := n.consensus.Core.Status().LogEnd
	for _, validateOnly := range []bool{false, true} {
		r := n.request(&kmsg.UpdateFeaturesRequest{
			Version: 2, ValidateOnly: validateOnly,
			FeatureUpdates: []kmsg.UpdateFeaturesRequestFeatureUpdate{
				{Feature: features.MetadataVersionName, MaxVersionLevel: int16(features.KIP1262), UpgradeType: 1},
			},
		}).(*kmsg.UpdateFeaturesResponse)
		const reason = "This controller does not know the id of the cluster, which has to be committed with it."
		if r.ErrorCode != kerr.InvalidUpdateVersion.Code || !strings.HasSuffix(*r.ErrorMessage, reason) {
			t.Errorf("validate only %t: %+v", validateOnly, r)
		}
	}
	if now := n.consensus.Core.Status().LogEnd; now != end {
		t.Errorf("the log has grown from %d to %d", end, now)
	}
}
