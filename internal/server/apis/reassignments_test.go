package apis

import (
	"slices"
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
)

// TestListReassignments: partition 0 of topic a is reassigned, partition 1 and topic b are not.
func TestListReassignments(t *testing.T) {
	image := metadata.NewImage()
	of := metadata.BrokersOf
	for i, name := range []string{"a", "b"} {
		id := uuid.UUID{15: byte(i + 1)}
		r := &record.Topic{Name: name, TopicID: id}
		if err := image.Replay(r, 0); err != nil {
			t.Fatal(err)
		}
		for p := range int32(2) {
			row := metadata.Partition{ID: p, Replicas: of(1, 2), Directories: metadata.DirectoriesOf(uuid.Nil, uuid.Nil)}
			if name == "a" && p == 0 {
				row.Adding, row.Removing = of(1), of(2)
			}
			if err := image.SetPartition(id, row); err != nil {
				t.Fatal(err)
			}
		}
	}
	type asked = kmsg.ListPartitionReassignmentsRequestTopic
	for _, test := range []struct {
		reason string
		topics []asked
		want   int
	}{
		{"all", nil, 1},
		{"none", []asked{}, 0},
		{"this one", []asked{{Topic: "a", Partitions: []int32{1, 0}}}, 1},
		{"others", []asked{{Topic: "a", Partitions: []int32{1, 7}}, {Topic: "b", Partitions: []int32{0}}, {Topic: "c"}}, 0},
	} {
		q := kmsg.NewPtrListPartitionReassignmentsRequest()
		q.Topics = test.topics
		got := listReassignments(client{Cluster: Cluster{Image: image}}, q).(*kmsg.ListPartitionReassignmentsResponse).Topics
		if len(got) != test.want {
			t.Errorf("%s: %+v", test.reason, got)
			continue
		}
		for _, topic := range got {
			p := topic.Partitions[0]
			if topic.Topic != "a" || len(topic.Partitions) != 1 || p.Partition != 0 ||
				!slices.Equal(p.Replicas, []int32{1, 2}) ||
				!slices.Equal(p.AddingReplicas, []int32{1}) || !slices.Equal(p.RemovingReplicas, []int32{2}) {
				t.Errorf("%s: %+v", test.reason, got)
			}
		}
	}
}
