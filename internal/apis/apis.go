// Package apis answers what listeners are asked, except for the requests of the consensus core. Apache Kafka's
// ControllerApis is the model of the controller's side, and KafkaApis of the broker's.
//
//	                 ┌─ reads: the published image ─────────────────────────────┐
//	wire.Request ────┼─ checks ─── Decide: the active controller ─── completed ─┼─── answer
//	                 └─ a broker: Forward, to the active controller ────────────┘
//	                              Ask, a broker that stores topics
//
// The first check is whether the client may do that: controllerPermissions and brokerPermissions have the rules. The others need
// no decision either: an item that a request has twice, a topic's name beside its id, what nobody may create. What is
// wrong is held back from the controller, and its errors are added to the controller's answer. So the active controller
// gets requests in the form in which Kafka's QuorumController gets them.
//
// A request that a broker forwards for its client comes in an Envelope, with who sent it (KIP-590).
package apis

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/metadata"
	"kstorage/internal/wire"
)

// Cluster is what a node knows of its cluster at a moment.
type Cluster struct {
	ID         string          // "" as long as the node does not know it
	Controller int32           // whom clients are to ask: the latest active controller; -1: none was known yet
	Image      *metadata.Image // published: it does not change
	Loaded     bool            // the image has once had all that was committed; until then, ACLs may be missing
}

// ControllerAPIs are what a controller listener announces beside ApiVersions, in the versions of Kafka 4.4.0. A real
// controller announces a few that it does not serve, and so does this one.
var ControllerAPIs = slices.Concat([]wire.API{
	{Key: int16(kmsg.SASLHandshake), Max: 1},
	{Key: int16(kmsg.CreateTopics), Min: 2, Max: 7},
	{Key: int16(kmsg.DeleteTopics), Min: 1, Max: 6},
	{Key: int16(kmsg.DescribeACLs), Min: 1, Max: 3},
	{Key: int16(kmsg.CreateACLs), Min: 1, Max: 3},
	{Key: int16(kmsg.DeleteACLs), Min: 1, Max: 3},
	{Key: int16(kmsg.DescribeConfigs), Min: 1, Max: 4},
	{Key: int16(kmsg.AlterConfigs), Max: 2},
	{Key: int16(kmsg.SASLAuthenticate), Max: 2},
	{Key: int16(kmsg.CreatePartitions), Max: 3},
	{Key: int16(kmsg.CreateDelegationToken), Min: 1, Max: 3},
	{Key: int16(kmsg.RenewDelegationToken), Min: 1, Max: 2},
	{Key: int16(kmsg.ExpireDelegationToken), Min: 1, Max: 2},
	{Key: int16(kmsg.DescribeDelegationToken), Min: 1, Max: 3},
	{Key: int16(kmsg.ElectLeaders), Max: 2},
	{Key: int16(kmsg.IncrementalAlterConfigs), Max: 1},
	{Key: int16(kmsg.AlterPartitionAssignments), Max: 1},
	{Key: int16(kmsg.ListPartitionReassignments), Max: 0},
	{Key: int16(kmsg.AlterClientQuotas), Max: 1},
	{Key: int16(kmsg.DescribeUserSCRAMCredentials), Max: 0},
	{Key: int16(kmsg.AlterUserSCRAMCredentials), Max: 0},
	{Key: int16(kmsg.AlterPartition), Min: 2, Max: 3},
	{Key: int16(kmsg.UpdateFeatures), Max: 2},
	{Key: int16(kmsg.Envelope), Max: 0},
	{Key: int16(kmsg.DescribeCluster), Max: 2},
	{Key: int16(kmsg.BrokerRegistration), Max: 4},
	{Key: int16(kmsg.BrokerHeartbeat), Max: 2},
	{Key: int16(kmsg.UnregisterBroker), Max: 0},
	{Key: int16(kmsg.AllocateProducerIDs), Max: 0},
	{Key: int16(kmsg.ControllerRegistration), Max: 0},
	{Key: int16(kmsg.AssignReplicasToDirs), Max: 0},
	{Key: int16(kmsg.UnregisterController), Max: 0},
}, wire.RaftAPIs)

// BrokerAPIs are what a broker's listener announces. FindCoordinator and InitProducerId have the versions that all
// brokers know: see relay.
var BrokerAPIs = slices.Concat([]wire.API{
	{Key: int16(kmsg.SASLHandshake), Max: 1},
	{Key: int16(kmsg.SASLAuthenticate), Max: 2},
	{Key: int16(kmsg.Metadata), Max: 13},
	{Key: int16(kmsg.FindCoordinator), Max: 4},
	{Key: int16(kmsg.InitProducerID), Max: 4},
	{Key: int16(kmsg.DescribeACLs), Min: 1, Max: 3},
	{Key: int16(kmsg.DescribeConfigs), Min: 1, Max: 4},
	{Key: int16(kmsg.DescribeClientQuotas), Max: 1},
	{Key: int16(kmsg.DescribeUserSCRAMCredentials), Max: 0},
	{Key: int16(kmsg.DescribeCluster), Max: 2},
	{Key: int16(kmsg.ListConfigResources), Max: 0},
	{Key: int16(kmsg.GetTelemetrySubscriptions)},
	{Key: int16(kmsg.PushTelemetry)},
	{Key: int16(kmsg.DescribeTopicPartitions)},
}, forwarded())

// forwardable are the APIs whose requests brokers forward for their clients (KIP-590).
var forwardable = []kmsg.Key{
	kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.CreatePartitions, kmsg.ElectLeaders,
	kmsg.AlterPartitionAssignments, kmsg.ListPartitionReassignments,
	kmsg.AlterConfigs, kmsg.IncrementalAlterConfigs, kmsg.AlterClientQuotas, kmsg.AlterUserSCRAMCredentials,
	kmsg.CreateACLs, kmsg.DeleteACLs,
	kmsg.CreateDelegationToken, kmsg.RenewDelegationToken, kmsg.ExpireDelegationToken,
	kmsg.DescribeQuorum, kmsg.AddRaftVoter, kmsg.RemoveRaftVoter,
	kmsg.UpdateFeatures, kmsg.UnregisterBroker, kmsg.UnregisterController,
}

// forwarded are those APIs in the versions of the controllers.
func forwarded() (list []wire.API) {
	for _, api := range ControllerAPIs {
		if slices.Contains(forwardable, kmsg.Key(api.Key)) {
			list = append(list, api)
		}
	}
	return list
}
