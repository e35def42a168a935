// Package errorcode knows Kafka's error codes: their names, and where the response of each API has them. Some responses
// have one code at the top, and others one for each topic, partition or resource of the request.
package errorcode

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"

	"kstorage/internal/base/nullable"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Name returns Kafka's name for an error code, such as NOT_CONTROLLER for 41.
func Name(code int16) string {
	switch e := kerr.TypedErrorForCode(code); {
	case e == nil:
		return "NONE"
	case e.Code != code:
		return fmt.Sprintf("error %d", code)
	case e == kerr.NotLeaderForPartition:
		return "NOT_LEADER_OR_FOLLOWER" // since Kafka 2.6
	default:
		return e.Message
	}
}

// Text returns a message for a response. It truncates one that quotes so much input that it could not be encoded.
func Text(message string) *string {
	text := strings.ToValidUTF8(message[:min(len(message), math.MaxInt16)], "")
	return &text
}

// All responses of kmsg call an error code ErrorCode and its text ErrorMessage.

// Response returns a response to q that has nothing but an error. The error is at the top, or in an item for each item
// of q if the API has no error code at the top. message is sent if the API has a field for it. "" becomes null.
func Response(q kmsg.Request, code int16, message string) kmsg.Response {
	if wrapper, ok := q.(interface{ Unwrap() kmsg.Request }); ok { // such as a request with its sender
		q = wrapper.Unwrap()
	}
	text := nullable.NullIfEmpty(*Text(message))
	r := q.ResponseKind()
	top := reflect.ValueOf(r).Elem()
	if field := top.FieldByName("ErrorCode"); field.IsValid() {
		field.SetInt(int64(code))
	}
	if field := top.FieldByName("ErrorMessage"); field.IsValid() {
		field.Set(reflect.ValueOf(text))
	}
	refuseItems(r, q, code, text)
	return r
}

// Refuse returns an error response to q whose message is the name of the code.
func Refuse(q kmsg.Request, code int16) kmsg.Response { return Response(q, code, Name(code)) }

