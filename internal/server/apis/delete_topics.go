package apis

import (
	"slices"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/server/acl"
)

// deleteTopics passes only topic ids to the active controller. An unknown name goes as the zero id, because only the
// active controller knows that the topic does not exist. Unlike Kafka: a standby responds with NOT_CONTROLLER. Kafka's
// standby reports an unknown topic, although it may only be lagging.
func (c *Controller) deleteTopics(decide decideFunc, from client, q *kmsg.DeleteTopicsRequest) kmsg.Response {
	if !c.Config.Bool("delete.topic.enable") {
		if q.Version < 3 {
			return errorcode.Response(q, kerr.InvalidRequest.Code, "")
		}
		return errorcode.Response(q, kerr.TopicDeletionDisabled.Code, "")
	}
	d := planDeletion(from, q)
	left := *q
	left.TopicNames, left.Topics = nil, nil
	for _, t := range d.topics {
		left.Topics = append(left.Topics, kmsg.DeleteTopicsRequestTopic{TopicID: t.ID})
	}
	return decideOn(decide, q, &left, func(r *kmsg.DeleteTopicsResponse) {
		for i := range r.Topics {
			d.complete(&r.Topics[i], d.topics[i])
		}
		r.Topics = append(r.Topics, d.refused...)
	})
}

// deletion has the topics of a DeleteTopics request that go to the active controller, and the errors of the others.
type deletion struct {
	topics  []metadata.Topic // a zero id: no topic has the name; no name: no topic has the id
	refused []kmsg.DeleteTopicsResponseTopic
}

func (d *deletion) refuse(name *string, id uuid.UUID, why string) {
	d.refuseFor(problem{kerr.InvalidRequest.Code, why}, name, id)
}

func (d *deletion) refuseFor(p problem, name *string, id uuid.UUID) {
	d.refused = append(d.refused, kmsg.DeleteTopicsResponseTopic{
		Topic: name, TopicID: id, ErrorCode: p.code, ErrorMessage: &p.message,
	})
}

// planDeletion refuses duplicates, items with both or neither of name and id, and topics that the client may not
// delete. A client that may not describe a topic learns neither its name nor whether that name exists.
func planDeletion(from client, q *kmsg.DeleteTopicsRequest) (d deletion) {
	all := from.may(acl.Delete, acl.Cluster)
	may := func(op acl.Operation, name string) bool { return all || from.may(op, acl.Topic(name)) }
	names, ids := slices.Clone(q.TopicNames), []uuid.UUID(nil) // TopicNames: below version 6
	byID := map[uuid.UUID]bool{}
	for _, t := range q.Topics {
		switch {
		case t.Topic != nil && t.TopicID != uuid.Nil:
			d.refuse(t.Topic, t.TopicID, "You may not specify both topic name and topic id.")
		case t.Topic != nil:
			names = append(names, *t.Topic)
		case t.TopicID != uuid.Nil:
			ids = append(ids, t.TopicID)
			byID[t.TopicID] = true
		default:
			d.refuse(nil, uuid.Nil, "Neither topic name nor id were specified.")
		}
	}
	names, namesTwice := distinct(names, func(name *string) string { return *name })
	for _, name := range namesTwice {
		d.refuse(&name, uuid.Nil, duplicateName)
	}
	ids, idsTwice := distinct(ids, func(id *uuid.UUID) uuid.UUID { return *id })
	for _, id := range idsTwice {
		d.refuse(nil, id, "Duplicate topic id.")
	}
	for _, id := range ids {
		t, ok := from.Image.TopicByID(id)
		switch {
		case !ok || may(acl.Delete, t.Name):
			d.topics = append(d.topics, metadata.Topic{ID: id, Name: t.Name})
		case may(acl.Describe, t.Name):
			d.refuseFor(deniedTopic, &t.Name, id)
		default:
			d.refuseFor(deniedTopic, nil, id)
		}
	}
	for _, name := range names {
		t, ok := from.Image.TopicByName(name)
		if !may(acl.Describe, name) || (ok && !may(acl.Delete, name)) {
			d.refuseFor(deniedTopic, &name, uuid.Nil)
		} else if byID[t.ID] {
			d.refuse(&name, t.ID, "The provided topic name maps to an ID that was already supplied.")
			d.topics = slices.DeleteFunc(d.topics, func(other metadata.Topic) bool { return other.ID == t.ID })
		} else {
			d.topics = append(d.topics, metadata.Topic{ID: t.ID, Name: name})
		}
	}
	return d
}

// complete adds the topic's name and Kafka's error message to the controller's result for a topic.
func (d *deletion) complete(r *kmsg.DeleteTopicsResponseTopic, t metadata.Topic) {
	if t.Name != "" || t.ID == uuid.Nil {
		r.Topic = &t.Name
	}
	if r.ErrorCode != kerr.UnknownTopicID.Code {
		return
	}
	why := "This server does not host this topic ID."
	if t.ID == uuid.Nil {
		r.ErrorCode, why = kerr.UnknownTopicOrPartition.Code, "This server does not host this topic-partition."
	}
	r.ErrorMessage = &why
}
