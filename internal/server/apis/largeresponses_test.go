package apis

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/responsesize"
	"kstorage/internal/kraft/wire"
)

// room is a wire.Builder whose turn has room for so many bytes.
type room int

func (r room) Try(sizeBytes int) bool   { return sizeBytes <= int(r) }
func (r room) Await(sizeBytes int) bool { return sizeBytes <= int(r) }

// TestPostponedReads: a read that must wait returns no partial response, and then the same one as without a wait.
func TestPostponedReads(t *testing.T) {
	image := metadata.NewImage()
	var byName, byID []kmsg.MetadataRequestTopic
	var named []kmsg.ListPartitionReassignmentsRequestTopic
	for i := range 1000 {
		name, id := fmt.Sprint(strings.Repeat("t", 200), i), uuid.UUID{1, byte(i >> 8), byte(i)}
		replayAll(t, image, &record.Topic{Name: name, TopicID: id}, &record.AccessControlEntry{
			ID: id, ResourceType: 2, ResourceName: name, PatternType: 3,
			Principal: "User:a", Host: "*", Operation: 3, PermissionType: 3,
		})
		moving := metadata.Partition{
			Replicas: metadata.BrokersOf(1, 2), Adding: metadata.BrokersOf(2),
			Directories: metadata.DirectoriesOf(make([]uuid.UUID, 2)...),
		}
		if err := image.SetPartition(id, moving); err != nil {
			t.Fatal(err)
		}
		byName = append(byName, kmsg.MetadataRequestTopic{Topic: &name})
		byID = append(byID, kmsg.MetadataRequestTopic{TopicID: id})
		named = append(named, kmsg.ListPartitionReassignmentsRequestTopic{Topic: name, Partitions: []int32{0}})
	}
	rules := rulesFor(t, "true")
	ask := func(q kmsg.Request, builder wire.Builder) kmsg.Response {
		from := unrestricted(image)
		from.builder = builder
		switch q := q.(type) {
		case *kmsg.MetadataRequest:
			return brokerMetadata(from, "PLAINTEXT", 1, q)
		case *kmsg.DescribeACLsRequest:
			from.rules = rules
			return describeACLs(from, q)
		}
		return listReassignments(from, q.(*kmsg.ListPartitionReassignmentsRequest))
	}
	allACLs := &kmsg.DescribeACLsRequest{ResourceType: 1, ResourcePatternType: 1, Operation: 1, PermissionType: 1}
	for name, q := range map[string]kmsg.Request{
		"Metadata of all topics":      &kmsg.MetadataRequest{},
		"Metadata by name":            &kmsg.MetadataRequest{Topics: byName},
		"Metadata by id":              &kmsg.MetadataRequest{Topics: byID},
		"DescribeAcls":                allACLs,
		"reassignments of all topics": &kmsg.ListPartitionReassignmentsRequest{},
		"reassignments by name":       &kmsg.ListPartitionReassignmentsRequest{Topics: named},
	} {
		t.Run(name, func(t *testing.T) {
			q.SetVersion(q.MaxVersion())
			want := ask(q, nil).AppendTo(nil)
			for _, tooLittle := range []room{0, 2 * responsesize.LargeBytes} {
				if ask(q, tooLittle) != nil {
					t.Errorf("a response with room for %d of %d bytes", tooLittle, len(want))
				}
			}
			if got := ask(q, room(responsesize.MaxBytes)).AppendTo(nil); !bytes.Equal(got, want) {
				t.Errorf("the response differs after a wait: %d bytes, want %d", len(got), len(want))
			}
		})
	}
}
