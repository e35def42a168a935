package apis

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/hostport"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/responsesize"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/server/acl"
)

// relay passes a request to a broker that stores topics. Clients ask the first broker that they reach for a coordinator
// or a producer id, often before they fetch metadata. franz-go does so with every request that any broker can serve.
// without is the error code if no such broker responds; clients then retry.
//
// The other broker sees this node's principal, not the client's. So the caller must authorize the client first.
func (b *Broker) relay(ctx context.Context, from client, q kmsg.Request, without int16) kmsg.Response {
	for _, other := range from.Image.Brokers() {
		e, ok := other.Endpoint(b.Config.BrokerListener)
		if !ok || other.Fenced || !other.StoresTopics() {
			continue
		}
		if resp, err := b.Ask(ctx, hostport.Join(e.Host, e.Port), q); err == nil {
			return resp
		}
	}
	return errorcode.Refuse(q, without)
}

// initProducerID gets a producer id for a client that may write.
func (b *Broker) initProducerID(ctx context.Context, from client, q *kmsg.InitProducerIDRequest) kmsg.Response {
	switch {
	case q.TransactionalID != nil && !from.may(acl.Write, acl.TransactionalID(*q.TransactionalID)):
		return errorcode.Response(q, kerr.TransactionalIDAuthorizationFailed.Code, "")
	case q.TransactionalID == nil && !from.may(acl.IdempotentWrite, acl.Cluster) &&
		!from.rules.AllowedSomewhere(from.Image, from.identity, acl.Write, kmsg.ACLResourceTypeTopic):
		return errorcode.Response(q, kerr.ClusterAuthorizationFailed.Code, "")
	}
	return b.relay(ctx, from, q, kerr.CoordinatorLoadInProgress.Code)
}

// findCoordinator finds the coordinators of the groups and transactions that the client may describe. The other broker
// responds with inter-broker addresses, so they are replaced with those of the client's listener.
func (b *Broker) findCoordinator(
	ctx context.Context, from client, r *wire.Request, q *kmsg.FindCoordinatorRequest,
) kmsg.Response {
	if q.Version < 4 {
		if denied := from.authorizeCoordinator(q.CoordinatorType, q.CoordinatorKey); denied != 0 {
			return errorcode.Response(q, denied, "")
		}
	}
	left := *q
	left.CoordinatorKeys = nil
	var refused []kmsg.FindCoordinatorResponseCoordinator
	for _, key := range q.CoordinatorKeys {
		if denied := from.authorizeCoordinator(q.CoordinatorType, key); denied != 0 {
			refused = append(refused, kmsg.FindCoordinatorResponseCoordinator{
				Key: key, NodeID: -1, Port: -1, ErrorCode: denied,
			})
		} else {
			left.CoordinatorKeys = append(left.CoordinatorKeys, key)
		}
	}
	resp := q.ResponseKind().(*kmsg.FindCoordinatorResponse)
	if q.Version < 4 || len(left.CoordinatorKeys) > 0 {
		resp = b.relay(ctx, from, &left, kerr.CoordinatorNotAvailable.Code).(*kmsg.FindCoordinatorResponse)
	}
	// reachable sets the coordinator's address on the client's listener, or an error if it has none.
	reachable := func(node *int32, host *string, port *int32, code *int16) {
		if *code != 0 {
			return
		}
		if other := from.Image.Broker(*node); other != nil {
			if e, ok := other.Endpoint(r.Listener); ok {
				*host, *port = e.Host, int32(e.Port)
				return
			}
		}
		*node, *host, *port, *code = -1, "", -1, kerr.CoordinatorNotAvailable.Code
	}
	if q.Version < 4 {
		reachable(&resp.NodeID, &resp.Host, &resp.Port, &resp.ErrorCode)
	}
	for i := range resp.Coordinators {
		c := &resp.Coordinators[i]
		reachable(&c.NodeID, &c.Host, &c.Port, &c.ErrorCode)
	}
	resp.Coordinators = append(resp.Coordinators, refused...)
	var size responsesize.Counter
	size.Add(resp) // each key repeats a host name
	if size.Exceeded() {
		return responsesize.Refuse(q)
	}
	return resp
}

// authorizeCoordinator returns an error code unless the client may describe the group or transactional id. Other
// coordinator types need versions that are not served here.
func (c *client) authorizeCoordinator(kind int8, key string) int16 {
	const (
		group       = 0
		transaction = 1
	)
	switch {
	case kind != group && kind != transaction:
		return kerr.InvalidRequest.Code
	case kind == group && !c.may(acl.Describe, acl.Group(key)):
		return deniedGroup.code
	case kind == transaction && !c.may(acl.Describe, acl.TransactionalID(key)):
		return kerr.TransactionalIDAuthorizationFailed.Code
	}
	return 0
}
