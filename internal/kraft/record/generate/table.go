package main

// metadataMessages are the metadata records of Apache Kafka 4.4 (metadata.version 7 to 33) and ours. Fields have the
// order in which Kafka prints them. In the encoding tagged fields come last, in the order of their numbers.
var metadataMessages = []Message{
	{Key: 0, Name: "RegisterBrokerRecord", Latest: 4,
		Doc: "registers a broker's process. KIP-631, KIP-858 (log directories), KIP-1066 (cordoned ones).",
		Fields: []Field{
			{Name: "BrokerId", Type: Int32},
			{Name: "IsMigratingZkBroker", Type: Bool, Since: 2},
			{Name: "IncarnationId", Type: UUID},
			{Name: "BrokerEpoch", Type: Int64},
			{Name: "EndPoints", Type: Structs, Struct: "Endpoint", Fields: endPoint},
			{Name: "Features", Type: Structs, Struct: "FeatureRange", Fields: featureRange},
			{Name: "Rack", Type: String, Nullable: true},
			{Name: "Fenced", Type: Bool, Default: 1},
			{Name: "InControlledShutdown", Type: Bool, Since: 1},
			{Name: "LogDirs", Type: UUIDs, Since: 3, Tag: tag(0)},
			{Name: "CordonedLogDirs", Type: UUIDs, Since: 4, Tag: tag(1), Nullable: true, Null: true},
		}},
	{Key: 1, Name: "UnregisterBrokerRecord",
		Doc: "removes a broker's registration.",
		Fields: []Field{
			{Name: "BrokerId", Type: Int32},
			{Name: "BrokerEpoch", Type: Int64},
		}},
	{Key: 2, Name: "TopicRecord",
		Doc: "creates a topic; its partitions follow.",
		Fields: []Field{
			{Name: "Name", Type: String},
			{Name: "TopicId", Type: UUID},
		}},
	{Key: 3, Name: "PartitionRecord", Latest: 2,
		Doc: "creates a partition or replaces its state. KIP-858 (directories), KIP-966 (eligible leader replicas).",
		Fields: []Field{
			{Name: "PartitionId", Type: Int32, Default: -1},
			{Name: "TopicId", Type: UUID},
			{Name: "Replicas", Type: Int32s},
			{Name: "Isr", Type: Int32s},
			{Name: "RemovingReplicas", Type: Int32s},
			{Name: "AddingReplicas", Type: Int32s},
			{Name: "Leader", Type: Int32, Default: -1},
			{Name: "LeaderRecoveryState", Type: Int8, Tag: tag(0)},
			{Name: "LeaderEpoch", Type: Int32, Default: -1},
			{Name: "PartitionEpoch", Type: Int32, Default: -1},
			{Name: "Directories", Type: UUIDs, Since: 1},
			{Name: "EligibleLeaderReplicas", Type: Int32s, Since: 2, Tag: tag(1), Nullable: true, Null: true},
			{Name: "LastKnownElr", Type: Int32s, Since: 2, Tag: tag(2), Nullable: true, Null: true},
		}},
	{Key: 4, Name: "ConfigRecord",
		Doc: "sets a dynamic configuration; a null value removes it.",
		Fields: []Field{
			{Name: "ResourceType", Type: Int8},
			{Name: "ResourceName", Type: String},
			{Name: "Name", Type: String},
			{Name: "Value", Type: String, Nullable: true},
		}},
	{Key: 5, Name: "PartitionChangeRecord", Latest: 2,
		Doc: "changes the fields of a partition that do not have their default here.",
		Fields: []Field{
			{Name: "PartitionId", Type: Int32, Default: -1},
			{Name: "TopicId", Type: UUID},
			{Name: "Isr", Type: Int32s, Tag: tag(0), Nullable: true, Null: true},
			{Name: "Leader", Type: Int32, Tag: tag(1), Default: -2, Doc: "any other value raises the leader epoch"},
			{Name: "Replicas", Type: Int32s, Tag: tag(2), Nullable: true, Null: true},
			{Name: "RemovingReplicas", Type: Int32s, Tag: tag(3), Nullable: true, Null: true},
			{Name: "AddingReplicas", Type: Int32s, Tag: tag(4), Nullable: true, Null: true},
			{Name: "LeaderRecoveryState", Type: Int8, Tag: tag(5), Default: -1},
			{Name: "Directories", Type: UUIDs, Since: 1, Tag: tag(8), Nullable: true, Null: true},
			{Name: "EligibleLeaderReplicas", Type: Int32s, Since: 2, Tag: tag(6), Nullable: true, Null: true},
			{Name: "LastKnownElr", Type: Int32s, Since: 2, Tag: tag(7), Nullable: true, Null: true},
		}},
	{Key: 7, Name: "FenceBrokerRecord",
		Doc: "fences a broker. Since 3.3 Kafka uses BrokerRegistrationChange instead.",
		Fields: []Field{
			{Name: "Id", Type: Int32},
			{Name: "Epoch", Type: Int64},
		}},
	{Key: 8, Name: "UnfenceBrokerRecord",
		Doc: "is the opposite of FenceBroker.",
		Fields: []Field{
			{Name: "Id", Type: Int32},
			{Name: "Epoch", Type: Int64},
		}},
	{Key: 9, Name: "RemoveTopicRecord",
		Doc: "deletes a topic with all its partitions.",
		Fields: []Field{
			{Name: "TopicId", Type: UUID},
		}},
	{Key: 10, Name: "DelegationTokenRecord",
		Doc: "creates or renews a delegation token. KIP-48.",
		Fields: []Field{
			{Name: "Owner", Type: String},
			{Name: "Requester", Type: String},
			{Name: "Renewers", Type: Strings},
			{Name: "IssueTimestamp", Type: Int64},
			{Name: "MaxTimestamp", Type: Int64},
			{Name: "ExpirationTimestamp", Type: Int64},
			{Name: "TokenId", Type: String},
		}},
	{Key: 11, Name: "UserScramCredentialRecord",
		Doc: "sets the SCRAM credential of a user and mechanism. KIP-900.",
		Fields: []Field{
			{Name: "Name", Type: String},
			{Name: "Mechanism", Type: Int8},
			{Name: "Salt", Type: Bytes},
			{Name: "StoredKey", Type: Bytes},
			{Name: "ServerKey", Type: Bytes},
			{Name: "Iterations", Type: Int32},
		}},
	{Key: 12, Name: "FeatureLevelRecord",
		Doc: "finalizes a feature at a level; level 0: not supported. KIP-584, KIP-778.",
		Fields: []Field{
			{Name: "Name", Type: String},
			{Name: "FeatureLevel", Type: Int16},
		}},
	{Key: 14, Name: "ClientQuotaRecord",
		Doc: "sets or removes a quota. KIP-546.",
		Fields: []Field{
			{Name: "Entity", Type: Structs, Struct: "QuotaEntity", Fields: []Field{
				{Name: "EntityType", Type: String},
				{Name: "EntityName", Type: String, Nullable: true, Doc: "null: the default entity"},
			}},
			{Name: "Key", Type: String},
			{Name: "Value", Type: Float64},
			{Name: "Remove", Type: Bool},
		}},
	{Key: 15, Name: "ProducerIdsRecord",
		Doc: "gives a broker the block of producer ids that ends before NextProducerId.",
		Fields: []Field{
			{Name: "BrokerId", Type: Int32},
			{Name: "BrokerEpoch", Type: Int64, Default: -1},
			{Name: "NextProducerId", Type: Int64},
		}},
	{Key: 17, Name: "BrokerRegistrationChangeRecord", Latest: 3,
		Doc: "changes the fields of a registration that do not have their default here.",
		Fields: []Field{
			{Name: "BrokerId", Type: Int32},
			{Name: "BrokerEpoch", Type: Int64},
			{Name: "Fenced", Type: Int8, Tag: tag(0), Doc: "Fence or Unfence"},
			{Name: "InControlledShutdown", Type: Int8, Since: 1, Tag: tag(1), Doc: "BeginControlledShutdown"},
			{Name: "LogDirs", Type: UUIDs, Since: 2, Tag: tag(2)},
			{Name: "CordonedLogDirs", Type: UUIDs, Since: 3, Tag: tag(3), Nullable: true, Null: true},
		}},
	{Key: 18, Name: "AccessControlEntryRecord",
		Doc: "creates an ACL. KIP-801.",
		Fields: []Field{
			{Name: "Id", Type: UUID},
			{Name: "ResourceType", Type: Int8},
			{Name: "ResourceName", Type: String},
			{Name: "PatternType", Type: Int8},
			{Name: "Principal", Type: String},
			{Name: "Host", Type: String},
			{Name: "Operation", Type: Int8},
			{Name: "PermissionType", Type: Int8},
		}},
	{Key: 19, Name: "RemoveAccessControlEntryRecord",
		Doc: "removes an ACL.",
		Fields: []Field{
			{Name: "Id", Type: UUID},
		}},
	{Key: 20, Name: "NoOpRecord",
		Doc: "does nothing. The active controller writes it so that observers see the log grow. KIP-835."},
	{Key: 21, Name: "ZkMigrationStateRecord",
		Doc: "is left over from the migration from ZooKeeper. KIP-866.",
		Fields: []Field{
			{Name: "ZkMigrationState", Type: Int8},
		}},
	{Key: 22, Name: "RemoveUserScramCredentialRecord",
		Doc: "removes a credential that UserScramCredential has set.",
		Fields: []Field{
			{Name: "Name", Type: String},
			{Name: "Mechanism", Type: Int8},
		}},
	{Key: 23, Name: "BeginTransactionRecord",
		Doc: "begins a metadata transaction, whose records take effect together or not at all. KIP-868.",
		Fields: []Field{
			{Name: "Name", Type: String, Tag: tag(0), Nullable: true, Null: true},
		}},
	{Key: 24, Name: "EndTransactionRecord",
		Doc: "commits the open transaction."},
	{Key: 25, Name: "AbortTransactionRecord",
		Doc: "aborts the open transaction.",
		Fields: []Field{
			{Name: "Reason", Type: String, Tag: tag(0), Nullable: true, Null: true},
		}},
	{Key: 26, Name: "RemoveDelegationTokenRecord",
		Doc: "removes a delegation token.",
		Fields: []Field{
			{Name: "TokenId", Type: String},
		}},
	{Key: 27, Name: "RegisterControllerRecord",
		Doc: "registers a controller's process. KIP-919.",
		Fields: []Field{
			{Name: "ControllerId", Type: Int32},
			{Name: "IncarnationId", Type: UUID},
			{Name: "ZkMigrationReady", Type: Bool},
			{Name: "EndPoints", Type: Structs, Struct: "Endpoint", Fields: endPoint},
			{Name: "Features", Type: Structs, Struct: "FeatureRange", Fields: featureRange},
		}},
	{Key: 28, Name: "ClearElrRecord",
		Doc: "clears the eligible leader replicas of a topic, or of all topics. KIP-966.",
		Fields: []Field{
			{Name: "TopicName", Type: String},
		}},
	{Key: 29, Name: "UnregisterControllerRecord",
		Doc: "removes a controller's registration (metadata.version 4.4-IV2).",
		Fields: []Field{
			{Name: "ControllerId", Type: Int32},
		}},
	{Key: 1262, Name: "ClusterIdRecord",
		Doc: "sets the id of the cluster. KIP-1262 (metadata.version 4.4-KIP1262). Unlike Kafka: it has no such record, " +
			"and its nodes stop when they read one. The apiKey is far from those that Apache Kafka will use.",
		Fields: []Field{
			{Name: "ClusterId", Type: String},
		}},
}

