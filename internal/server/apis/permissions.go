package apis

import (
	"fmt"
	"math"
	"net"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/config"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/server/acl"
)

// permissions has, for each API of a listener, the operation on the cluster that a client must be allowed.
type permissions map[kmsg.Key]acl.Operation

// Some APIs need something else.
const (
	noACL  acl.Operation = -1 // every client may send the request
	byItem acl.Operation = -2 // the handler authorizes each topic, group or configuration in the request
)

var controllerPermissions = permissions{
	kmsg.Vote:                   acl.ClusterAction,
	kmsg.BeginQuorumEpoch:       acl.ClusterAction,
	kmsg.EndQuorumEpoch:         acl.ClusterAction,
	kmsg.Fetch:                  acl.ClusterAction,
	kmsg.FetchSnapshot:          acl.ClusterAction,
	kmsg.UpdateRaftVoter:        acl.ClusterAction,
	kmsg.ControllerRegistration: acl.ClusterAction,
	kmsg.BrokerRegistration:     acl.ClusterAction,
	kmsg.BrokerHeartbeat:        acl.ClusterAction,
	kmsg.AlterPartition:         acl.ClusterAction,
	kmsg.AssignReplicasToDirs:   acl.ClusterAction,
	kmsg.AllocateProducerIDs:    acl.ClusterAction,
	kmsg.Envelope:               acl.ClusterAction,

	kmsg.AddRaftVoter:              acl.Alter,
	kmsg.RemoveRaftVoter:           acl.Alter,
	kmsg.UnregisterBroker:          acl.Alter,
	kmsg.UnregisterController:      acl.Alter,
	kmsg.UpdateFeatures:            acl.Alter,
	kmsg.ElectLeaders:              acl.Alter,
	kmsg.AlterPartitionAssignments: acl.Alter,
	kmsg.AlterUserSCRAMCredentials: acl.Alter,
	kmsg.CreateACLs:                acl.Alter,
	kmsg.DeleteACLs:                acl.Alter,
	kmsg.AlterClientQuotas:         acl.AlterConfigs,

	kmsg.DescribeQuorum:             acl.Describe,
	kmsg.DescribeACLs:               acl.Describe,
	kmsg.ListPartitionReassignments: acl.Describe,

	kmsg.DescribeCluster:         byItem, // Alter, but first the cluster must know its controllers
	kmsg.CreateTopics:            byItem, // Create the topic, or on the cluster
	kmsg.DeleteTopics:            byItem, // Delete the topic, or on the cluster
	kmsg.CreatePartitions:        byItem, // Alter the topic
	kmsg.AlterConfigs:            byItem, // AlterConfigs of the topic or group; for others, on the cluster
	kmsg.IncrementalAlterConfigs: byItem, // the same
	kmsg.DescribeConfigs:         byItem, // DescribeConfigs, likewise

	// These are always refused.
	kmsg.SASLHandshake:                noACL,
	kmsg.SASLAuthenticate:             noACL,
	kmsg.CreateDelegationToken:        noACL,
	kmsg.RenewDelegationToken:         noACL,
	kmsg.ExpireDelegationToken:        noACL,
	kmsg.DescribeDelegationToken:      noACL,
	kmsg.DescribeUserSCRAMCredentials: noACL,
}

// brokerPermissions has the APIs that a broker handles itself. The active controller authorizes the forwarded ones.
var brokerPermissions = permissions{
	kmsg.DescribeACLs:                 acl.Describe,
	kmsg.DescribeUserSCRAMCredentials: acl.Describe,
	kmsg.DescribeClientQuotas:         acl.DescribeConfigs,
	kmsg.ListConfigResources:          acl.DescribeConfigs,

	kmsg.Metadata:                byItem, // Describe the topic
	kmsg.DescribeTopicPartitions: byItem, // the same
	kmsg.DescribeConfigs:         byItem, // as on a controller
	kmsg.FindCoordinator:         byItem, // Describe the group or transactional id
	kmsg.InitProducerID:          byItem, // Write with the transactional id; else IdempotentWrite, or Write to any topic

	kmsg.DescribeCluster:           noACL,
	kmsg.GetTelemetrySubscriptions: noACL,
	kmsg.PushTelemetry:             noACL,
	kmsg.SASLHandshake:             noACL,
	kmsg.SASLAuthenticate:          noACL,
}

