package controller

import (
	"crypto/rand"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
)

func TestACLLimits(t *testing.T) {
	w := newWorld(t, feature("metadata.version", 33))
	w.c.cfg.Random = rand.Reader
	create := kmsg.NewPtrCreateACLsRequest()
	for i := range maxItems + 1 {
		create.Creations = append(create.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: strconv.Itoa(i),
			ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Principal: "User:alice", Host: "*",
			Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
		})
	}
	if code := errorcode.Of(w.handle(create)); code != kerr.PolicyViolation.Code {
		t.Errorf("%d ACLs in a request: error %d", len(create.Creations), code)
	}
	create.Creations = create.Creations[1:]
	if code := errorcode.Of(w.handle(create)); code != 0 {
		t.Fatalf("%d ACLs in a request: error %d", len(create.Creations), code)
	}

	all := kmsg.DeleteACLsRequestFilter{
		ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}
	one := all
	one.ResourceName = kmsg.StringPtr("7")
	remove := kmsg.NewPtrDeleteACLsRequest()
	remove.Filters = []kmsg.DeleteACLsRequestFilter{one, all}
	if code := errorcode.Of(w.handle(remove)); code != kerr.InvalidRequest.Code {
		t.Errorf("%d matches: error %d", maxItems+1, code)
	}
	remove.Filters = remove.Filters[1:]
	if code := errorcode.Of(w.handle(remove)); code != 0 {
		t.Errorf("%d matches: error %d", maxItems, code)
	}
	for a := range w.c.Image().ACLs(metadata.ACLFilter{ResourceType: 1, Pattern: 1, Operation: 1, Permission: 1}) {
		t.Fatalf("%+v is left", a)
	}
}
