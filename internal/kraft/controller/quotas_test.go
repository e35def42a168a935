package controller

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/record"
)

// TestQuotaOfHost removes what a controller of Apache Kafka has written, which asks the DNS for names of hosts.
func TestQuotaOfHost(t *testing.T) {
	const host, rate = "client.example", "connection_creation_rate"
	w := newWorld(t, feature("metadata.version", 33))
	op := kmsg.AlterClientQuotasRequestEntryOp{Key: rate, Value: 5}
	ask := func() int16 {
		q := kmsg.NewPtrAlterClientQuotasRequest()
		q.Entries = []kmsg.AlterClientQuotasRequestEntry{{
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "ip", Name: kmsg.StringPtr(host)}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{op},
		}}
		return errorcode.Of(w.handle(q))
	}
	if code := ask(); code != kerr.InvalidRequest.Code {
		t.Errorf("a new name: error %d", code)
	}
	r := &record.ClientQuota{Entity: quotaEntity{"ip": kmsg.StringPtr(host)}.record(), Key: rate, Value: 7}
	w.append([]record.Record{r})
	if code := ask(); code != 0 {
		t.Errorf("another value: error %d", code)
	}
	if old := w.c.Image().Quota(r.Entity, rate); old == nil || old.Value != 5 {
		t.Errorf("the quota is %+v", old)
	}
	op.Remove = true
	if code := ask(); code != 0 {
		t.Errorf("removed: error %d", code)
	}
	if w.c.Image().Quota(r.Entity, rate) != nil {
		t.Error("the quota is still there")
	}
}
