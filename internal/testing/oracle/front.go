package oracle

import (
	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/wire"
)

// frontKinds are requests that are refused before a controller decides, at least in part.
var frontKinds = []kind{
	{"front", 6, (*Traffic).twice},
	{"front", 6, (*Traffic).deleteNamed},
	{"front", 3, (*Traffic).undecided},
}

// twice names something in a request twice, or a topic that no client may create.
func (t *Traffic) twice() kmsg.Request {
	q := pick(t, t.createTopics, t.createPartitions, t.alterConfigs, t.incrementalAlterConfigs)()
	switch q := q.(type) {
	case *kmsg.CreateTopicsRequest:
		again := q.Topics[0]
		if t.oneIn(3) {
			again.Topic = "__cluster_metadata"
		}
		q.Topics = append(q.Topics, again)
	case *kmsg.CreatePartitionsRequest:
		if len(q.Topics) > 0 {
			q.Topics = append(q.Topics, q.Topics[0])
		}
	case *kmsg.AlterConfigsRequest:
		q.Resources = append(q.Resources, q.Resources[0])
	case *kmsg.IncrementalAlterConfigsRequest:
		q.Resources = append(q.Resources, q.Resources[0])
	}
	return q
}

// deleteNamed deletes topics by their names and ids, with the mistakes that one can make.
func (t *Traffic) deleteNamed() kmsg.Request {
	q := kmsg.NewPtrDeleteTopicsRequest()
	q.Version = int16(1 + t.random.IntN(6))
	q.TimeoutMillis = timeoutMillis
	for range 1 + t.random.IntN(3) {
		name := t.topicName()
		topic, _ := t.image.TopicByName(name)
		if !t.deletable(topic) {
			continue
		}
		if q.Version < 6 {
			q.TopicNames = append(q.TopicNames, name)
			continue
		}
		item := kmsg.NewDeleteTopicsRequestTopic()
		if !t.oneIn(3) {
			item.Topic = &name
		}
		if item.Topic == nil && !t.oneIn(10) || t.oneIn(10) {
			item.TopicID = topic.ID
		}
		if item.TopicID == uuid.Nil && t.oneIn(10) {
			item.TopicID = uuid.UUID{0: 9}
		}
		q.Topics = append(q.Topics, item)
	}
	return q
}

// undecided returns a request that a controller announces but does not serve, or an empty request.
func (t *Traffic) undecided() kmsg.Request {
	user := kmsg.DescribeUserSCRAMCredentialsRequestUser{Name: "alice"}
	q := pick[kmsg.Request](t,
		kmsg.NewPtrCreateDelegationTokenRequest(), kmsg.NewPtrRenewDelegationTokenRequest(),
		kmsg.NewPtrExpireDelegationTokenRequest(), kmsg.NewPtrDescribeDelegationTokenRequest(),
		&kmsg.DescribeUserSCRAMCredentialsRequest{Users: []kmsg.DescribeUserSCRAMCredentialsRequestUser{user, user}},
		kmsg.NewPtrSASLHandshakeRequest(), kmsg.NewPtrSASLAuthenticateRequest(),
		kmsg.NewPtrCreateTopicsRequest(), kmsg.NewPtrDeleteTopicsRequest(), kmsg.NewPtrCreatePartitionsRequest(),
		kmsg.NewPtrAlterPartitionRequest(), kmsg.NewPtrAlterConfigsRequest(), kmsg.NewPtrIncrementalAlterConfigsRequest(),
		kmsg.NewPtrAlterClientQuotasRequest(), kmsg.NewPtrAlterUserSCRAMCredentialsRequest(),
		&kmsg.ElectLeadersRequest{Topics: []kmsg.ElectLeadersRequestTopic{}},
		&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeBrokerLogger, ResourceName: pick(t, "1", "2", "x"),
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "no.such.logger", Value: &user.Name}},
		}}},
	)
	for _, api := range wire.ControllerAPIs {
		if api.Key == q.Key() {
			q.SetVersion(api.Min + int16(t.random.IntN(int(api.Max-api.Min)+1)))
		}
	}
	return q
}
