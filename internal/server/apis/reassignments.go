package apis

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
)

// listReassignments lists the ongoing reassignments of all partitions, or of those that q names.
func listReassignments(image *metadata.Image, q *kmsg.ListPartitionReassignmentsRequest) kmsg.Response {
	resp := q.ResponseKind().(*kmsg.ListPartitionReassignmentsResponse)
	list := func(t metadata.Topic, wanted func(partition int32) bool) {
		topic := kmsg.ListPartitionReassignmentsResponseTopic{Topic: t.Name}
		for p := range image.Partitions(t.ID) {
			if p.Reassigning() && wanted(p.ID) {
				topic.Partitions = append(topic.Partitions, kmsg.ListPartitionReassignmentsResponseTopicPartition{
					Partition: p.ID, Replicas: p.Replicas.IDs(),
					AddingReplicas: p.Adding.IDs(), RemovingReplicas: p.Removing.IDs(),
				})
			}
		}
		if topic.Partitions != nil {
			resp.Topics = append(resp.Topics, topic)
		}
	}
	if q.Topics == nil {
		for t := range image.AllTopics() {
			list(t, func(int32) bool { return true })
		}
	}
	for _, wanted := range q.Topics {
		if t, ok := image.TopicByName(wanted.Topic); ok {
			list(t, func(id int32) bool { return slices.Contains(wanted.Partitions, id) })
		}
	}
	return resp
}
