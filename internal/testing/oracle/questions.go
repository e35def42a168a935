package oracle

import (
	"fmt"
	"strings"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/wire"
	"kstorage/internal/server/apis"
)

// Anonymous is the user of a client that has not authenticated.
const Anonymous = "ANONYMOUS"

// withoutACLs is an authenticated user that has no ACL. The recordings have this name.
const withoutACLs = "stranger"

// Users send all questions. Most names list the user's ACLs, each as OPERATION.KIND.NAME, separated by _.
var Users = []string{
	Anonymous, withoutACLs, SuperUser,
	"all.cluster.kafka-cluster", "create.cluster.kafka-cluster", "delete.cluster.kafka-cluster",
	"alter.cluster.kafka-cluster", "describe.cluster.kafka-cluster", "clusteraction.cluster.kafka-cluster",
	"describeconfigs.cluster.kafka-cluster", "alterconfigs.cluster.kafka-cluster",
	"idempotentwrite.cluster.kafka-cluster",
	"all.topic.mine", "read.topic.mine", "write.topic.mine", "create.topic.mine", "delete.topic.mine",
	"alter.topic.mine", "describe.topic.mine", "describeconfigs.topic.mine", "alterconfigs.topic.mine",
	"create.topic.new", "create.topic.new_describeconfigs.topic.new",
	"create.cluster.kafka-cluster_describeconfigs.topic.new",
	"read.group.mine", "describe.group.mine", "describeconfigs.group.mine", "alterconfigs.group.mine",
	"write.transactionalid.mine", "describe.transactionalid.mine",
}

// GrantACLs returns the request that creates the ACLs that the users' names list.
func GrantACLs() *kmsg.CreateACLsRequest {
	q := latest(kmsg.NewPtrCreateACLsRequest())
	for _, user := range Users {
		for right := range strings.SplitSeq(user, "_") {
			words := strings.Split(right, ".")
			if len(words) < 3 {
				continue
			}
			op, err := kmsg.ParseACLOperation(words[0])
			if err != nil {
				panic(err)
			}
			kind, err := kmsg.ParseACLResourceType(words[1])
			if err != nil {
				panic(err)
			}
			q.Creations = append(q.Creations, kmsg.CreateACLsRequestCreation{
				ResourceType: kind, ResourceName: words[2], ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
				Principal: "User:" + user, Host: "*", Operation: op, PermissionType: kmsg.ACLPermissionTypeAllow,
			})
		}
	}
	return q
}

// CreateTopics returns the request that creates topics with one replica each.
func CreateTopics(names ...string) *kmsg.CreateTopicsRequest {
	q := latest(kmsg.NewPtrCreateTopicsRequest())
	q.TimeoutMillis = requestTimeoutMillis
	for _, name := range names {
		topic := kmsg.NewCreateTopicsRequestTopic()
		topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, 1, 1
		q.Topics = append(q.Topics, topic)
	}
	return q
}

// latest gives a request the newest version that Kafka 4.4.0 knows.
func latest[Q kmsg.Request](q Q) Q {
	for _, list := range [][]wire.API{apis.BrokerAPIs, wire.ControllerAPIs} {
		for _, api := range list {
			if api.Key == q.Key() {
				q.SetVersion(api.Max)
			}
		}
	}
	return q
}

func older[Q kmsg.Request](version int16, q Q) Q {
	q.SetVersion(version)
	return q
}

// Asked is what the cluster of the questions has: a broker, and the topics mine and other. There is no topic new.
type Asked struct {
	Broker      int32
	Epoch       int64 // of the broker
	Mine, Other uuid.UUID
}

const requestTimeoutMillis = 60_000 // milliseconds