// controlMessages are the control records of the log and of snapshots. Kafka writes version 0 of each.
var controlMessages = []Message{
	{Key: 2, Name: "LeaderChangeMessage", Latest: 1, Type: "LeaderChange",
		Doc: "begins the epoch of a new leader. KIP-595; directory ids: KIP-853.",
		Fields: []Field{
			{Name: "Version", Type: Int16},
			{Name: "LeaderId", Type: Int32},
			{Name: "Voters", Type: Structs, Struct: "VoterKey", Fields: voterKey},
			{Name: "GrantingVoters", Type: Structs, Struct: "VoterKey", Fields: voterKey},
		}},
	{Key: 3, Name: "SnapshotHeaderRecord", Type: "SnapshotHeader",
		Doc: "begins a snapshot. KIP-630.",
		Fields: []Field{
			{Name: "Version", Type: Int16},
			{Name: "LastContainedLogTimestamp", Type: Int64},
		}},
	{Key: 4, Name: "SnapshotFooterRecord", Type: "SnapshotFooter",
		Doc: "ends a snapshot. KIP-630.",
		Fields: []Field{
			{Name: "Version", Type: Int16},
		}},
	{Key: 5, Name: "KRaftVersionRecord", Type: "KRaftVersion",
		Doc: "finalizes kraft.version. KIP-853.",
		Fields: []Field{
			{Name: "Version", Type: Int16},
			{Name: "KRaftVersion", Type: Int16},
		}},
	{Key: 6, Name: "VotersRecord", Type: "KRaftVoters",
		Doc: "sets all voters. KIP-853.",
		Fields: []Field{
			{Name: "Version", Type: Int16},
			{Name: "Voters", Type: Structs, Struct: "Voter", Fields: []Field{
				{Name: "VoterId", Type: Int32},
				{Name: "VoterDirectoryId", Type: UUID},
				{Name: "Endpoints", Type: Structs, Struct: "VoterEndpoint", Fields: []Field{
					{Name: "Name", Type: String},
					{Name: "Host", Type: String},
					{Name: "Port", Type: Uint16},
				}},
				{Name: "KRaftVersionFeature", Type: Struct, Struct: "VersionRange", Fields: []Field{
					{Name: "MinSupportedVersion", Type: Int16},
					{Name: "MaxSupportedVersion", Type: Int16},
				}},
			}},
		}},
}

// Structs that several fields share.
var (
	endPoint = []Field{
		{Name: "Name", Type: String},
		{Name: "Host", Type: String},
		{Name: "Port", Type: Uint16},
		{Name: "SecurityProtocol", Type: Int16},
	}
	featureRange = []Field{
		{Name: "Name", Type: String},
		{Name: "MinSupportedVersion", Type: Int16},
		{Name: "MaxSupportedVersion", Type: Int16},
	}
	voterKey = []Field{
		{Name: "VoterId", Type: Int32},
		{Name: "VoterDirectoryId", Type: UUID, Since: 1},
	}
)
