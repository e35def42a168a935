package apis

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/server/acl"
)

// Endpoint types of DescribeCluster (KIP-919).
const (
	brokerEndpoints     = 1
	ControllerEndpoints = 2 // those of controllers
)

// describeControllers lists the controllers that have the listener (KIP-919). waits is what this node waits for.
func describeControllers(c client, listener string, waits func() string, q *kmsg.DescribeClusterRequest) kmsg.Response {
	if version := c.Image.MetadataVersion(); !version.SupportsControllerRegistration() {
		why := "Direct-to-controller communication is not supported with the current MetadataVersion."
		// Unlike Kafka: an administrator learns why the node knows no version yet.
		if version == 0 && c.rules.SuperUser(c.identity.Principal) {
			why = "The node has no metadata yet. It waits for " + waits()
		}
		return errorcode.Response(q, kerr.UnsupportedVersion.Code, why)
	}
	if !c.may(acl.Alter, acl.Cluster) {
		return errorcode.Response(q, kerr.ClusterAuthorizationFailed.Code, missingPermission(acl.Alter))
	}
	resp, ok := describeCluster(c, q, ControllerEndpoints)
	if !ok {
		return resp
	}
	// Unlike Kafka: while there is no leader, the response names the previous one. If it names none, Kafka's admin client
	// does not ask again before its call times out. If it names a former leader, the client retries.
	for _, n := range c.Image.Controllers() {
		if e, ok := n.Endpoint(listener); ok {
			addNode(resp, n.ID, e, nil, false)
			if n.ID == c.Controller {
				resp.ControllerID = n.ID
			}
		}
	}
	return resp
}

// describeBrokers lists the brokers that have the listener (KIP-700, KIP-1073).
func describeBrokers(c client, listener string, self int32, q *kmsg.DescribeClusterRequest) kmsg.Response {
	resp, ok := describeCluster(c, q, brokerEndpoints)
	if !ok {
		return resp
	}
	serving := inService(c.Image, listener, self)
	for _, b := range c.Image.Brokers() {
		e, ok := b.Endpoint(listener)
		serves := slices.Contains(serving, b)
		hidden := !serves && !q.IncludeFencedBrokers
		if !ok || hidden {
			continue
		}
		addNode(resp, b.ID, e, b.Rack, b.Fenced)
		if serves {
			resp.ControllerID = b.ID // any broker will do, because each forwards
		}
	}
	return resp
}

// describeCluster returns the response without its nodes. If the request is for another endpoint type, it returns an
// error response, and ok is false.
func describeCluster(c client, q *kmsg.DescribeClusterRequest, kind int8) (r *kmsg.DescribeClusterResponse, ok bool) {
	asked := q.EndpointType
	if q.Version == 0 {
		asked = brokerEndpoints
	}
	code, why := int16(0), ""
	switch {
	case asked != brokerEndpoints && asked != ControllerEndpoints:
		code, why = kerr.UnsupportedEndpointType.Code, fmt.Sprintf("Unsupported endpoint type %d", asked)
	case asked != kind:
		names := []string{brokerEndpoints: "BROKER", ControllerEndpoints: "CONTROLLER"}
		code = kerr.MismatchedEndpointType.Code
		why = fmt.Sprintf("The request was sent to an endpoint of type %s, but we wanted an endpoint of type %s",
			names[kind], names[asked])
	}
	if code != 0 && q.Version == 0 {
		code = kerr.InvalidRequest.Code
	}
	if code != 0 {
		return errorcode.Response(q, code, why).(*kmsg.DescribeClusterResponse), false
	}
	r = q.ResponseKind().(*kmsg.DescribeClusterResponse)
	r.EndpointType, r.ClusterID, r.ControllerID = kind, c.ID, -1
	if q.IncludeClusterAuthorizedOperations {
		r.ClusterAuthorizedOperations = c.clusterOperations()
	}
	return r, true
}

func addNode(r *kmsg.DescribeClusterResponse, id int32, e metadata.Endpoint, rack *string, fenced bool) {
	n := kmsg.NewDescribeClusterResponseBroker()
	n.NodeID, n.Host, n.Port, n.Rack, n.IsFenced = id, e.Host, int32(e.Port), rack, fenced
	r.Brokers = append(r.Brokers, n)
}