// refuseItems adds the error for each item of q to r. The APIs that are not here have an error code at the top in all
// versions. Metadata has one from version 13 on; in older ones a request for all topics gets no error, as in Kafka.
func refuseItems(r kmsg.Response, q kmsg.Request, code int16, message *string) {
	switch r := r.(type) {
	case *kmsg.MetadataResponse:
		for _, t := range q.(*kmsg.MetadataRequest).Topics {
			item := kmsg.NewMetadataResponseTopic()
			item.Topic, item.TopicID, item.ErrorCode = t.Topic, t.TopicID, code
			r.Topics = append(r.Topics, item)
		}
	case *kmsg.FindCoordinatorResponse:
		r.NodeID, r.Port = -1, -1
		for _, key := range q.(*kmsg.FindCoordinatorRequest).CoordinatorKeys { // from 4 on
			r.Coordinators = append(r.Coordinators, kmsg.FindCoordinatorResponseCoordinator{
				Key: key, NodeID: -1, Port: -1, ErrorCode: code, ErrorMessage: message,
			})
		}
	case *kmsg.DescribeTopicPartitionsResponse:
		for _, t := range q.(*kmsg.DescribeTopicPartitionsRequest).Topics {
			item := kmsg.NewDescribeTopicPartitionsResponseTopic()
			item.Topic, item.ErrorCode = &t.Topic, code
			r.Topics = append(r.Topics, item)
		}
	case *kmsg.CreateTopicsResponse:
		for _, t := range q.(*kmsg.CreateTopicsRequest).Topics {
			item := kmsg.NewCreateTopicsResponseTopic()
			item.Topic, item.ErrorCode, item.ErrorMessage = t.Topic, code, message
			item.Configs = []kmsg.CreateTopicsResponseTopicConfig{} // not null
			r.Topics = append(r.Topics, item)
		}
	case *kmsg.DeleteTopicsResponse: // Kafka sends no message here
		q := q.(*kmsg.DeleteTopicsRequest)
		for _, name := range q.TopicNames { // below 6
			r.Topics = append(r.Topics, kmsg.DeleteTopicsResponseTopic{Topic: &name, ErrorCode: code})
		}
		for _, t := range q.Topics {
			item := kmsg.DeleteTopicsResponseTopic{Topic: t.Topic, TopicID: t.TopicID, ErrorCode: code}
			r.Topics = append(r.Topics, item)
		}
	case *kmsg.CreatePartitionsResponse:
		for _, t := range q.(*kmsg.CreatePartitionsRequest).Topics {
			item := kmsg.CreatePartitionsResponseTopic{Topic: t.Topic, ErrorCode: code, ErrorMessage: message}
			r.Topics = append(r.Topics, item)
		}
	case *kmsg.ElectLeadersResponse:
		for _, t := range q.(*kmsg.ElectLeadersRequest).Topics {
			item := kmsg.ElectLeadersResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				item.Partitions = append(item.Partitions, kmsg.ElectLeadersResponseTopicPartition{
					Partition: p, ErrorCode: code, ErrorMessage: message,
				})
			}
			r.Topics = append(r.Topics, item)
		}
	case *kmsg.AlterPartitionAssignmentsResponse:
		for _, t := range q.(*kmsg.AlterPartitionAssignmentsRequest).Topics {
			item := kmsg.AlterPartitionAssignmentsResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				item.Partitions = append(item.Partitions, kmsg.AlterPartitionAssignmentsResponseTopicPartition{
					Partition: p.Partition, ErrorCode: code, ErrorMessage: message,
				})
			}
			r.Topics = append(r.Topics, item)
		}
	case *kmsg.ListPartitionReassignmentsResponse: // items without an error
		for _, t := range q.(*kmsg.ListPartitionReassignmentsRequest).Topics {
			item := kmsg.ListPartitionReassignmentsResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				item.Partitions = append(item.Partitions, kmsg.ListPartitionReassignmentsResponseTopicPartition{Partition: p})
			}
			r.Topics = append(r.Topics, item)
		}
	case *kmsg.InitProducerIDResponse:
		r.ProducerEpoch = -1
	case *kmsg.DescribeUserSCRAMCredentialsResponse: // items without a name
		for range q.(*kmsg.DescribeUserSCRAMCredentialsRequest).Users {
			r.Results = append(r.Results, kmsg.DescribeUserSCRAMCredentialsResponseResult{ErrorCode: code})
		}
	case *kmsg.CreateACLsResponse:
		for range q.(*kmsg.CreateACLsRequest).Creations {
			r.Results = append(r.Results, kmsg.CreateACLsResponseResult{ErrorCode: code, ErrorMessage: message})
		}
	case *kmsg.DeleteACLsResponse:
		for range q.(*kmsg.DeleteACLsRequest).Filters {
			r.Results = append(r.Results, kmsg.DeleteACLsResponseResult{ErrorCode: code, ErrorMessage: message})
		}
	case *kmsg.AlterConfigsResponse:
		for _, c := range q.(*kmsg.AlterConfigsRequest).Resources {
			r.Resources = append(r.Resources, kmsg.AlterConfigsResponseResource{
				ErrorCode: code, ErrorMessage: message, ResourceType: c.ResourceType, ResourceName: c.ResourceName,
			})
		}
	case *kmsg.IncrementalAlterConfigsResponse:
		for _, c := range q.(*kmsg.IncrementalAlterConfigsRequest).Resources {
			r.Resources = append(r.Resources, kmsg.IncrementalAlterConfigsResponseResource{
				ErrorCode: code, ErrorMessage: message, ResourceType: c.ResourceType, ResourceName: c.ResourceName,
			})
		}
	case *kmsg.DescribeConfigsResponse:
		for _, c := range q.(*kmsg.DescribeConfigsRequest).Resources {
			r.Resources = append(r.Resources, kmsg.DescribeConfigsResponseResource{
				ErrorCode: code, ErrorMessage: message, ResourceType: c.ResourceType, ResourceName: c.ResourceName,
			})
		}
	case *kmsg.AlterClientQuotasResponse:
		for _, e := range q.(*kmsg.AlterClientQuotasRequest).Entries {
			item := kmsg.AlterClientQuotasResponseEntry{ErrorCode: code, ErrorMessage: message}
			for _, entity := range e.Entity {
				item.Entity = append(item.Entity, kmsg.AlterClientQuotasResponseEntryEntity(entity))
			}
			r.Entries = append(r.Entries, item)
		}
	case *kmsg.AlterUserSCRAMCredentialsResponse:
		q := q.(*kmsg.AlterUserSCRAMCredentialsRequest)
		var users []string
		for _, d := range q.Deletions {
			users = append(users, d.Name)
		}
		for _, u := range q.Upsertions {
			users = append(users, u.Name)
		}
		slices.Sort(users)
		for _, user := range slices.Compact(users) {
			item := kmsg.AlterUserSCRAMCredentialsResponseResult{User: user, ErrorCode: code, ErrorMessage: message}
			r.Results = append(r.Results, item)
		}
	}
}

// TopLevel returns the top-level error of a response. The code is 0 if the response has codes only for its items. The
// message is nil if it has none.
func TopLevel(r kmsg.Response) (code int16, message *string) {
	top := reflect.ValueOf(r).Elem()
	if field := top.FieldByName("ErrorMessage"); field.IsValid() {
		message = field.Interface().(*string)
	}
	if field := top.FieldByName("ErrorCode"); field.IsValid() {
		code = int16(field.Int())
	}
	return code, message
}