// Questions returns a request for each API of a controller's listener, and for each authorization check of it.
func (a Asked) Questions() []kmsg.Request {
	unknown := uuid.UUID{0: 9, 15: 9}
	text := kmsg.StringPtr
	list := a.topicQuestions(unknown)
	list = append(list, a.configQuestions()...)
	list = append(list, a.nodeQuestions()...)

	acls := latest(kmsg.NewPtrCreateACLsRequest())
	acls.Creations = []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "mine", Principal: "User:x", Host: "*",
		ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Operation: kmsg.ACLOperationRead,
		PermissionType: kmsg.ACLPermissionTypeAllow,
	}}
	lessACLs := latest(kmsg.NewPtrDeleteACLsRequest())
	lessACLs.Filters = []kmsg.DeleteACLsRequestFilter{{
		ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Principal: text("User:read.group.mine"), Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}}
	describeACLs := latest(kmsg.NewPtrDescribeACLsRequest())
	describeACLs.ResourceType, describeACLs.ResourcePatternType = kmsg.ACLResourceTypeGroup, kmsg.ACLResourcePatternTypeAny
	describeACLs.Operation, describeACLs.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny

	users := latest(kmsg.NewPtrAlterUserSCRAMCredentialsRequest())
	users.Upsertions = []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
		{Name: "x", Mechanism: 2, Iterations: 4096, Salt: []byte{1}, SaltedPassword: []byte{2}}}
	describeUsers := latest(kmsg.NewPtrDescribeUserSCRAMCredentialsRequest())
	describeUsers.Users = []kmsg.DescribeUserSCRAMCredentialsRequestUser{{Name: "x"}}

	token := latest(kmsg.NewPtrCreateDelegationTokenRequest())
	tokenFor := latest(kmsg.NewPtrCreateDelegationTokenRequest())
	tokenFor.OwnerPrincipalType, tokenFor.OwnerPrincipalName = text("User"), text("x")
	handshake := latest(kmsg.NewPtrSASLHandshakeRequest())
	handshake.Mechanism = "PLAIN"

	list = append(list, acls, lessACLs, describeACLs, users, latest(kmsg.NewPtrAlterUserSCRAMCredentialsRequest()),
		describeUsers, token, tokenFor, latest(kmsg.NewPtrRenewDelegationTokenRequest()),
		latest(kmsg.NewPtrExpireDelegationTokenRequest()), latest(kmsg.NewPtrDescribeDelegationTokenRequest()),
		handshake, latest(kmsg.NewPtrSASLAuthenticateRequest()))
	return list
}

func (a Asked) topicQuestions(unknown uuid.UUID) []kmsg.Request {
	text := kmsg.StringPtr
	create := CreateTopics("new", "mine", "__cluster_metadata")

	remove := latest(kmsg.NewPtrDeleteTopicsRequest())
	remove.TimeoutMillis = requestTimeoutMillis
	remove.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: text("mine")}, {Topic: text("new")}, {TopicID: a.Other},
		{TopicID: unknown}}
	removeID := latest(kmsg.NewPtrDeleteTopicsRequest())
	removeID.TimeoutMillis = requestTimeoutMillis
	removeID.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: a.Mine}, {Topic: text("other")}}
	removeNames := older(5, kmsg.NewPtrDeleteTopicsRequest())
	removeNames.TimeoutMillis, removeNames.TopicNames = requestTimeoutMillis, []string{"mine", "other", "new"}

	grow := latest(kmsg.NewPtrCreatePartitionsRequest())
	grow.TimeoutMillis = requestTimeoutMillis
	grow.Topics = []kmsg.CreatePartitionsRequestTopic{
		{Topic: "mine", Count: 2}, {Topic: "other", Count: 1}, {Topic: "new"}}

	elect := latest(kmsg.NewPtrElectLeadersRequest())
	elect.TimeoutMillis = requestTimeoutMillis
	elect.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: "mine", Partitions: []int32{0}}}
	electNone := latest(kmsg.NewPtrElectLeadersRequest())
	electNone.Topics = []kmsg.ElectLeadersRequestTopic{}

	move := latest(kmsg.NewPtrAlterPartitionAssignmentsRequest())
	move.TimeoutMillis = requestTimeoutMillis
	move.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: "mine",
		Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{a.Broker}}}}}
	moves := latest(kmsg.NewPtrListPartitionReassignmentsRequest())
	moves.TimeoutMillis = requestTimeoutMillis

	return []kmsg.Request{create, latest(kmsg.NewPtrCreateTopicsRequest()), remove, removeID, removeNames,
		latest(kmsg.NewPtrDeleteTopicsRequest()), grow, latest(kmsg.NewPtrCreatePartitionsRequest()), elect, electNone,
		move, latest(kmsg.NewPtrAlterPartitionAssignmentsRequest()), moves}
}

