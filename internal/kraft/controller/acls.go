package controller

import (
	"net/netip"
	"strings"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/responsesize"
)

// Kafka's codes begin with UNKNOWN and ANY. These are the last ones of 4.4.
const (
	lastResourceType int8 = 7  // USER
	lastPattern      int8 = 4  // PREFIXED
	lastOperation    int8 = 15 // TWO_PHASE_COMMIT
	lastPermission   int8 = 3  // ALLOW
)

func known(code, last int8) bool { return code > 0 && code <= last }

// createACLs decides about a CreateAclsRequest (KIP-140). An ACL that exists already is a success without a record.
func (c *Controller) createACLs(next raft.Offset, q *kmsg.CreateACLsRequest) (*Draft, kmsg.Response) {
	if len(q.Creations) > maxItems {
		return nil, tooManyItems(q)
	}
	d := c.draft(next)
	d.Atomic = true
	resp := q.ResponseKind().(*kmsg.CreateACLsResponse)
	for _, creation := range q.Creations {
		a := &metadata.ACL{
			ResourceType: int8(creation.ResourceType), Pattern: int8(creation.ResourcePatternType),
			Operation: int8(creation.Operation), Permission: int8(creation.PermissionType),
			Resource: creation.ResourceName, Principal: creation.Principal, Host: creation.Host,
		}
		if a.ResourceType == metadata.AnyACL || a.Pattern == metadata.AnyACL || a.Pattern == metadata.MatchingPattern ||
			a.Operation == metadata.AnyACL || a.Permission == metadata.AnyACL {
			return nil, errorcode.Response(q, kerr.UnknownServerError.Code, "Only a filter can have the codes ANY and MATCH.")
		}
		refused := d.checkACL(a)
		if refused.code == 0 && !d.image.HasACL(a) {
			a.ID = c.newID()
			d.add(a.Record())
			d.reportACL("ACL created", a)
		}
		resp.Results = append(resp.Results, kmsg.CreateACLsResponseResult{
			ErrorCode: refused.code, ErrorMessage: errorcode.Text(refused.message),
		})
	}
	return d, resp
}

// checkACL checks a new ACL.
func (d *Draft) checkACL(a *metadata.ACL) apiError {
	switch {
	case a.ResourceType == int8(kmsg.ACLResourceTypeCluster) && a.Resource != "kafka-cluster":
		return apiErrorf(kerr.InvalidRequest, "The only valid name for the CLUSTER resource is kafka-cluster")
	case !validText(a.Resource, a.Principal, a.Host):
		return invalidText
	case a.Resource == "":
		return apiErrorf(kerr.InvalidRequest, "Invalid empty resource name")
	case !known(a.ResourceType, lastResourceType):
		return apiErrorf(kerr.InvalidRequest, "Invalid resourceType UNKNOWN")
	case !known(a.Pattern, lastPattern):
		return apiErrorf(kerr.InvalidRequest, "Invalid patternType UNKNOWN")
	case !known(a.Operation, lastOperation):
		return apiErrorf(kerr.InvalidRequest, "Invalid operation UNKNOWN")
	case !known(a.Permission, lastPermission):
		return apiErrorf(kerr.InvalidRequest, "Invalid permissionType UNKNOWN")
	case !strings.Contains(a.Principal, ":"):
		return apiErrorf(kerr.InvalidRequest, "Could not parse principal from `%s` (no colon is present separating the "+
			"principal type from the principal name)", a.Principal)
	case a.Host == "":
		return apiErrorf(kerr.InvalidRequest, "Host pattern cannot be null or empty")
	case !strings.Contains(a.Host, "/"):
		return apiError{}
	case !d.level.SupportsHostRanges():
		return apiErrorf(kerr.UnsupportedVersion,
			"CIDR-based ACL host patterns require metadata version %s or higher.",
			features.FirstWith(features.MetadataVersion.SupportsHostRanges))
	}
	// Unlike Kafka: one reason for all mistakes, and no leading zeros or brackets.
	if r, err := netip.ParsePrefix(a.Host); err != nil || r.Addr().Is4In6() {
		return apiErrorf(kerr.InvalidRequest, "Invalid CIDR notation '%s': Could not parse [%[1]s]", a.Host)
	}
	return apiError{}
}

// deleteACLs decides about a DeleteAclsRequest (KIP-140). An ACL that several filters match is in the result of each.
func (c *Controller) deleteACLs(next raft.Offset, q *kmsg.DeleteACLsRequest) (*Draft, kmsg.Response) {
	if len(q.Filters) > maxItems {
		return nil, tooManyItems(q)
	}
	d := c.draft(next)
	d.Atomic = true
	resp := q.ResponseKind().(*kmsg.DeleteACLsResponse)
	removed := map[uuid.UUID]bool{}
	matches := 0
	var size responsesize.Counter
	for i := range q.Filters {
		f := aclFilter(&q.Filters[i])
		if refused := checkACLFilter(&f); refused.code != 0 {
			resp.Results = append(resp.Results, kmsg.DeleteACLsResponseResult{
				ErrorCode: refused.code, ErrorMessage: refused.text(),
			})
			continue
		}
		var result kmsg.DeleteACLsResponseResult
		for a := range c.image.ACLs(f) {
			// Unlike Kafka: an ACL counts for each filter, so that the response cannot fill the memory.
			matches++
			if matches > maxItems {
				return nil, errorcode.Response(q, kerr.InvalidRequest.Code,
					"Cannot remove more than 10000 acls in a single delete operation.")
			}
			match := matchingACL(a)
			size.Add(&match)
			if size.Exceeded() {
				return nil, responsesize.Refuse(q)
			}
			result.MatchingACLs = append(result.MatchingACLs, match)
			if !removed[a.ID] {
				removed[a.ID] = true
				d.add(&record.RemoveAccessControlEntry{ID: a.ID})
				d.reportACL("ACL deleted", a)
			}
		}
		resp.Results = append(resp.Results, result)
	}
	return d, resp
}

func aclFilter(f *kmsg.DeleteACLsRequestFilter) metadata.ACLFilter {
	return metadata.ACLFilter{
		ResourceType: int8(f.ResourceType), Pattern: int8(f.ResourcePatternType),
		Operation: int8(f.Operation), Permission: int8(f.PermissionType),
		Resource: f.ResourceName, Principal: f.Principal, Host: f.Host,
	}
}

func checkACLFilter(f *metadata.ACLFilter) apiError {
	switch {
	case !known(f.ResourceType, lastResourceType), !known(f.Pattern, lastPattern):
		return apiErrorf(kerr.InvalidRequest, "Unknown patternFilter.")
	case !known(f.Operation, lastOperation), !known(f.Permission, lastPermission):
		return apiErrorf(kerr.InvalidRequest, "Unknown entryFilter.")
	}
	return apiError{}
}

func matchingACL(a *metadata.ACL) kmsg.DeleteACLsResponseResultMatchingACL {
	return kmsg.DeleteACLsResponseResultMatchingACL{
		ResourceType: kmsg.ACLResourceType(a.ResourceType), ResourceName: a.Resource,
		ResourcePatternType: kmsg.ACLResourcePatternType(a.Pattern), Principal: a.Principal, Host: a.Host,
		Operation: kmsg.ACLOperation(a.Operation), PermissionType: kmsg.ACLPermissionType(a.Permission),
	}
}
