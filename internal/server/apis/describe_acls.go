package apis

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/responsesize"
)

// describeACLs lists the ACLs that a filter selects (KIP-140).
func describeACLs(c client, q *kmsg.DescribeACLsRequest) kmsg.Response {
	if c.rules == nil {
		return errorcode.Response(q, kerr.SecurityDisabled.Code, "No Authorizer is configured on the broker")
	}
	resp := q.ResponseKind().(*kmsg.DescribeACLsResponse)
	resp.ErrorMessage = new(string)
	var last *kmsg.DescribeACLsResponseResource
	var size responsesize.Counter
	for a := range c.Image.ACLs(metadata.ACLFilter{
		ResourceType: int8(q.ResourceType), Pattern: int8(q.ResourcePatternType),
		Operation: int8(q.Operation), Permission: int8(q.PermissionType),
		Resource: q.ResourceName, Principal: q.Principal, Host: q.Host,
	}) {
		kind, pattern := kmsg.ACLResourceType(a.ResourceType), kmsg.ACLResourcePatternType(a.Pattern)
		if last == nil || last.ResourceType != kind || last.ResourceName != a.Resource ||
			last.ResourcePatternType != pattern {
			resp.Resources = append(resp.Resources, kmsg.DescribeACLsResponseResource{
				ResourceType: kind, ResourceName: a.Resource, ResourcePatternType: pattern,
			})
			last = &resp.Resources[len(resp.Resources)-1]
			size.Add(last)
		}
		last.ACLs = append(last.ACLs, kmsg.DescribeACLsResponseResourceACL{
			Principal: a.Principal, Host: a.Host, Operation: kmsg.ACLOperation(a.Operation),
			PermissionType: kmsg.ACLPermissionType(a.Permission),
		})
		size.Add(&last.ACLs[len(last.ACLs)-1])
		if c.postponed(&size) {
			return nil
		}
	}
	return resp
}