func (a Asked) configQuestions() []kmsg.Request {
	text := kmsg.StringPtr
	type kind = kmsg.ConfigResourceType
	resources := []struct {
		kind             kind
		name, key, value string
	}{
		{kmsg.ConfigResourceTypeTopic, "mine", "retention.ms", "5"},
		{kmsg.ConfigResourceTypeTopic, "other", "retention.ms", "5"},
		{kmsg.ConfigResourceTypeBroker, "", "log.cleaner.threads", "2"},
		{kmsg.ConfigResourceTypeBroker, fmt.Sprint(a.Broker), "log.cleaner.threads", "2"},
		{kmsg.ConfigResourceTypeBrokerLogger, "1", "no.such.logger", "INFO"},
		{kmsg.ConfigResourceTypeGroupConfig, "mine", "consumer.session.timeout.ms", "50000"},
		{kmsg.ConfigResourceTypeClientMetrics, "mine", "interval.ms", "60000"},
	}
	alter, increment := latest(kmsg.NewPtrAlterConfigsRequest()), latest(kmsg.NewPtrIncrementalAlterConfigsRequest())
	describe := latest(kmsg.NewPtrDescribeConfigsRequest())
	for _, r := range resources {
		if r.kind != kmsg.ConfigResourceTypeBrokerLogger {
			alter.Resources = append(alter.Resources, kmsg.AlterConfigsRequestResource{
				ResourceType: r.kind, ResourceName: r.name,
				Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: r.key, Value: text(r.value)}},
			})
		}
		increment.Resources = append(increment.Resources, kmsg.IncrementalAlterConfigsRequestResource{
			ResourceType: r.kind, ResourceName: r.name,
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: r.key, Value: text(r.value)}},
		})
		describe.Resources = append(describe.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: r.kind, ResourceName: r.name, ConfigNames: []string{r.key},
		})
	}
	quotas := latest(kmsg.NewPtrAlterClientQuotasRequest())
	quotas.Entries = []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: text("x")}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1024}},
	}}
	return []kmsg.Request{alter, increment, describe, latest(kmsg.NewPtrAlterConfigsRequest()),
		latest(kmsg.NewPtrIncrementalAlterConfigsRequest()), quotas, latest(kmsg.NewPtrAlterClientQuotasRequest())}
}

// nodeQuestions returns what nodes ask, and what is asked about them.
func (a Asked) nodeQuestions() []kmsg.Request {
	isr := latest(kmsg.NewPtrAlterPartitionRequest())
	isr.BrokerID, isr.BrokerEpoch = a.Broker, a.Epoch
	alone := []kmsg.AlterPartitionRequestTopicPartitionNewEpochISR{{BrokerID: a.Broker}}
	isr.Topics = []kmsg.AlterPartitionRequestTopic{{
		TopicID: a.Mine, Partitions: []kmsg.AlterPartitionRequestTopicPartition{{LeaderEpoch: 9, NewEpochISR: alone}},
	}}
	register := latest(kmsg.NewPtrBrokerRegistrationRequest())
	register.BrokerID, register.ClusterID = a.Broker, "another cluster"
	beat := latest(kmsg.NewPtrBrokerHeartbeatRequest())
	beat.BrokerID, beat.BrokerEpoch = a.Broker, a.Epoch+1
	unregister := latest(kmsg.NewPtrUnregisterBrokerRequest())
	unregister.BrokerID = a.Broker + 1
	unregisterController := latest(kmsg.NewPtrUnregisterControllerRequest())
	unregisterController.ControllerID = 99
	producers := latest(kmsg.NewPtrAllocateProducerIDsRequest())
	producers.BrokerID, producers.BrokerEpoch = a.Broker, a.Epoch
	assign := latest(kmsg.NewPtrAssignReplicasToDirsRequest())
	assign.BrokerID, assign.BrokerEpoch = a.Broker, a.Epoch+1
	update := latest(kmsg.NewPtrUpdateFeaturesRequest())
	update.TimeoutMillis, update.ValidateOnly = requestTimeoutMillis, true
	update.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{
		{Feature: "group.version", MaxVersionLevel: 0, UpgradeType: 2}}
	nodes := latest(kmsg.NewPtrDescribeClusterRequest())
	nodes.IncludeClusterAuthorizedOperations, nodes.EndpointType = true, 2
	brokers := latest(kmsg.NewPtrDescribeClusterRequest())
	brokers.IncludeClusterAuthorizedOperations, brokers.EndpointType = true, 1
	list := []kmsg.Request{isr, latest(kmsg.NewPtrAlterPartitionRequest()), register, beat, unregister,
		unregisterController, producers, assign, latest(kmsg.NewPtrControllerRegistrationRequest()), update, nodes, brokers}
	for _, api := range wire.RaftAPIs {
		list = append(list, latest(kmsg.RequestForKey(api.Key)))
	}
	return list
}

// Envelopes returns requests that a broker forwards: for an authorized client, for others, and with mistakes.
func (a Asked) Envelopes() (list []kmsg.Request) {
	create := latest(kmsg.NewPtrCreateTopicsRequest())
	create.TimeoutMillis, create.ValidateOnly = requestTimeoutMillis, true
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = "new", 1, 1
	create.Topics = []kmsg.CreateTopicsRequestTopic{topic}
	beat := latest(kmsg.NewPtrBrokerHeartbeatRequest())
	local := []byte{127, 0, 0, 1}
	for _, e := range []struct {
		request   kmsg.Request
		principal []byte
		address   []byte
	}{
		{create, principal(SuperUser), local},
		{create, principal("create.cluster.kafka-cluster"), local},
		{create, principal(withoutACLs), local},
		{create, principal("ANONYMOUS"), local},
		{create, principal(SuperUser), make([]byte, 16)},
		{create, principal(SuperUser), []byte{127, 0, 0}},
		{create, nil, local},
		{create, []byte("not a principal"), local},
		{create, append([]byte{0, 9}, principal(SuperUser)[2:]...), local},
		{beat, principal(SuperUser), local},
	} {
		q := latest(kmsg.NewPtrEnvelopeRequest())
		const size = 4
		q.RequestData = kmsg.NewRequestFormatter(kmsg.FormatterClientID("x")).AppendRequest(nil, e.request, 5)[size:]
		q.RequestPrincipal, q.ClientHostAddress = e.principal, e.address
		list = append(list, q)
	}
	return list
}

