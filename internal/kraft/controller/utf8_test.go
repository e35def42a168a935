package controller

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/config"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
)

// TestDeleteInvalidUTF8 deletes what an older release has committed: by its bytes, and as a Java client names it.
func TestDeleteInvalidUTF8(t *testing.T) {
	bad := "a" + strings.Repeat("\xfc", 11_000)
	quota := &record.ClientQuota{Entity: quotaEntity{"client-id": &bad}.record(), Key: "producer_byte_rate"}
	user := scramUser(bad)
	user.Mechanism = 1
	acl := &metadata.ACL{ResourceType: 2, Pattern: 3, Operation: 3, Permission: 3, Resource: bad}
	for name, deletes := range map[string]bool{bad: true, "a\uFFFD": true, "a\uFFFD\uFFFD": true, "b\uFFFD": false} {
		w := newWorld(t, feature("metadata.version", 33), quota, user)
		w.handle(&kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "client-id", Name: &name}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Remove: true}},
		}}})
		w.handle(&kmsg.AlterUserSCRAMCredentialsRequest{
			Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: name, Mechanism: 1}},
		})
		quotaKept, userKept := w.c.Image().Quota(quota.Entity, quota.Key) != nil, w.c.Image().Credential(bad, 1) != nil
		if quotaKept == deletes || userKept == deletes {
			t.Errorf("%.5q: quota kept: %v, user kept: %v", name, quotaKept, userKept)
		}
	}

	w := newWorld(t, feature("metadata.version", 33), acl.Record(), configOf(config.OfServer, "", bad, bad))
	w.handle(&kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{
		{ResourceType: 1, ResourcePatternType: 1, Operation: 1, PermissionType: 1, ResourceName: &bad},
	}})
	r := w.handle(&kmsg.AlterConfigsRequest{
		Resources: []kmsg.AlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker}},
	})
	if _, kept := w.c.Image().Config(config.OfServer, "", bad); kept || w.c.Image().HasACL(acl) {
		t.Errorf("configuration kept: %v (error %d), ACL kept: %v", kept, errorcode.Of(r), w.c.Image().HasACL(acl))
	}
}
