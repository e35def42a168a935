package apis

import (
	"context"
	"io"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/config"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/security"
	"kstorage/internal/server/acl"
)

// Broker handles the listeners of a kstorage broker. It stores no topics, and directs bootstrapping clients to the
// brokers that do.
type Broker struct {
	Config  *config.Config // server.properties
	Cluster func() Cluster
	Root    RootLogger
	Rules   *acl.Rules // nil: no authorizer
	// Forward sends a client's request to the active controller, and returns the response.
	Forward func(context.Context, *wire.Request) kmsg.Response
	// Ask sends a request, in the client's version, to the inter-broker listener of another broker.
	Ask    func(ctx context.Context, address string, q kmsg.Request) (kmsg.Response, error)
	Random io.Reader // for client instance ids
}

// MaxBody is for wire.ServerConfig.
func (b *Broker) MaxBody(r *wire.Request) int {
	needs := brokerPermissions
	if slices.Contains(forwardable, kmsg.Key(r.Header.Key)) {
		needs = controllerPermissions
	}
	from := clientOf(r, b.Rules, b.Cluster())
	return from.maxBody(needs, r.Header.Key)
}

// Handle implements wire.Handler.
func (b *Broker) Handle(ctx context.Context, r *wire.Request) kmsg.Response {
	from := clientOf(r, b.Rules, b.Cluster())
	if !slices.Contains(forwardable, kmsg.Key(r.Body.Key())) {
		if refusal := from.refuse(brokerPermissions, r.Body); refusal != nil {
			return refusal
		}
	}
	switch q := r.Body.(type) {
	case *kmsg.MetadataRequest:
		return brokerMetadata(from, r.Listener, b.Config.NodeID, q)
	case *kmsg.DescribeTopicPartitionsRequest:
		return describeTopicPartitions(from, r.Listener, q)
	case *kmsg.DescribeClusterRequest:
		return describeBrokers(from, r.Listener, b.Config.NodeID, q)
	case *kmsg.DescribeConfigsRequest:
		return describeConfigs(from, b.Config, b.Root, q)
	case *kmsg.DescribeACLsRequest:
		return describeACLs(from, q)
	case *kmsg.DescribeClientQuotasRequest, *kmsg.DescribeUserSCRAMCredentialsRequest, *kmsg.ListConfigResourcesRequest:
		return b.relay(ctx, from, q, kerr.BrokerNotAvailable.Code)
	case *kmsg.FindCoordinatorRequest:
		return b.findCoordinator(ctx, from, r, q)
	case *kmsg.InitProducerIDRequest:
		return b.initProducerID(ctx, from, q)
	case *kmsg.GetTelemetrySubscriptionsRequest:
		return telemetrySubscriptions(q, b.Random)
	case *kmsg.PushTelemetryRequest:
		return pushTelemetry(q)
	case *kmsg.SASLHandshakeRequest, *kmsg.SASLAuthenticateRequest:
		return refuseSASL(q)
	case *kmsg.CreateDelegationTokenRequest, *kmsg.RenewDelegationTokenRequest, *kmsg.ExpireDelegationTokenRequest:
		if from.identity.Principal == security.Anonymous {
			return refuseToken(from, q, false)
		}
	case *kmsg.AlterConfigsRequest:
		return b.newConfigChange(ctx, from, r).legacy(q)
	case *kmsg.IncrementalAlterConfigsRequest:
		return b.newConfigChange(ctx, from, r).incremental(q)
	}
	return b.Forward(ctx, r)
}
