package responsesize_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/responsesize"
	"kstorage/internal/kraft/wire"
)

// TestCountIsNearEncoding: in each version, a response at the limit fits into a frame. The count exceeds the newest
// encoding by less than a third, so it refuses no response that is far below the limit.
func TestCountIsNearEncoding(t *testing.T) {
	for _, text := range []string{"retention.ms", strings.Repeat("x", 32_767)} {
		config := kmsg.DescribeConfigsResponseResourceConfig{Name: text, Value: &text}
		config.ConfigSynonyms = []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{{Name: text}}
		acl := kmsg.DeleteACLsResponseResultMatchingACL{ResourceName: text, Principal: text, Host: "*"}
		moved := kmsg.ListPartitionReassignmentsResponseTopicPartition{Replicas: []int32{1, 2}, AddingReplicas: []int32{2}}
		for _, r := range []kmsg.Response{
			&kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{{Configs: hundred(config)}}},
			&kmsg.DeleteACLsResponse{Results: []kmsg.DeleteACLsResponseResult{{MatchingACLs: hundred(acl)}}},
			&kmsg.CreateTopicsResponse{Topics: hundred(kmsg.CreateTopicsResponseTopic{Topic: text, ErrorMessage: &text})},
			&kmsg.ListPartitionReassignmentsResponse{
				Topics: []kmsg.ListPartitionReassignmentsResponseTopic{{Partitions: hundred(moved)}},
			},
		} {
			var size responsesize.Counter
			size.Add(r)
			encoded := 0
			for version := range r.MaxVersion() + 1 {
				r.SetVersion(version)
				encoded = len(r.AppendTo(nil))
				if float64(encoded)/float64(size.Bytes()) > float64(wire.MaxFrame)/responsesize.MaxBytes {
					t.Errorf("%T in version %d takes %d bytes, but counts as %d", r, version, encoded, size.Bytes())
				}
			}
			if size.Bytes() > encoded*4/3 {
				t.Errorf("%T takes only %d bytes, but counts as %d", r, encoded, size.Bytes())
			}
		}
	}
}

func hundred[T any](item T) []T { return slices.Repeat([]T{item}, 100) }
