package responsesize

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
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
			var size Counter
			size.Add(r)
			encoded := 0
			for version := range r.MaxVersion() + 1 {
				r.SetVersion(version)
				encoded = len(r.AppendTo(nil))
				if float64(encoded)/float64(size.bytes) > float64(wire.MaxFrame)/MaxBytes {
					t.Errorf("%T in version %d takes %d bytes, but counts as %d", r, version, encoded, size.bytes)
				}
			}
			if size.bytes > encoded*4/3 {
				t.Errorf("%T takes only %d bytes, but counts as %d", r, encoded, size.bytes)
			}
		}
	}
}

func hundred[T any](item T) []T { return slices.Repeat([]T{item}, 100) }

func TestExceeded(t *testing.T) {
	var size Counter
	item := strings.Repeat("x", 1<<20-lengthBytes)
	for range MaxBytes >> 20 {
		size.Add(&item)
	}
	if size.Exceeded() {
		t.Error("a response at the limit is refused")
	}
	size.Add(true)
	if !size.Exceeded() {
		t.Error("a response above the limit passes")
	}
}

// TestRefusalFits: each item of a refusal has the message, unless that would exceed the limit too.
func TestRefusalFits(t *testing.T) {
	for partitions, want := range map[int]string{1: TooLarge, MaxBytes / len(TooLarge): ""} {
		q := kmsg.NewPtrElectLeadersRequest()
		q.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: "t", Partitions: make([]int32, partitions)}}
		first := Refuse(q).(*kmsg.ElectLeadersResponse).Topics[0].Partitions[0]
		if got := errorcode.EmptyIfNull(first.ErrorMessage); first.ErrorCode != kerr.PolicyViolation.Code || got != want {
			t.Errorf("%d partitions: %s, %q", partitions, errorcode.Name(first.ErrorCode), got)
		}
	}
}
