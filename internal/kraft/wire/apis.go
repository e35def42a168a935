package wire

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// RaftAPIs lists the APIs of the core with their supported versions. The newest versions are those of Kafka 4.4.0.
// Versions of Fetch below 13 do not use topic ids: they are served, but always refused.
var RaftAPIs = []API{
	{int16(kmsg.Fetch), 4, 18},
	{int16(kmsg.Vote), 0, 2},
	{int16(kmsg.BeginQuorumEpoch), 0, 1},
	{int16(kmsg.EndQuorumEpoch), 0, 1},
	{int16(kmsg.DescribeQuorum), 0, 2},
	{int16(kmsg.FetchSnapshot), 0, 1},
	{int16(kmsg.AddRaftVoter), 0, 1},
	{int16(kmsg.RemoveRaftVoter), 0, 0},
	{int16(kmsg.UpdateRaftVoter), 0, 0},
}

// ControllerAPIs are what a controller listener announces beside ApiVersions, in the versions of Kafka 4.4.0. Like
// Kafka, it announces a few that it does not serve.
var ControllerAPIs = slices.Concat([]API{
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
}, RaftAPIs)
