package apis

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/responsesize"
)

// listReassignments lists the ongoing reassignments of all partitions, or of those that q names.
func listReassignments(c client, q *kmsg.ListPartitionReassignmentsRequest) kmsg.Response {
	image := c.Image
	resp := q.ResponseKind().(*kmsg.ListPartitionReassignmentsResponse)
	var size responsesize.Counter
	if q.Topics == nil {
		for t := range image.AllTopics() {
			if topic := reassignmentsOf(image, t, func(int32) bool { return true }); topic.Partitions != nil {
				size.Add(&topic)
				if c.postponed(&size) {
					return nil
				}
				resp.Topics = append(resp.Topics, topic)
			}
		}
		return resp
	}
	for _, wanted := range q.Topics {
		t, ok := image.TopicByName(wanted.Topic)
		if !ok {
			continue
		}
		topic := reassignmentsOf(image, t, func(id int32) bool { return slices.Contains(wanted.Partitions, id) })
		if topic.Partitions == nil {
			continue
		}
		size.Add(&topic)
		if size.Exceeded() {
			return responsesize.Refuse(q)
		}
		if c.postponed(&size) {
			return nil
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

// reassignmentsOf returns the ongoing reassignments among the wanted partitions of a topic.
func reassignmentsOf(
	image *metadata.Image, t metadata.Topic, wanted func(partition int32) bool,
) kmsg.ListPartitionReassignmentsResponseTopic {
	topic := kmsg.ListPartitionReassignmentsResponseTopic{Topic: t.Name}
	for p := range image.Partitions(t.ID) {
		if p.Reassigning() && wanted(p.ID) {
			topic.Partitions = append(topic.Partitions, kmsg.ListPartitionReassignmentsResponseTopicPartition{
				Partition: p.ID, Replicas: p.Replicas.IDs(),
				AddingReplicas: p.Adding.IDs(), RemovingReplicas: p.Removing.IDs(),
			})
		}
	}
	return topic
}
