package controller

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/config"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/responsesize"
	"kstorage/internal/testing/tier"
)

// TestLargeResponses: a request whose response would repeat a stored text too often is refused without records, also
// those of its valid items. The same request passes with fewer items.
func TestLargeResponses(t *testing.T) {
	tier.Long(t)
	long := strings.Repeat("x", 30_000)
	longName := strings.Repeat("n", 249)
	for _, test := range []struct {
		name    string
		items   int
		request func(items int) kmsg.Request
	}{
		{"topics inherit a default", 3000, func(items int) kmsg.Request {
			q := kmsg.NewPtrCreateTopicsRequest()
			for i := range items {
				q.Topics = append(q.Topics, newTopic(fmt.Sprint("t", i), 1, 1))
			}
			return q
		}},
		{"filters match an ACL", 3000, func(items int) kmsg.Request {
			all := kmsg.DeleteACLsRequestFilter{ResourceType: 1, ResourcePatternType: 1, Operation: 1, PermissionType: 1}
			return &kmsg.DeleteACLsRequest{Filters: slices.Repeat([]kmsg.DeleteACLsRequestFilter{all}, items)}
		}},
		{"errors quote a list that has grown", 3000, func(items int) kmsg.Request {
			type resource = kmsg.IncrementalAlterConfigsRequestResource
			valid := resource{ResourceType: 2, ResourceName: longName, Configs: operations("SET retention.ms=1")}
			invalid := valid
			invalid.Configs = operations("APPEND leader.replication.throttled.replicas=x")
			resources := append([]resource{valid}, slices.Repeat([]resource{invalid}, items)...)
			return &kmsg.IncrementalAlterConfigsRequest{Resources: resources}
		}},
		{"errors of elections quote a topic's name", 320_000, func(items int) kmsg.Request {
			q := kmsg.NewPtrElectLeadersRequest()
			q.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: longName, Partitions: slices.Repeat([]int32{7}, items)}}
			return q
		}},
		{"errors of reassignments quote a topic's name", 320_000, func(items int) kmsg.Request {
			type partition = kmsg.AlterPartitionAssignmentsRequestTopicPartition
			partitions := append([]partition{{Replicas: []int32{1, 2}}}, slices.Repeat([]partition{{Partition: 7}}, items)...)
			q := kmsg.NewPtrAlterPartitionAssignmentsRequest()
			q.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: longName, Partitions: partitions}}
			return q
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := newTopicsWorld(t)
			w.createTopics(newTopic(longName, 1, 1))
			acl := metadata.ACL{
				ID: w.c.newID(), ResourceType: 2, Pattern: 3, Operation: 3, Permission: 3,
				Resource: long, Principal: "User:a", Host: "*",
			}
			policy := strings.Repeat("delete,", len(long)/7) + "delete"
			throttled := strings.Repeat("0", len(long)) + ":1"
			w.append([]record.Record{
				acl.Record(),
				configOf(config.OfServer, "", "log.cleanup.policy", policy),
				configOf(config.OfTopic, longName, "leader.replication.throttled.replicas", throttled),
			})

			d, resp := w.c.Handle(w.now, w.end, test.request(test.items))
			code := errorcode.Of(resp)
			resp.SetVersion(resp.MaxVersion())
			explained := bytes.Contains(resp.AppendTo(nil), []byte(responsesize.TooLarge))
			if d != nil || code != kerr.PolicyViolation.Code || !explained {
				t.Errorf("%s, with %d records", errorcode.Name(code), d.Len())
			}
			d, resp = w.c.Handle(w.now, w.end, test.request(test.items/100))
			if code := errorcode.Of(resp); d == nil || code == kerr.PolicyViolation.Code {
				t.Errorf("with fewer items: %s", errorcode.Name(code))
			}
		})
	}
}
