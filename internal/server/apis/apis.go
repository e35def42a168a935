// Package apis handles the requests of all listeners, and passes those of the consensus core on. Kafka's ControllerApis
// is the model for controllers, and KafkaApis for brokers.
//
//	                 ┌─ reads: the published image ─────────────────────────────┐
//	wire.Request ────┼─ checks ─── Decide: the active controller ─── completed ─┼─── response
//	                 └─ a broker: Forward, to the active controller ────────────┘
//	                              Ask, a broker that stores topics
//
// The first check is authorization: controllerPermissions and brokerPermissions have the rules. The other checks need
// no decision either: duplicate items, a topic with both name and id, a reserved topic name. Invalid items do not reach
// the active controller, and their errors are added to its response. So the active controller gets requests in the same
// form as Kafka's QuorumController.
//
// A broker forwards a client's request in an Envelope, together with the client's principal and address (KIP-590).
package apis

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/wire"
)

// Cluster is what a node knows of its cluster at a moment.
type Cluster struct {
	ID         string          // "" as long as the node does not know it
	Controller int32           // the latest known active controller; -1: none yet
	Image      *metadata.Image // published, and so immutable
	Loaded     bool            // the image has caught up once; until then, ACLs may be missing
}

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

// forwarded returns the forwardable APIs, in the versions that controllers support.
func forwarded() []wire.API {
	local := func(api wire.API) bool { return !slices.Contains(forwardable, kmsg.Key(api.Key)) }
	return slices.DeleteFunc(slices.Clone(wire.ControllerAPIs), local)
}