// client is the sender of a request, with the cluster's state at that time.
type client struct {
	Cluster
	rules    *acl.Rules
	identity acl.Client
	builder  wire.Builder // may be nil
}

func clientOf(r *wire.Request, rules *acl.Rules, c Cluster) client {
	identity := acl.Client{Principal: r.Principal}
	if a, ok := r.Remote.(*net.TCPAddr); ok {
		identity.Address = a.AddrPort().Addr().Unmap()
	}
	return client{c, rules, identity, r.Builder}
}

// may reports whether the client is allowed an operation on a resource.
func (c *client) may(op acl.Operation, on acl.Resource) bool {
	return c.rules.Allowed(c.Image, c.identity, op, on)
}

// refuse returns an error response if the client may not send the request to this listener, and otherwise nil.
func (c *client) refuse(needs permissions, q kmsg.Request) kmsg.Response {
	needed, served := needs[kmsg.Key(q.Key())]
	switch {
	case !served:
		return errorcode.Response(q, kerr.ClusterAuthorizationFailed.Code, "")
	case needed == noACL:
		return nil
	case !c.Loaded && !c.rules.SuperUser(c.identity.Principal): // the ACLs are not known yet
		return errorcode.Response(q, kerr.UnknownServerError.Code, "")
	case needed == byItem || c.may(needed, acl.Cluster):
		return nil
	}
	return errorcode.Response(q, kerr.ClusterAuthorizationFailed.Code, missingPermission(needed))
}

// A decoded request may take 70 times its size. So clients with few permissions may send only small ones.
const (
	maxUnauthorizedBytes = 16 << 10  // 300 topics: enough to learn why a request is refused
	maxNonClusterBytes   = 512 << 10 // 10,000 topics: for clients with ACLs only on topics or groups
)

// maxBody returns how many bytes the client may send in a request of an API.
func (c *client) maxBody(needs permissions, key int16) int {
	switch {
	case c.refuse(needs, kmsg.RequestForKey(key)) != nil:
		return maxUnauthorizedBytes
	case c.operations(onCluster, acl.Cluster) != 0: // such as brokers, which must not wait for a scan of all ACLs
		return math.MaxInt
	case c.rules.AllowedAnything(c.Image, c.identity):
		return maxNonClusterBytes
	}
	return maxUnauthorizedBytes
}

// missingPermission returns Kafka's message for a client that lacks an operation on the cluster.
func missingPermission(op acl.Operation) string {
	return fmt.Sprintf("Request needs %s permission.", op)
}

// These are the operations that apply to each resource type, as bit sets.
const (
	onAnything = 1<<acl.Create | 1<<acl.Alter | 1<<acl.Describe | 1<<acl.AlterConfigs | 1<<acl.DescribeConfigs
	onTopics   = onAnything | 1<<acl.Read | 1<<acl.Write | 1<<acl.Delete
	onCluster  = onAnything | 1<<acl.ClusterAction | 1<<acl.IdempotentWrite
)

// operations returns the subset of the bit set some that the client is allowed on a resource.
func (c *client) operations(some int32, on acl.Resource) (allowed int32) {
	for op := acl.Operation(0); some>>op != 0; op++ {
		if some&(1<<op) != 0 && c.may(op, on) {
			allowed |= 1 << op
		}
	}
	return allowed
}

// clusterOperations returns the client's authorized operations on the cluster, or none if it may not describe it.
func (c *client) clusterOperations() int32 {
	if !c.may(acl.Describe, acl.Cluster) {
		return 0
	}
	return c.operations(onCluster, acl.Cluster)
}

// Reasons to refuse an item of a request.
var (
	deniedTopic   = problem{kerr.TopicAuthorizationFailed.Code, "Topic authorization failed."}
	deniedGroup   = problem{kerr.GroupAuthorizationFailed.Code, "Group authorization failed."}
	deniedCluster = problem{kerr.ClusterAuthorizationFailed.Code, "Cluster authorization failed."}
)

// authorizeConfigs returns a problem unless the client may alter or describe the configurations of a resource.
func (c *client) authorizeConfigs(op acl.Operation, of resource) problem {
	on, denied := acl.Cluster, deniedCluster
	switch of.kind {
	case config.OfTopic:
		on, denied = acl.Topic(of.name), deniedTopic
	case config.OfGroup:
		on, denied = acl.Group(of.name), deniedGroup
	}
	if c.may(op, on) {
		return problem{}
	}
	return denied
}
