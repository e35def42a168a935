package apis

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/server/acl"
)

const (
	metadataTopic = "__cluster_metadata"
	duplicateName = "Duplicate topic name."
)

// createTopics refuses duplicate names, the name of the metadata log, and topics that the client may not create. A
// client without DESCRIBE_CONFIGS on a new topic gets neither its configurations nor its number of partitions.
func (c *Controller) createTopics(decide decideFunc, from client, q *kmsg.CreateTopicsRequest) kmsg.Response {
	var refused []kmsg.CreateTopicsResponseTopic
	refuse := func(name string, code int16, why string) {
		t := kmsg.NewCreateTopicsResponseTopic()
		t.Topic, t.ErrorCode, t.ErrorMessage = name, code, &why
		t.Configs = []kmsg.CreateTopicsResponseTopicConfig{} // not null
		refused = append(refused, t)
	}
	single, duplicates := distinct(q.Topics, func(t *kmsg.CreateTopicsRequestTopic) string { return t.Topic })
	for _, name := range duplicates {
		refuse(name, kerr.InvalidRequest.Code, duplicateName)
	}
	all := from.may(acl.Create, acl.Cluster)
	left := *q
	left.Topics = nil
	for _, t := range single {
		switch {
		case t.Topic == metadataTopic:
			refuse(t.Topic, kerr.InvalidRequest.Code, "Creation of internal topic __cluster_metadata is prohibited.")
		case !all && !from.may(acl.Create, acl.Topic(t.Topic)):
			refuse(t.Topic, deniedTopic.code, "Authorization failed.")
		default:
			left.Topics = append(left.Topics, t)
		}
	}
	return decideOn(decide, q, &left, func(r *kmsg.CreateTopicsResponse) {
		for i := range r.Topics {
			if t := &r.Topics[i]; t.ErrorCode == 0 && !from.may(acl.DescribeConfigs, acl.Topic(t.Topic)) {
				t.NumPartitions, t.ReplicationFactor, t.Configs = -1, -1, []kmsg.CreateTopicsResponseTopicConfig{}
				t.ConfigErrorCode = deniedTopic.code
			}
		}
		r.Topics = append(r.Topics, refused...)
	})
}

// createPartitions refuses duplicate names, and topics that the client may not alter.
func (c *Controller) createPartitions(decide decideFunc, from client, q *kmsg.CreatePartitionsRequest) kmsg.Response {
	single, duplicates := distinct(q.Topics, func(t *kmsg.CreatePartitionsRequestTopic) string { return t.Topic })
	var refused []kmsg.CreatePartitionsResponseTopic
	for _, name := range duplicates {
		refused = append(refused, kmsg.CreatePartitionsResponseTopic{
			Topic: name, ErrorCode: kerr.InvalidRequest.Code, ErrorMessage: new(duplicateName),
		})
	}
	left := *q
	left.Topics = nil
	for _, t := range single {
		if from.may(acl.Alter, acl.Topic(t.Topic)) {
			left.Topics = append(left.Topics, t)
		} else {
			refused = append(refused, kmsg.CreatePartitionsResponseTopic{Topic: t.Topic, ErrorCode: deniedTopic.code})
		}
	}
	return decideOn(decide, q, &left, func(r *kmsg.CreatePartitionsResponse) {
		r.Topics = append(r.Topics, refused...)
	})
}