// principal returns a user in the encoding of an Envelope.
func principal(name string) []byte {
	p := kmsg.NewDefaultPrincipalData()
	p.Type, p.Name = "User", name
	return p.AppendTo(nil) // begins with its version
}

// BrokerQuestions returns requests for each API that a broker serves by itself, and some that it forwards. They change
// nothing.
func (a Asked) BrokerQuestions() []kmsg.Request {
	unknown := uuid.UUID{0: 9, 15: 9}
	text := kmsg.StringPtr
	all := latest(kmsg.NewPtrMetadataRequest())
	all.IncludeTopicAuthorizedOperations = true
	named := latest(kmsg.NewPtrMetadataRequest())
	named.IncludeTopicAuthorizedOperations = true
	for _, name := range []string{"mine", "other", "new"} {
		named.Topics = append(named.Topics, kmsg.MetadataRequestTopic{Topic: text(name)})
	}
	ids := latest(kmsg.NewPtrMetadataRequest())
	for _, id := range []uuid.UUID{a.Mine, a.Other, unknown} {
		ids.Topics = append(ids.Topics, kmsg.MetadataRequestTopic{TopicID: id})
	}
	cluster := older(10, kmsg.NewPtrMetadataRequest())
	cluster.Topics = []kmsg.MetadataRequestTopic{}
	cluster.IncludeClusterAuthorizedOperations = true

	partitions := latest(kmsg.NewPtrDescribeTopicPartitionsRequest())
	for _, name := range []string{"mine", "new", "other"} {
		partitions.Topics = append(partitions.Topics, kmsg.DescribeTopicPartitionsRequestTopic{Topic: name})
	}
	var coordinators []kmsg.Request
	const groups, transactions = 0, 1
	for _, kind := range []int8{groups, transactions} {
		for _, version := range []int16{3, 4} {
			q := older(version, kmsg.NewPtrFindCoordinatorRequest())
			q.CoordinatorType, q.CoordinatorKey, q.CoordinatorKeys = kind, "mine", []string{"mine", "other"}
			coordinators = append(coordinators, q)
		}
	}
	producer, transactional := latest(kmsg.NewPtrInitProducerIDRequest()), latest(kmsg.NewPtrInitProducerIDRequest())
	producer.TransactionTimeoutMillis, transactional.TransactionTimeoutMillis = requestTimeoutMillis, requestTimeoutMillis
	transactional.TransactionalID = text("mine")

	quotas := latest(kmsg.NewPtrDescribeClientQuotasRequest())
	quotas.Components = []kmsg.DescribeClientQuotasRequestComponent{}
	users := latest(kmsg.NewPtrDescribeUserSCRAMCredentialsRequest())
	users.Users = []kmsg.DescribeUserSCRAMCredentialsRequestUser{{Name: "x"}}
	list := append(coordinators, all, named, ids, cluster, partitions,
		latest(kmsg.NewPtrDescribeTopicPartitionsRequest()), producer, transactional, quotas,
		users, latest(kmsg.NewPtrListConfigResourcesRequest()))
	for _, q := range a.Questions() {
		switch q := q.(type) {
		case *kmsg.DescribeConfigsRequest, *kmsg.DescribeACLsRequest, *kmsg.ListPartitionReassignmentsRequest,
			*kmsg.CreateDelegationTokenRequest, *kmsg.RenewDelegationTokenRequest, *kmsg.UnregisterBrokerRequest:
		case *kmsg.DescribeClusterRequest:
			if q.EndpointType == 2 {
				continue
			}
		case *kmsg.AlterConfigsRequest:
			q.ValidateOnly = true
		case *kmsg.IncrementalAlterConfigsRequest:
			q.ValidateOnly = true
		case *kmsg.CreateTopicsRequest:
			q.ValidateOnly = true
		case *kmsg.CreatePartitionsRequest:
			q.ValidateOnly = true
		case *kmsg.AlterClientQuotasRequest:
			q.ValidateOnly = true
		default:
			continue
		}
		list = append(list, q)
	}
	return list
}
