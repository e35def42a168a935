package age

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// Lifetime is the number of rounds for which a topic or a user exists.
	Lifetime = 8

	timeoutMillis = 60_000
	scramSHA256   = 1
)

// Name returns the name of the topic and of the user that a round creates. No name comes back, so an entry that is
// left behind under a name is a leak. All names have one length, so snapshots keep their size.
func Name(round int) string { return fmt.Sprintf("age-%08d", round) }

// Changes returns the requests of a round, in their order. They create a topic with configurations and a user with an
// ACL, a quota and a password, and delete those of an earlier round. The first round is 0. The cluster needs an
// authorizer and two unfenced brokers.
func Changes(round int) []kmsg.Request {
	name := Name(round)
	changes := []kmsg.Request{
		createTopic(name), addPartition(name), configureTopic(name), createACL(name), setQuota(name), setPassword(name),
	}
	if round < Lifetime {
		return changes
	}
	old := Name(round - Lifetime)
	return append(changes, deleteTopic(old), deleteACL(old), deleteQuota(old), deletePassword(old))
}

func createTopic(name string) kmsg.Request {
	return &kmsg.CreateTopicsRequest{TimeoutMillis: timeoutMillis, Topics: []kmsg.CreateTopicsRequestTopic{{
		Topic: name, NumPartitions: 1, ReplicationFactor: 2,
		Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "retention.ms", Value: new("3600000")}},
	}}}
}

func addPartition(topic string) kmsg.Request {
	return &kmsg.CreatePartitionsRequest{
		TimeoutMillis: timeoutMillis, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: topic, Count: 2}},
	}
}

func configureTopic(name string) kmsg.Request {
	return &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "max.message.bytes", Value: new("2000")}},
	}}}
}

func deleteTopic(name string) kmsg.Request {
	return &kmsg.DeleteTopicsRequest{TimeoutMillis: timeoutMillis, Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: &name}}}
}

func createACL(name string) kmsg.Request {
	return &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypePrefixed,
		Principal: "User:" + name, Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
	}}}
}

func deleteACL(name string) kmsg.Request {
	return &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: &name, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}}}
}

func setQuota(user string) kmsg.Request {
	return alterQuota(user, kmsg.AlterClientQuotasRequestEntryOp{Key: "controller_mutation_rate", Value: 1000})
}

func deleteQuota(user string) kmsg.Request {
	return alterQuota(user, kmsg.AlterClientQuotasRequestEntryOp{Key: "controller_mutation_rate", Remove: true})
}

func alterQuota(user string, op kmsg.AlterClientQuotasRequestEntryOp) kmsg.Request {
	return &kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: &user}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{op},
	}}}
}

func setPassword(user string) kmsg.Request {
	return &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{{
		Name: user, Mechanism: scramSHA256, Iterations: 4096, Salt: []byte(user), SaltedPassword: make([]byte, 32),
	}}}
}

func deletePassword(user string) kmsg.Request {
	return &kmsg.AlterUserSCRAMCredentialsRequest{
		Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: user, Mechanism: scramSHA256}},
	}
}
