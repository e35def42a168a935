package controller

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

// TestMutationQuotaOverTime has what the comparison with Kafka in package interop cannot have: an exact clock.
func TestMutationQuotaOverTime(t *testing.T) {
	w := newTopicsWorld(t)
	quota := &record.ClientQuota{Entity: quotaEntity{"user": nil}.record(), Key: mutationRate}
	quota.Value = 2 // the bucket holds 22 tokens
	w.append([]record.Record{quota})
	for i, step := range []struct {
		reason     string
		after      raft.Millis
		user       string
		version    int16
		partitions int32
		refused    bool
		throttle   int32
	}{
		{"more than the bucket holds", 0, "a", 7, 30, false, 0},
		{"in debt", 0, "a", 7, 1, true, 4000},
		{"another user", 0, "b", 7, 1, false, 0},
		{"a refusal costs nothing", 3500, "a", 7, 1, true, 500},
		{"the debt is paid", 500, "a", 7, 1, false, 0},
		{"an old version", 0, "a", 5, 1, false, 1000},
		{"the bucket does not overflow", 600_000, "a", 5, 23, false, 500},
	} {
		w.now += step.after
		topics := []kmsg.CreateTopicsRequestTopic{newTopic(fmt.Sprint("t", i), step.partitions, 1)}
		q := &Mutation{Request: &kmsg.CreateTopicsRequest{Version: step.version, Topics: topics}, User: step.user}
		w.c.Handle(w.now, w.end, q) // a draft that is dropped costs nothing
		r := w.handle(q).(*kmsg.CreateTopicsResponse)
		_, created := w.c.Image().TopicByName(topics[0].Topic)
		if refused := errorcode.Of(r) == kerr.ThrottlingQuotaExceeded.Code; refused != step.refused ||
			created == refused || r.ThrottleMillis != step.throttle {
			t.Errorf("%s: error %d, created %v, throttled for %d ms", step.reason, errorcode.Of(r), created, r.ThrottleMillis)
		}
	}
}

func TestBucketsAreBounded(t *testing.T) {
	var b buckets
	key := func(i int) bucketKey { return bucketKey{byte(i), byte(i >> 8), byte(i >> 16)} }
	for i := range 2*maxBuckets + 1 {
		b.set(key(i), bucket{})
	}
	_, oldest := b.get(key(0))
	if _, recent := b.get(key(maxBuckets)); oldest || !recent {
		t.Errorf("has the oldest: %v, a recent one: %v", oldest, recent)
	}
}
